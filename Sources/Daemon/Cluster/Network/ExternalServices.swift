// SPDX-License-Identifier: Apache-2.0
package import APIModel
package import Backend
package import Model
internal import Store

/// Service names that resolve to hosts outside the cluster.
package struct ExternalServices: Sendable {
    let backend: NodeBackend

    package init(_ backend: NodeBackend) { self.backend = backend }

    package func externalServices(namespace: String?) async throws -> ItemList<ExternalServiceView> {
        try await backend.list { try $0.externalServices(namespace: namespace).map { ExternalServiceView($0) } }
    }

    /// - Parameter isBound: the caller is bound to the namespace.
    /// - Throws: `conflict` when an app is called so; `forbidden` when it would redirect an administrator's egress policy.
    package func putExternalService(
        _ key: ObjectKey, _ place: ExternalPlace, isBound: Bool
    ) async throws -> Written<ExternalServiceView> {
        if isBound {
            try await backend.state.read { view in
                guard try view.externalService(key)?.place != place else { return }
                if let problem = try view.refusal(ofTenantRedirecting: key) { throw problem }
            }
        }
        let (index, effect) = try await backend.write(
            .putExternalService(PutExternalService(service: key, place: place)))
        guard let row = try await backend.state.read({ try $0.externalService(key) }) else {
            throw Problem(
                .notFound, "external service `\(key)` was deleted by another request", hint: "create it again")
        }
        return Written(value: ExternalServiceView(row), created: effect == .created, index: index)
    }
}

extension ExternalServiceView {
    init(_ row: ExternalServiceRow) {
        self.init(
            name: row.key.name, namespace: row.key.namespace, external: row.place.description,
            hostname: "\(row.key.name).\(row.key.namespace).\(NameTable.zone)", createdAt: row.createdAt,
            version: row.version)
    }
}
