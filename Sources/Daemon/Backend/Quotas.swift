// SPDX-License-Identifier: Apache-2.0
package import APIModel
package import Model
internal import Store

/// How much namespaces may have, and what they have.
extension NodeBackend {
    package func quotas(namespace: String?) async throws -> ItemList<QuotaView> {
        try await list { view in
            try view.quotas().filter { namespace == nil || $0.namespace == namespace }.map {
                QuotaView(
                    namespace: $0.namespace, limits: $0.limits, use: try view.use(of: $0.namespace),
                    showsServices: false)
            }
        }
    }

    /// Also of a namespace without one: whoever wants to set it has to know what is there.
    package func quota(of namespace: String) async throws -> QuotaView {
        try await state.read { view in
            QuotaView(
                namespace: namespace, limits: try view.quota(of: namespace)?.limits, use: try view.use(of: namespace),
                showsServices: true)
        }
    }

    package func putQuota(_ namespace: String, _ limits: NamespaceQuota) async throws -> Written<QuotaView> {
        let (index, effect) = try await write(.putQuota(PutQuota(namespace: namespace, limits: limits)))
        return Written(value: try await quota(of: namespace), created: effect == .created, index: index)
    }

    package func removeQuota(of namespace: String) async throws -> UInt64 {
        try await write(.removeQuota(QuotaChange(namespace: namespace))).index
    }
}
