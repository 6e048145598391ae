// SPDX-License-Identifier: Apache-2.0

// An environment is a namespace into which a project is deployed with files of its own.
extension ServiceSpec {
    public static let environmentLabel: String = "hivemind.environment"
    /// Marks a service whose image is named by its environment's own Compose file.
    public static let ownImageLabel: String = "hivemind.environment-image"
}

extension [ServiceSpec] {
    /// The name that `up --environment` has given to this app.
    public var environment: String? { lazy.compactMap { $0.labels[ServiceSpec.environmentLabel] }.first }
}

extension WebAddress {
    /// The host `shop` is `shop-staging` in the environment `staging`.
    public func inEnvironment(_ name: String?) -> WebAddress {
        guard let name, name != "production", isShort, !domain.hasSuffix("-\(name)") else { return self }
        return WebAddress(domain: "\(domain)-\(name)", path: storedPath)
    }
}
