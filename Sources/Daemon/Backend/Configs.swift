// SPDX-License-Identifier: Apache-2.0
package import APIModel
package import Model
package import Store

/// Small versioned documents.
extension NodeBackend {
    package func configs(namespace: String?, prefix: String) async throws -> ItemList<ConfigView> {
        try await list { try $0.configs(namespace: namespace, prefix: prefix) }
    }

    package func config(_ key: ObjectKey) async throws -> ConfigView {
        guard let config = try await reader.read({ try $0.config(key) }) else {
            throw Problem(.notFound, "no config `\(key)`", hint: "`hivemind config ls` shows what there is")
        }
        return config
    }

    package func putConfig(
        _ key: ObjectKey, _ data: String, _ condition: Precondition
    ) async throws -> Written<ConfigView> {
        let (index, effect) = try await write(
            .putConfig(PutConfig(config: key, data: data, condition: condition)))
        let view = ConfigView(name: key.name, namespace: key.namespace, data: data, version: index)
        var operation: String?
        // Most configs are nobody's file: their writes are spared the way to the reader's thread and back.
        if core.stateOwner.status.appsChangedThrough >= index {
            operation = try await reader.read { try $0.firstRollout(ofFileAt: index) }
        }
        return Written(value: view, created: effect == .created, index: index, operation: operation)
    }

    package func deleteConfig(_ key: ObjectKey, _ condition: Precondition) async throws -> UInt64 {
        try await write(.deleteConfig(DeleteConfig(config: key, condition: condition))).index
    }
}
