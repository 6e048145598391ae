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
        let hasOwners = try await hasImageOwners(waits: isBound)
        let running = present.flatMap(\.containers)
        func kept(_ container: ServiceSpec) -> ServiceSpec? {
            guard let digest = container.imageDigest else { return nil }
            return running.first { $0.image == container.image && $0.imageDigest == digest }
        }
        let open = hasOwners ? services.flatMap(\.containers).filter { kept($0) == nil }.map(\.image) : []
        let supplies = try await ImageQuestions.answers(to: open) { image in
            try await supply(of: image, in: namespace, isBound: isBound)
        }
        return services.map { service in
            func owner(_ container: ServiceSpec) -> String? {
                if let kept = kept(container) { return kept.imageOwner }
                // A tenant chooses what its namespace's names mean, so they must not reach a node.
                guard var supply = supplies[container.image], !Authorization.reachesNode(service) else { return nil }
                supply.runsShared = running.contains { $0.image == container.image && $0.imageOwner == nil }
                return supply.isOwn(isBound: isBound, pull: pull(service.name)) ? namespace : nil
            }
            var stamped = service
            stamped.imageOwner = owner(service)
            for (index, other) in service.otherContainers.enumerated() {
                stamped.pod?.containers?[index].spec.imageOwner = owner(other.spec)
            }
            return stamped
        }
    }

    /// Below feature level 6 all images and logins belong to the cluster.
    /// - Parameter waits: for a level that is about to rise, as in a node's first second.
    package func hasImageOwners(waits: Bool) async throws -> Bool {
        if try await backend.acts.isCarried() { return true }
        guard waits else { return false }
        do { try await backend.core.require(.level6) } catch is Problem { return false }
        return true
    }

    private func supply(of image: String, in namespace: String, isBound: Bool) async throws -> ImageSupply {
        let registry = RegistryName.of(image: image)
        var supply = ImageSupply(isLocalRegistry: RegistryName.isLocal(registry), isPinned: image.contains("@"))
        let login = ScopedName(owner: namespace, name: registry).description
        supply.hasOwnLogin = try await backend.reader.read { try $0.registryLogin(login) != nil }
        if backend.registries.credentialHelpers[login] != nil { supply.hasOwnLogin = true }
        supply.own = try await copy(of: ScopedName(owner: namespace, name: image).description)
        if isBound || supply.own != .absent { supply.shared = try await copy(of: image) }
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
        if copies[0]?.importedAt == nil {
            for (_, answer) in try await backend.calls.askOthers(
                ImageCall.image(image), deadline: NodeImages.answerLimit)
            {
                copies.append((try? answer.get())?.image)
            }
        }
        let whole = copies.compactMap { $0 }.filter { $0.arrival == nil }
        return whole.isEmpty ? .absent : whole.contains { $0.importedAt != nil } ? .imported : .pulled
    }
}

/// Where an image could come from. Pure.
struct ImageSupply: Sendable {
    enum Copy: Sendable { case absent, pulled, imported }

    var own = Copy.absent
    var shared = Copy.absent
    var hasOwnLogin = false
    /// The app already runs the cluster's image of this name.
    var runsShared = false
    var isLocalRegistry = false
    /// The name has a digest. Nodes then report any content with that digest as shared, regardless of its owner.
    var isPinned = false

    /// Whether the namespace owns the image. Whatever a bound caller makes a node fetch is the namespace's own, so
    /// that the limits on its requests apply.
    func isOwn(isBound: Bool, pull: PullPolicy) -> Bool {
        if own == .imported { return true }
        if shared == .imported { return false }
        if hasOwnLogin { return true }
        guard isBound else { return own == .pulled && pull != .always }
        if runsShared { return false }
        return own == .pulled || shared == .absent || isPinned || isLocalRegistry
    }
}
