// SPDX-License-Identifier: Apache-2.0
internal import APIModel
package import Model

extension Client {
    /// The feature level that all nodes have. Nil when the cluster does not tell; the request that follows reports why.
    package func featureLevel() async -> FeatureLevel? {
        guard let cluster = try? await call(ClusterAPI.get, query: [("consistency", "local")]) else { return nil }
        return FeatureLevel(rawValue: cluster.value.featureLevel ?? FeatureLevel.first.rawValue) ?? .newest
    }
}
