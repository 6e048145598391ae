// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Backend
internal import ContainerRuntime
internal import Model
internal import Store

/// The steps of a deploy that concern the images of its own builds.
extension Deployer {
    private static let exposedPortsMax: Int = 8

    /// Gives each service with a built image the digest of that build. The name may mean another image by now: another
    /// namespace has built it too, or the app's namespace has an image of its own with that name.
    func chooseImages(of spec: AppSpec, _ request: PutAppRequest, _ promotion: ImagePromotion?, isPlan: Bool)
        async throws
        -> (ImageChoice.ChosenApp, [String: ImagePlanView])
    {
        if let promotion {
            var request: PutAppRequest = request
            request.pull = (request.pull ?? [:]).merging(promotion.sources.mapValues { _ in .missing }) { $1 }
            return try await choose(
                try promotion.pinning(spec), namedAs: spec, request, promotion.sources, isPlan: isPlan)
        }
        let built = Dictionary((request.built ?? [:]).map { (NodeBackend.fullName($0.key), $0.value) }) { $1 }
        // A service that is not part of the deploy has its digest.
        let digests = spec.services.map { $0.imageDigest == nil ? built[NodeBackend.fullName($0.image)] : nil }
        var request = request
        for (service, digest) in zip(spec.services, digests) where digest != nil {
            request.pull = (request.pull ?? [:]).merging([service.name: .never]) { $1 }
        }
        let byName = try await chooseImagesByName(of: spec, request, isPlan: isPlan)
        var pinned = spec
        for (index, digest) in digests.enumerated() {
            guard let digest, digest != byName.0.spec.services[index].imageDigest else { continue }
            pinned.services[index].image = "\(try ImageReference(spec.services[index].image).name)@\(digest)"
        }
        guard pinned != spec else { return byName }
        return try await choose(pinned, namedAs: spec, request, [:], isPlan: isPlan)
    }

    private func choose(
        _ pinned: AppSpec, namedAs spec: AppSpec, _ request: PutAppRequest, _ sources: [String: ServiceSpec],
        isPlan: Bool
    ) async throws -> (ImageChoice.ChosenApp, [String: ImagePlanView]) {
        var (chosen, views) = try await chooseImagesByName(
            of: try Validation.app(pinned), request, sources: sources, isPlan: isPlan)
        for (index, service) in spec.services.enumerated() { chosen.spec.services[index].image = service.image }
        return (chosen, views)
    }

    /// Adds the ports of the services that have `ServiceSpec.publishExposedLabel`.
    func publishingExposedPorts(of spec: AppSpec, over present: [ServiceSpec]) async throws -> AppSpec {
        var result = spec
        for (index, service) in spec.services.enumerated() where service.publishesExposedPorts && service.ports.isEmpty
        {
            let deployed = present.first { $0.name == service.name && $0.publishesExposedPorts }
            // A plan assumes that an image which is not built yet exposes the same ports as the present one.
            let numbers =
                try await ImageChoice(backend).ports(of: service) ?? deployed?.ports.map(\.containerPort) ?? []
            result.services[index].ports = numbers.prefix(Self.exposedPortsMax).map {
                PortSpec(
                    hostPort: nil, containerPort: $0, protocol: .tcp, mode: .ingress,
                    hostAddress: IPAddress("127.0.0.1"))
            }
        }
        return result
    }
}

extension ImageChoice {
    func ports(of service: ServiceSpec) async throws -> [UInt16]? {
        guard let digest: String = service.imageDigest else { return nil }
        return try await storedImage("\(try ImageReference(service.storedImage).name)@\(digest)")?.ports
    }
}

extension SpecChange {
    private static let unknownDigest: String = "known after the build"

    /// For a service whose image is still to be built, and so has no digest in a plan.
    var beforeBuild: SpecChange {
        guard field == "image_digest", to == nil else { return self }
        return SpecChange(service: service, field: field, from: from, to: Self.unknownDigest)
    }

    var awaitsBuild: Bool { field == "image_digest" && to == Self.unknownDigest }
}
