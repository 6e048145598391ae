// SPDX-License-Identifier: Apache-2.0
package import APIModel
package import Model
internal import Store

/// Names that lead out of the cluster.
extension NodeBackend {
    package func externalServices(namespace: String?) async throws -> ItemList<ExternalServiceView> {
        try await list { try $0.externalServices(namespace: namespace).map { ExternalServiceView($0) } }
    }

    /// - Parameter isBound: the caller is bound to the namespace.
    /// - Throws: `conflict` when an app is called so; `forbidden` when it would redirect an administrator's egress policy.
    package func putExternalService(
        _ key: ObjectKey, _ place: ExternalPlace, isBound: Bool
    ) async throws -> Written<ExternalServiceView> {
        if isBound {
            try await state.read { view in
                guard try view.externalService(key)?.place != place else { return }
                if let problem = try view.refusal(ofTenantRedirecting: key) { throw problem }
            }
        }
        let (index, effect) = try await write(.putExternalService(PutExternalService(service: key, place: place)))
        guard let row = try await state.read({ try $0.externalService(key) }) else {
            throw Problem(
                .notFound, "external service `\(key)` was deleted by another request", hint: "create it again")
        }
        return Written(value: ExternalServiceView(row), created: effect == .created, index: index)
    }

    package func removeExternalService(_ key: ObjectKey) async throws -> UInt64 {
        try await write(.removeExternalService(ExternalServiceChange(service: key))).index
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
