// SPDX-License-Identifier: Apache-2.0
internal import ContainerRuntime
internal import HTTPClient
internal import Images
package import Model
internal import Replication
internal import Store

/// Compares the images of services with the tags in their registries.
extension ImageChoice {
    /// An image that a service runs.
    package struct Pin: Hashable, Sendable {
        /// With its owner.
        package var image: String
        package var digest: String
        /// The last digest that was rolled back.
        package var rolledBack: String?

        /// Nil unless the container's image is a tag that a registry may move.
        package init?(_ container: ServiceSpec) {
            guard let digest = container.imageDigest, container.imageTag != nil else { return nil }
            self.image = container.storedImage
            self.digest = digest
        }
    }

    /// Sends one `HEAD` request, which registries do not count as a pull, and one `GET` if the tag has moved.
    /// - Returns: nil if the tag has no other image for the nodes' platforms, and for an image that did not come from the
    ///   registry. `pin.rolledBack` if the tag has that image again.
    package func newerDigest(than pin: Pin, in namespace: String) async throws -> String? {
        // An unrelated image may have the same name as a built or imported one.
        let local = try await localCopies(of: pin)
        let pushed = local.compactMap(\.pushedDigest)
        guard local.isEmpty || !pushed.isEmpty else { return nil }
        return try await HTTPClient.$share.withValue(HTTPClient.share ?? "updates of \(namespace)") {
            let latest: String = try await backend.effects.runtime.registryDigest(of: pin.image)
            // A push leaves out the other platforms of an index, which changes the digest.
            if latest == pin.digest || pushed.contains(latest) { return nil }
            return latest == pin.rolledBack ? latest : try await comparePlatforms(of: latest, with: pin)
        }
    }

    /// An index also changes with its attestations, and with the images of platforms that no node has.
    private func comparePlatforms(of latest: String, with pin: Pin) async throws -> String? {
        let runtime: any Runtime = backend.effects.runtime
        let nodes: Set<String> = try await architectureChoice().nodes
        let images: [String: String] = try await runtime.platformDigests(of: pin.image, digest: latest)
            .filter { nodes.isEmpty || nodes.contains($0.key) }
        func isSame(as digest: String) async -> Bool {
            // The registry may have deleted the older index.
            let older: [String: String]? = try? await runtime.platformDigests(of: pin.image, digest: digest)
            return images.allSatisfy { older?[$0.key] == $0.value }
        }
        if await isSame(as: pin.digest) { return nil }
        if let rolledBack = pin.rolledBack, await isSame(as: rolledBack) { return rolledBack }
        return latest
    }

    /// The nodes keep an image under its tag after an update has replaced it, or after it was rolled back. A deploy that
    /// takes the stored image must not undo the update or the rollback.
    /// - Parameter container: a service, or a container of its pod.
    /// - Returns: `stored`, or else the image that the app runs under the container's tag.
    func keepingUpdate(
        of container: ServiceSpec, in app: ObjectKey, among present: [ServiceSpec], over stored: ResolvedImage
    ) async throws -> ResolvedImage {
        guard let tag = container.imageTag,
            let owner = present.first(where: { $0.automation?.autoUpdate != nil && $0.imageTags.contains(tag) }),
            let running = (present.filter { $0.name == container.name } + owner.containers)
                .first(where: { $0.imageTag == tag }),
            let pin = Pin(running), pin.digest != stored.digest
        else { return stored }
        let history = try await backend.reader.read { try $0.digestHistory(of: owner.name, in: app) }
        let isRolledBack = history.rolledBack.contains(stored.digest)
        guard isRolledBack || history.deployed.contains(stored.digest) else { return stored }
        var other = pin
        other.digest = stored.digest
        // A user who builds an earlier version again wants to run it.
        if await isLocal(pin), await isLocal(other) { return stored }
        var kept = ResolvedImage(
            reference: running.image, digest: pin.digest, isLocal: true, volumes: running.mounts.map(\.target))
        if isRolledBack {
            kept.doubt = Reason(
                .digestMismatch,
                "service `\(container.name)` keeps its image, because the newer `\(running.image)` was rolled back",
                hint: "to try it again: hivemind up --pull always")
        }
        return kept
    }

    /// A node that does not answer must not fail a deploy.
    private func isLocal(_ pin: Pin) async -> Bool { (try? await localCopies(of: pin))?.isEmpty == false }

    /// The copies of an image that were built or imported.
    /// - Throws: if only nodes that do not answer may have the image.
    private func localCopies(of pin: Pin) async throws -> [HeldImage] {
        let name = "\(try ImageReference(pin.image).name)@\(pin.digest)"
        let own = try await backend.effects.runtime.held(image: name)
        let survey = await backend.images.search(name, within: .seconds(3))
        let found = [own].compactMap(\.self) + survey.sources.map(\.image)
        if found.isEmpty, let node = survey.silent.first {
            throw Problem(
                .busy,
                "cannot tell whether `\(ScopedName(pin.image).name)` came from a registry: node `\(node)` is not responding",
                hint: "run `hivemind node ls` to see which nodes are reachable")
        }
        return found.filter { $0.importedAt != nil }
    }
}

extension ServiceSpec {
    /// The image in full, which is the same for all its spellings. Nil unless a registry may move it.
    package var imageTag: String? {
        guard let reference = try? ImageReference(storedImage), reference.digest == nil,
            !reference.registry.hasSuffix(NameTable.zone)
        else { return nil }
        return reference.description
    }

    package var imageTags: Set<String> { Set(containers.compactMap(\.imageTag)) }
}
