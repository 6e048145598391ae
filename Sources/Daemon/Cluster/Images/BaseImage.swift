// SPDX-License-Identifier: Apache-2.0
package import APIModel
internal import Backend
package import HTTPAPI
package import Model
internal import Replication
internal import Store

/// An image that a Dockerfile uses. This node has it.
package struct BaseImage: Sendable {
    /// With the namespace that owns it.
    package var storedName: String
    package var digest: String
}

extension ImageLibrary {
    /// Fetches an image to this node. A caller that is bound to a namespace gets what its deploy would run. Any other
    /// caller gets no image that a tenant has stored.
    /// - Parameters:
    ///   - owner: of the build's result.
    ///   - lender: see `ImageChoice.lender`.
    package func baseImage(_ name: String, for caller: Caller, owner: String?, lender: String?, pull: PullPolicy)
        async throws -> BaseImage
    {
        try Validation.image(name)
        let choice = ImageChoice(backend)
        var stored: String = name
        var asksRegistry: Bool = pull == .always
        if let namespace = caller.namespace {
            let act: Act = Act(by: caller, what: "build", kind: .image, namespace: namespace, name: name)
            stored = try await RequestContext(caller: caller, act: act, isAudited: false).perform {
                try await choice.withImageOwners([ServiceSpec(name: "base", image: name)], in: namespace) { _ in pull }[
                    0]
            }.storedImage
        } else if let owner {
            let chosen: String? = try await choice.trustedOwner(of: name, in: owner, lender: lender)
            stored = ScopedName(owner: chosen, name: name).description
            asksRegistry = try await choice.distrustsCopy(of: stored) || asksRegistry
        }
        var digest: String? = asksRegistry ? nil : try await choice.storedImage(stored)?.digest
        if digest == nil, pull != .never { digest = try await choice.resolve(stored).digest }
        guard let digest else { throw ImageChoice.neverPulled(name) }
        if caller.namespace == nil { try await choice.confirm(digest, of: stored) }
        do { try await backend.effects.runtime.pull(image: stored, digest: digest) } catch {
            throw backend.problem(for: error)
        }
        return BaseImage(storedName: stored, digest: digest)
    }
}

extension ImageArchiveStream {
    package func forEachPiece(_ take: ([UInt8]) async throws -> Void) async throws {
        for part in parts {
            switch part {
            case .bytes(let bytes): try await take(bytes)
            case .blob(let digest, let size):
                for offset in stride(from: 0, to: size, by: 256 << 10) {
                    let count: Int = Int(min(256 << 10, size - offset))
                    guard let bytes = try await read(digest, offset, count), bytes.count == count else {
                        throw Problem(.notFound, "the image was removed while it was being read")
                    }
                    try await take(bytes)
                }
            }
        }
    }
}

extension ContainerSession {
    /// Waits until the program has taken all of the bytes.
    package func write(all bytes: [UInt8]) async throws {
        var rest: [UInt8] = bytes
        while !rest.isEmpty {
            try Task.checkCancellation()
            rest.removeFirst(try await write(rest, within: .seconds(1)))
        }
    }
}
