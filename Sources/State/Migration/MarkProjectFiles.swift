// SPDX-License-Identifier: Apache-2.0
internal import GRDB
internal import Model

extension Applier {
    /// Marks the configs that earlier deploys wrote as sensitive.
    func markProjectFiles() throws {
        let view: StateView = StateView(db: db)
        for app in try view.apps() { try markSensitive(Array(try view.ownFiles(of: app.key)), in: app.key.namespace) }
        // The mounted files of a deleted app have no owner, but they have a name such as `shop.site-conf-1c9e2f0a`.
        let pattern: String = "*.*-" + String(repeating: "[0-9a-f]", count: 8)
        try db.run("UPDATE configs SET sensitive = 1 WHERE name GLOB ?", [pattern])
    }
}
