// SPDX-License-Identifier: Apache-2.0
internal import FoundationEssentials
internal import Idioms
internal import Model

/// A reference of the simulated registry.
struct SimulatedImage {
    /// With its tag.
    let text: String
    private let repository: String

    /// - Throws: `imageInvalid` for text that is not a reference.
    init(_ reference: String) throws(SimulatedError) {
        do { try Validation.image(reference) } catch {
            throw SimulatedError(.imageInvalid, error.detail, hint: error.hint)
        }
        let named = reference.parts(between: "@", maxSplits: 1)
        let base = named[0]
        let colon = base.lastIndex(of: ":")
        // A colon before a slash belongs to the registry's port.
        if let colon, !base[colon...].contains("/") {
            repository = String(base[..<colon])
        } else {
            repository = String(base)
        }
        guard !repository.isEmpty else {
            throw SimulatedError(.imageInvalid, "image reference `\(reference)` has no repository")
        }
        text = named.count == 2 || base.count != repository.count ? reference : "\(reference):latest"
    }

    var isMissing: Bool { repository == "missing" || repository.hasSuffix("/missing") }

    /// It wants to see a login.
    var isPrivate: Bool { repository.split(separator: "/").dropLast().contains("private") }

    /// A repository such as `arm64v8/web` or `amd64/web` has one architecture, as on Docker Hub.
    func resolved(_ digest: String, isLocal: Bool) -> ResolvedImage {
        var image: ResolvedImage = ResolvedImage(reference: text, digest: digest, isLocal: isLocal)
        if repository.hasPrefix("arm64v8/") { image.architectures = ["arm64"] }
        if repository.hasPrefix("amd64/") { image.architectures = ["amd64"] }
        return image
    }

    var registry: String { RegistryName.of(image: ScopedName(text).name) }

    var scopedRegistry: String { ScopedName(owner: ScopedName(text).owner, name: registry).description }

    var missing: SimulatedError {
        SimulatedError(.imageNotFound, "image `\(text)` not found", hint: "check the image name and tag")
    }

    /// All that nodes give one another of it.
    var content: [UInt8] { Array(text.utf8) }

    /// The digest the reference pins, else one made from its text, the same in every process.
    var digest: String {
        if let at = text.lastIndex(of: "@") { return String(text[text.index(after: at)...]) }
        var hex = ""
        for lane in 0..<4 {
            let part = String(StableHash.of(text.utf8, salt: UInt64(lane)), radix: 16)
            hex += String(repeating: "0", count: 16 - part.count) + part
        }
        return "sha256:\(hex)"
    }
}

extension Timestamp {
    /// Now, by the clock of the machine.
    static func fromSystemClock() -> Timestamp {
        Timestamp(milliseconds: Int64(Date().timeIntervalSince1970 * 1000))
    }
}
