// SPDX-License-Identifier: Apache-2.0
package import APIModel
package import Backend
package import Model
internal import Store

/// The quotas of namespaces, and their usage.
package struct Quotas: Sendable {
    let backend: NodeBackend

    package init(_ backend: NodeBackend) { self.backend = backend }

    package func quotas(namespace: String?) async throws -> ItemList<QuotaView> {
        try await backend.list { view in
            try view.quotas().filter { namespace == nil || $0.namespace == namespace }.map {
                try Self.quota(of: $0.namespace, showsServices: false, view)
            }
        }
    }

    /// Also of a namespace without one: whoever wants to set it has to know what is there.
    package func quota(of namespace: String) async throws -> QuotaView {
        try await backend.state.read { try Self.quota(of: namespace, showsServices: true, $0) }
    }

    private static func quota(of namespace: String, showsServices: Bool, _ view: StateView) throws -> QuotaView {
        var quota = QuotaView(
            namespace: namespace, limits: try view.quota(of: namespace)?.limits, use: try view.use(of: namespace),
            showsServices: showsServices)
        quota.setStored(try view.stored(in: namespace), limits: try view.storageLimits(of: namespace))
        return quota
    }

    package func putQuota(_ namespace: String, _ limits: NamespaceQuota) async throws -> Written<QuotaView> {
        let (index, effect) = try await backend.write(.putQuota(PutQuota(namespace: namespace, limits: limits)))
        return Written(value: try await quota(of: namespace), created: effect == .created, index: index)
    }
}
