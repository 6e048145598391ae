// SPDX-License-Identifier: Apache-2.0
package import APIModel
internal import ContainerRuntime
internal import DaemonSupport
internal import HTTPAPI
internal import Images
package import Model
internal import Replication
internal import Store

/// Decides whether a container's image comes from its namespace or from the cluster.
extension ImageChoice {
    /// Set while a preview is deployed: the namespace of its source, whose images and logins it can also use.
    @TaskLocal package static var lender: String?

    /// Sets `imageOwner` of every container, whatever the request said.
    package func withImageOwners(_ spec: AppSpec, pull: [String: PullPolicy]) async throws -> AppSpec {
        let present = try await backend.reader.read { try $0.services(of: spec.key) }.filter { !$0.removed }.map(\.spec)
        var spec = spec
        spec.services = try await withImageOwners(spec.services, in: spec.key.namespace, present: present) {
            pull[$0] ?? .always
        }
        return spec
    }

    /// - Parameters:
    ///   - present: the services that these replace.
    ///   - pull: the policy of a service, by its name.
    package func withImageOwners(
        _ services: [ServiceSpec], in namespace: String, present: [ServiceSpec] = [], pull: (String) -> PullPolicy
    ) async throws -> [ServiceSpec] {
        let images = services.flatMap(\.containers).map(\.image)
        if let scoped = images.first(where: { ScopedName($0).owner != nil }) {
            throw Problem(
                .imageInvalid, "invalid image reference \(Validation.shown(scoped))",
                hint: "omit the namespace: an app automatically uses the images of its own namespace")
        }
        let isBound = RequestContext.current?.caller.namespace != nil
        let running = present.flatMap(\.containers)
        func kept(_ container: ServiceSpec) -> ServiceSpec? {
            guard let digest = container.imageDigest else { return nil }
            return running.first { $0.image == container.image && $0.imageDigest == digest }
        }
        let open = services.flatMap(\.containers).filter { kept($0) == nil }.map(\.image)
        let supplies = try await ImageQuestions.answers(to: open) { image in
            try await supply(of: image, in: namespace, lender: Self.lender, isBound: isBound)
        }
        return services.map { service in
            func owner(_ container: ServiceSpec) -> String? {
                if let kept = kept(container) { return kept.imageOwner }
                guard var supply = supplies[container.image] else { return nil }
                if Authorization.reachesNode(service) { return supply.isTrustedOwn ? supply.namespace : nil }
                supply.runsShared = running.contains { $0.image == container.image && $0.imageOwner == nil }
                return supply.isOwn(isBound: isBound, pull: pull(service.name)) ? supply.namespace : nil
            }
            var stamped = service
            stamped.imageOwner = owner(service)
            for (index, other) in service.otherContainers.enumerated() {
                stamped.pod?.containers?[index].spec.imageOwner = owner(other.spec)
            }
            return stamped
        }
    }

    /// The owner of a base image for a caller that is not limited to a namespace. Its build may get any privilege.
    package func trustedOwner(of image: String, in namespace: String, lender: String?) async throws -> String? {
        let supply = try await supply(of: image, in: namespace, lender: lender, isBound: false)
        return supply.isTrustedOwn ? supply.namespace : nil
    }

    /// Whether the stored copy of an image must not reach a node. A tenant can leave any content under its names.
    package func distrustsCopy(of image: String) async throws -> Bool {
        guard let owner = ScopedName(image).owner, !image.contains("@"),
            try await backend.reader.read({ try $0.tenantNamespaces() }).contains(owner)
        else { return false }
        return try await copy(of: image) != .trusted
    }

    /// Turns `missing` into `always` for a service that reaches its node and would take a distrusted copy.
    package func safePolicy(_ pull: PullPolicy, for service: ServiceSpec) async throws -> PullPolicy {
        guard pull == .missing, Authorization.reachesNode(service) else { return pull }
        for container in service.containers where try await distrustsCopy(of: container.storedImage) { return .always }
        return pull
    }

    /// Lets a service that reaches its node run a distrusted copy only if the registry has the same digest.
    /// - Parameter accepted: the services whose images need no check.
    package func confirmCopies(of service: ServiceSpec, besides accepted: [ServiceSpec]) async throws {
        guard Authorization.reachesNode(service) else { return }
        let known: [String?] = accepted.flatMap(\.containers).map(\.imageDigest)
        for container in service.containers where !known.contains(container.imageDigest) {
            if let digest = container.imageDigest { try await confirm(digest, of: container.storedImage) }
        }
    }

