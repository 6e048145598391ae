// SPDX-License-Identifier: Apache-2.0
package import APIModel
package import Model

/// The endpoint for the objects that apps declare. They are written only by deploys.
package enum AutomationAPI {
    package static let list = Endpoint<NoBody, ItemList<DeclarationView>>(
        .get, "/v1/declarations", access: .read(.app), group: .apps,
        summary: "List the schedules, backups, standbys and autoscaling rules that apps declare")
}

package struct DeclarationView: Hashable, Codable, Sendable {
    package enum Kind: String, Hashable, Codable, Sendable, CaseIterable { case schedule, backup, standby, autoscale }

    package enum State: String, Hashable, Codable, Sendable, CaseIterable {
        case active
        /// The leader is about to create or update the object.
        case pending
        /// A backup or standby whose volume no task has used yet.
        case waiting
        case failed
        /// No release declares the object any more.
        case removing
    }

    package var kind: Kind
    package var namespace: String
    /// The name of the schedule, of the volume, or of the autoscaled app.
    package var name: String
    /// The target of a backup, or the autoscaled service.
    package var part: String?
    /// Nil while the object is being removed.
    package var app: String?
    package var state: State
    package var reason: Reason?

    package init(_ id: DeclarationID, app: String?, state: State, reason: Reason? = nil) {
        (kind, namespace, name, part) = (id.kind, id.key.namespace, id.key.name, id.part)
        (self.app, self.state, self.reason) = (app, state, reason)
    }

    package var id: DeclarationID { DeclarationID(kind, ObjectKey(namespace: namespace, name: name), part: part) }
}

/// Identifies an object that a service can declare.
package struct DeclarationID: Hashable, Sendable, CustomStringConvertible {
    package var kind: DeclarationView.Kind
    package var key: ObjectKey
    package var part: String?

    package init(_ kind: DeclarationView.Kind, _ key: ObjectKey, part: String? = nil) {
        (self.kind, self.key, self.part) = (kind, key, part)
    }

    package var description: String {
        switch kind {
        case .schedule: "schedule `\(key.name)`"
        case .backup: "the backup of volume `\(key.name)` to `\(part ?? "")`"
        case .standby: "the standby of volume `\(key.name)`"
        case .autoscale: "the autoscaling of `\(key.name)/\(part ?? "")`"
        }
    }
}
