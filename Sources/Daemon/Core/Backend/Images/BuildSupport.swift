// SPDX-License-Identifier: Apache-2.0
package import APIModel
package import HTTPAPI
package import Model
internal import Replication
internal import Store

/// An image that a Dockerfile uses, ready to be sent to a builder.
package struct BaseImage: Sendable {
    /// As the Dockerfile writes it.
    package var name: String
    package var digest: String
    package var archive: ImageArchiveStream
}

extension NodeBackend {
    /// Exempts the jobs of the scanner and the builder from admission policies. The cluster chooses their images and
    /// privileges, and a policy could otherwise demand a scan of the scanner.
    @TaskLocal static var isStartingOwnJob: Bool = false

    /// Queues a job whose spec the daemon wrote, with the image digest in that spec. The namespace's quota applies.
    package func runOwnJob(_ spec: JobSpec, named name: String, in namespace: String) async throws -> ObjectKey {
        var valid: JobSpec = try Validation.job(spec, named: name)
        valid.service.imageDigest = spec.service.imageDigest
        let job: JobView = try await Self.$isStartingOwnJob.withValue(true) {
            try await enqueue(PutJob(namespace: namespace, name: name, spec: valid), idempotencyKey: nil).value
        }
        return ObjectKey(namespace: job.namespace, name: job.id)
    }

    /// Fetches an image to this node. A caller that is bound to a namespace gets what its deploy would run. Any other
    /// caller gets the cluster's image, because a tenant chooses what the names of its namespace mean.
    package func baseImage(_ name: String, for caller: Caller, pull: PullPolicy) async throws -> BaseImage {
        try Validation.image(name)
        var stored: String = name
        if let namespace = caller.namespace {
            let act: Act = Act(by: caller, what: "build", kind: .image, namespace: namespace, name: name)
            stored = try await RequestContext(caller: caller, act: act, isAudited: false).perform {
                try await withImageOwners([ServiceSpec(name: "base", image: name)], in: namespace) { _ in pull }[0]
            }.storedImage
        }
        var digest: String? = pull == .always ? nil : try await storedImage(stored)?.digest
        if digest == nil, pull != .never { digest = try await resolve(stored).digest }
        guard let digest else { throw Self.neverPulled(name) }
        do { try await effects.runtime.pull(image: stored, digest: digest) } catch { throw problem(for: error) }
        return BaseImage(name: name, digest: digest, archive: try await archive(of: [stored]))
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
