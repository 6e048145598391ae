// SPDX-License-Identifier: Apache-2.0

extension ServiceSpec {
    /// The label that Docker Compose puts on its containers.
    public static let projectLabel: String = "com.docker.compose.project"

    /// The `default` network of a Compose service that names no networks.
    ///
    /// It follows from the label, so it also holds for stored releases.
    public var projectNetwork: String? {
        guard networks == nil, standalone == nil, isInCluster else { return nil }
        return labels[Self.projectLabel].map { "\($0)_default" }
    }

    /// Its named networks, or else that of its project. Nil for neither.
    public var joinedNetworks: [String]? { networks ?? projectNetwork.map { [$0] } }
}
