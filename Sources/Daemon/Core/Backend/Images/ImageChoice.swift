// SPDX-License-Identifier: Apache-2.0
package import APIModel
internal import HTTPAPI
internal import HTTPClient
package import Model
internal import Orchestrator
internal import Store

/// Chooses the image of each container: its owner, its digest and its architectures.
package struct ImageChoice: Sendable {
    let backend: NodeBackend

    package init(_ backend: NodeBackend) { self.backend = backend }

    @Sendable package func resolve(_ image: String) async throws -> ResolvedImage {
        do {
            return try await backend.effects.runtime.resolve(image: image)
        } catch {
            throw backend.problem(for: error)
        }
    }

    /// A spec with the digests of its images and the volumes that these ask for.
    package struct ChosenApp: Sendable {
        package var spec: AppSpec
        package var doubts: [Reason] = []
        /// The volumes that were added for the images' `VOLUME` paths.
        package var imageVolumes: [String] = []

        package init(spec: AppSpec) { self.spec = spec }
    }

    /// The tag is resolved here, once: every replica and every later restart runs the same image. Whoever sends back the digest that
    /// is there keeps it, also when the tag has moved or its registry does not answer.
    /// - Parameter find: what a name means; nil leaves it open.
    package func chooseImages(
        of spec: AppSpec, pull: [String: PullPolicy],
        _ find: @escaping @Sendable (String) async throws -> ResolvedImage?
    ) async throws -> ChosenApp {
        let key = spec.key
        var pull = pull
        for service in spec.services {
            if let policy = pull[service.name] { pull[service.name] = try await safePolicy(policy, for: service) }
        }
        var chosen = ChosenApp(spec: spec)
        for index in spec.services.indices { chosen.spec.services[index].setArchitectures { _ in nil } }
        let (present, former) = try await backend.reader.read {
            (try $0.services(namespace: key.namespace, app: key.name), try $0.formerNames(of: key))
        }
        let open = spec.services.indices.filter { index in
            let sent = spec.services[index]
            let isKept = present.contains {
                !$0.removed && $0.name == sent.name && $0.spec.image == sent.image
                    && $0.spec.imageDigest == sent.imageDigest
            }
            return sent.imageDigest == nil || !isKept
        }
        let running = present.filter { !$0.removed }.map { row -> ServiceSpec in
            var service = row.spec
            service.mounts.removeAll { !ImageVolumes.made($0, service: row.name, app: key.name, formerly: former) }
            return service
        }
        let asked = open.map { spec.services[$0] }
        let stored = try await storedImages(of: asked, in: key, pull, present: running)
        let names = asked.filter { stored[$0.name] == nil }.map(\.storedImage)
        // Git sources and admins have no share. That of the namespace would make them wait for its tasks' downloads.
        let share: String = HTTPClient.share ?? "deploys of \(key.namespace)"
        let found: [String: ResolvedImage?] = try await ImageQuestions.answers(to: names) { image in
            try await HTTPClient.$share.withValue(share) {
                try await naming(otherTagsOf: ScopedName(image).name, in: key.namespace) { try await find(image) }
            }
        }
        var declared: [String: [String]] = [:]
        for index in open {
            let sent = spec.services[index]
            let image: ResolvedImage? = stored[sent.name] ?? (found[sent.storedImage] ?? nil)
            chosen.spec.services[index].imageDigest = image?.digest
            chosen.spec.services[index].imageArchitectures = image?.architectures
            if let doubt = image?.doubt { chosen.doubts.append(doubt) }
            let kept = running.first { $0.name == sent.name }?.mounts ?? []
            // A plan assumes that an image which it cannot read yet declares the same volumes as the present one.
            let wanted: [String] = image?.volumes ?? kept.map(\.target)
            declared[sent.name] = wanted
            let paths = ImageVolumes.paths(wanted, for: sent, among: spec.services, kept: kept)
            let added = ImageVolumes.mounts(paths, for: sent, of: key.name, kept: kept)
            chosen.spec.services[index].mounts += added
            for case .volume(let name) in added.map(\.source) { chosen.imageVolumes.append(name) }
        }
        for (index, sent) in spec.services.enumerated() {
            chosen.spec.services[index].mounts = ImageVolumes.withOrigins(
                sent, added: Array(chosen.spec.services[index].mounts.dropFirst(sent.mounts.count)),
                declared: declared[sent.name], present: running.first { $0.name == sent.name }?.mounts ?? [],
                app: key.name, formerly: former)
        }
        let architectures: ArchitectureChoice = try await architectureChoice()
        for (index, service) in chosen.spec.services.enumerated() {
            let old = running.first { $0.name == service.name }
            let pod = try await chooseOtherImages(of: service, in: key, present: old, pull: pull[service.name], find)
            let isAccepted: Bool = !open.contains(index) || old.map(Authorization.reachesNode) == true
            try await confirmCopies(of: pod.service, besides: isAccepted ? [old].compactMap(\.self) : [])
            chosen.spec.services[index] = architectures.applied(to: pod.service, replacing: old)
            chosen.doubts += pod.doubts
        }
        return chosen
    }
}