    package func confirm(_ digest: String, of image: String) async throws {
        guard try await distrustsCopy(of: image) else { return }
        if (try? await backend.effects.runtime.registryDigest(of: image)) == digest { return }
        throw Problem(
            .conflict,
            "a limited token may have stored image `\(ScopedName(image).name)`, and its registry does not confirm it",
            hint: "name the image by its digest, or use --pull always when the registry is reachable")
    }

    private func supply(of image: String, in namespace: String, lender: String?, isBound: Bool) async throws
        -> ImageSupply
    {
        let own = try await supply(of: image, in: namespace, isBound: isBound)
        guard let lender, !own.isPrivate else { return own }
        let lent = try await supply(of: image, in: lender, isBound: isBound)
        return lent.isPrivate ? lent : own
    }

    private func supply(of image: String, in namespace: String, isBound: Bool) async throws -> ImageSupply {
        let registry = RegistryName.of(image: image)
        var supply = ImageSupply(isLocalRegistry: RegistryName.isLocal(registry), isPinned: image.contains("@"))
        supply.namespace = namespace
        let login = ScopedName(owner: namespace, name: registry).description
        supply.hasOwnLogin = try await backend.reader.read { try $0.registryLogin(login) != nil }
        if backend.registries.credentialHelpers[login] != nil { supply.hasOwnLogin = true }
        supply.own = try await copy(of: ScopedName(owner: namespace, name: image).description)
        if isBound || supply.hasOwnLogin || supply.own != .absent { supply.shared = try await copy(of: image) }
        return supply
    }

    private func copy(of image: String) async throws -> ImageSupply.Copy {
        try await backend.sharedReads.imageCopies.answer(for: SharedReads.Image(name: image)) {
            try await findCopy(of: image)
        }
    }

    /// Looks on all nodes that answer.
    private func findCopy(of image: String) async throws -> ImageSupply.Copy {
        // An invalid name is reported when it is resolved.
        guard (try? ImageReference(image)) != nil else { return .absent }
        var copies: [HeldImage?] = []
        do { copies.append(try await backend.effects.runtime.held(image: image)) } catch {
            throw backend.problem(for: error)
        }
        // The latest import of any node decides whether a namespace's image is trusted.
        if copies[0]?.importedAt == nil || ScopedName(image).owner != nil {
            copies += await backend.images.search(image).sources.map(\.image)
        }
        let whole = copies.compactMap { $0 }.filter { $0.arrival == nil }
        guard let latest = whole.compactMap(\.importedAt).max() else { return whole.isEmpty ? .absent : .pulled }
        return whole.allSatisfy { $0.importedAt != latest || $0.isTrusted == true } ? .trusted : .imported
    }
}

/// Where an image could come from. Pure.
struct ImageSupply: Sendable {
    /// `trusted` is an import by a caller that is not limited to a namespace.
    enum Copy: Comparable, Sendable { case absent, pulled, imported, trusted }

    var namespace: String = ""
    var own = Copy.absent
    var shared = Copy.absent
    var hasOwnLogin = false
    /// The app already runs the cluster's image of this name.
    var runsShared = false
    var isLocalRegistry = false
    /// The name has a digest. A node of 0.5.0 then reports any content with that digest as shared.
    var isPinned = false

    /// The namespace has stored the image, or pulls it with its own login.
    var isPrivate: Bool { own >= .imported || hasOwnLogin && shared < .imported }

    /// A tenant chooses the content of its own imports, so they must not reach a node.
    var isTrustedOwn: Bool { isPrivate && own != .imported }

    /// Whether the namespace owns the image. Whatever a bound caller makes a node fetch is the namespace's own, so
    /// that the limits on its requests apply.
    func isOwn(isBound: Bool, pull: PullPolicy) -> Bool {
        if isPrivate { return true }
        if shared >= .imported { return false }
        guard isBound else { return own == .pulled && pull != .always }
        if runsShared { return false }
        return own == .pulled || shared == .absent || isPinned || isLocalRegistry
    }
}
