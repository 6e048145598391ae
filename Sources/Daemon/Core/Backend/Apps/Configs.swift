// SPDX-License-Identifier: Apache-2.0
package import APIModel
package import Model
package import Store

package struct ConfigPage: Sendable {
    package var list: ItemList<ConfigView>
    package var isLast: Bool
}

/// Small versioned documents.
package struct Configs: Sendable {
    let backend: NodeBackend

    package init(_ backend: NodeBackend) { self.backend = backend }

    /// About a megabyte of configs.
    /// - Parameter after: the last config of the previous page.
    package func configs(namespace: String?, prefix: String, after: ObjectKey?) async throws -> ConfigPage {
        try await backend.state.read { state in
            let (items, isLast) = try state.configs(
                namespace: namespace, prefix: prefix, after: after, bytesMax: 1 << 20)
            return ConfigPage(list: ItemList(items: items, index: try state.meta().appliedIndex), isLast: isLast)
        }
    }

    package func config(_ key: ObjectKey) async throws -> ConfigView {
        guard let config = try await backend.reader.read({ try $0.config(key) }) else {
            throw Problem(
                .notFound, "no config `\(key)`",
                hint: "run `hivemind config ls\(key.namespaceFlag)` to list the configs")
        }
        return config
    }

    package func putConfig(
        _ key: ObjectKey, _ data: String, _ condition: Precondition
    ) async throws -> Written<ConfigView> {
        let (index, effect) = try await backend.write(
            .putConfig(PutConfig(config: key, data: data, condition: condition)))
        let view = ConfigView(name: key.name, namespace: key.namespace, data: data, version: index)
        var operation: String?
        // Most configs are nobody's file: their writes are spared the way to the reader's thread and back.
        if backend.core.stateOwner.status.appsChangedThrough >= index {
            operation = try await backend.reader.read { try $0.firstRollout(ofFileAt: index) }
        }
        return Written(value: view, created: effect == .created, index: index, operation: operation)
    }
}
