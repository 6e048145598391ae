// SPDX-License-Identifier: Apache-2.0
internal import Backend
internal import Model
internal import Orchestrator
internal import Store

/// The services that serve a model.
struct ServedModels: Sendable {
    let backend: NodeBackend

    /// - Parameter name: of the app; nil for all.
    func servedModels(namespace: String?, name: String?) async throws -> [ServedModel] {
        try await backend.state.read { view in
            var name = name
            if let wanted = name, let namespace, try view.app(ObjectKey(namespace: namespace, name: wanted)) == nil {
                // Like the names of its services, a former one leads to it until the next release is in.
                let known = try view.aliases().first { $0.key.namespace == namespace && $0.value.contains(wanted) }
                name = known?.key.name ?? wanted
            }
            return try view.services(namespace: namespace, app: name).compactMap { service in
                guard ServedModelLabel(service.spec) != nil, let app = try view.app(service.app), !app.deleting else {
                    return nil
                }
                return ServedModel(
                    service, try view.tasks(app: service.app), createdAt: app.createdAt, turn: .random(in: 0..<1 << 20))
            }
        }
    }
}
