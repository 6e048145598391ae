// SPDX-License-Identifier: Apache-2.0
package import APIModel
internal import Idioms
package import Model

/// The images of the containers of a pod besides the main one.
extension ImageChoice {
    /// Chooses them as it does those of services. A container that is sent back with the digest it runs keeps it.
    /// - Parameter present: the service as it is now.
    /// - Returns: the service with the digests, and the doubts about them.
    package func chooseOtherImages(
        of service: ServiceSpec, in app: ObjectKey, present: ServiceSpec?, pull: PullPolicy?,
        _ find: @escaping @Sendable (String) async throws -> ResolvedImage?
    ) async throws -> (service: ServiceSpec, doubts: [Reason]) {
        let others = service.otherContainers.map(\.spec)
        let open = others.indices.filter { index in
            let sent = others[index]
            let old = present?.otherContainers.first { $0.spec.name == sent.name }?.spec
            return sent.imageDigest == nil || old?.storedImage != sent.storedImage
                || old?.imageDigest != sent.imageDigest
        }
        guard !open.isEmpty else { return (service, []) }
        // No service has such a name.
        func name(_ index: Int) -> String { "\(service.name)/\(others[index].name)" }
        let asked = open.map { index in
            var spec = ServiceSpec(name: name(index), image: others[index].image)
            spec.imageOwner = others[index].imageOwner
            return spec
        }
        let policies = Dictionary(keepingFirst: asked.map { ($0.name, pull ?? .always) })
        let chosen = try await chooseImages(of: AppSpec(key: app, services: asked), pull: policies, find)
        var service = service
        for index in open {
            let found = chosen.spec.services.first { $0.name == name(index) }
            service.pod?.containers?[index].spec.imageDigest = found?.imageDigest
            service.pod?.containers?[index].spec.imageArchitectures = found?.imageArchitectures
        }
        return (service, chosen.doubts)
    }
}
