// SPDX-License-Identifier: Apache-2.0

/// The service of another app that a container is one more of, for a command by hand: it finds others by the names that the service
/// uses, and may call whom that may. A label, `shop/web`, of the same namespace.
public struct RunOf: Hashable, Sendable {
    public static let key = "hivemind.run-of"

    public var app: String
    public var service: String

    public init(app: String, service: String) { (self.app, self.service) = (app, service) }

    /// Nil for a service that is none, also when somebody wrote the label by hand and it names nothing.
    public init?(_ spec: ServiceSpec) {
        guard let text = spec.labels[Self.key] else { return nil }
        let parts = text.split(separator: "/", omittingEmptySubsequences: false).map(String.init)
        guard parts.count == 2, !parts.contains("") else { return nil }
        self.init(app: parts[0], service: parts[1])
    }

    /// One container with all that the service's have but their ports and names, and what starts and watches those.
    /// - Parameter name: of the app it is.
    public func spec(from service: ServiceSpec, named name: String) -> ServiceSpec {
        var spec = service
        spec.name = name
        spec.labels[Self.key] = "\(app)/\(self.service)"
        (spec.replicas, spec.mode, spec.restart, spec.attach) = (1, nil, .no, nil)
        spec.health = HealthCheck(.disabled)
        spec.ports = []
        spec.standalone = nil
        (spec.aliases, spec.discovery, spec.dependsOn) = (nil, nil, nil)
        (spec.update, spec.rollback, spec.beforeRelease) = (nil, nil, nil)
        spec.removeAutomation()
        spec.placement?.maxReplicasPerNode = nil
        if spec.placement?.isEmpty == true { spec.placement = nil }
        return spec
    }
}
