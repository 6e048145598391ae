// SPDX-License-Identifier: Apache-2.0
package import APIModel
package import Model

package enum RiskAPI {
    package static let list: Endpoint<NoBody, RiskReport> = Endpoint(
        .get, "/v1/risks", access: .read(.volume), group: .data,
        summary: "List what the loss of one node, or of all nodes, would cost", query: ["node"])
}

package struct RiskReport: Hashable, Codable, Sendable {
    package struct Warning: Hashable, Codable, Sendable {
        /// That of its finding in `doctor`: `recovery_code_unconfirmed`, `too_few_voters` or `quorum_at_risk`.
        package var code: String
        package var message: String
        package var hint: String
        /// The commands in `hint`.
        package var actions: [FixAction]?

        package init(_ code: String, _ message: String, advice: Hint) {
            (self.code, self.message, hint, actions) = (code, message, advice.text, advice.actions)
        }

        package var advice: Hint { Hint(text: hint, actions: actions) }
    }

    /// The volumes, databases and images, the greatest loss first.
    package var items: [DataRisk]
    /// The cluster's own state. Nil in the report for one namespace or one node.
    package var state: DataRisk?
    /// The items by app, the greatest loss first.
    package var apps: [AppRisk]?
    /// The risks of the cluster as a whole.
    package var warnings: [Warning]?
    package var index: UInt64

    package init(items: [DataRisk], state: DataRisk?, index: UInt64) {
        (self.items, self.state, self.index) = (items, state, index)
    }
}

package struct DataRisk: Hashable, Codable, Sendable {
    package enum Kind: String, Codable, Sendable, CaseIterable { case volume, database, image, directory, cluster }

    package struct Loss: Hashable, Codable, Sendable {
        package enum Amount: String, Codable, Sendable, CaseIterable {
            case nothing
            /// The writes since the best copy.
            case recent
            /// Everything, unless a directory that a node has written to is a share or a disk that outlives it.
            case uncertain
            case everything
        }

        package var amount: Amount
        /// The age of the best copy that is left.
        package var seconds: Int64?
        /// The amount and the copy in words.
        package var text: String
        /// The command that brings the data back afterwards.
        package var recovery: String?

        package init(_ amount: Amount, seconds: Int64? = nil, text: String, recovery: String? = nil) {
            (self.amount, self.seconds, self.text, self.recovery) = (amount, seconds, text, recovery)
        }

        /// Orders losses by their size.
        package var rank: (Int, Int64) { (Amount.allCases.firstIndex(of: amount) ?? 0, seconds ?? 0) }
    }

    package var kind: Kind
    /// Empty for the cluster's state, and for an image that no app uses.
    package var namespace: String
    package var name: String
    /// Both losses in one sentence.
    package var risk: String = ""
    /// The command that closes the gap; empty if there is no gap.
    package var hint: String = ""
    /// The commands in `hint`.
    package var actions: [FixAction]?
    /// The node that the request names, or else the node whose loss costs most.
    package var node: String?
    package var ifNodeDies: Loss
    package var ifAllDie: Loss
    /// The volumes that hold it.
    package var volumes: [String] = []
    /// An app uses it, it has no backup, and it is not excluded on purpose.
    package var unprotected: Bool = false
    /// Why its backups fail, or are less than they seem.
    package var warning: String?
    /// The apps of its namespace that use it.
    package var apps: [String]?
    /// The loss if all nodes die just before its next backup. Nil without a schedule, and for an image.
    package var worstSeconds: Int64?
    /// True for an image that Hivemind builds for itself.
    package var `internal`: Bool?

    package init(_ kind: Kind, _ key: ObjectKey, ifNodeDies: Loss, ifAllDie: Loss) {
        (self.kind, namespace, name) = (kind, key.namespace, key.name)
        (self.ifNodeDies, self.ifAllDie) = (ifNodeDies, ifAllDie)
    }

    package var advice: Hint {
        get { Hint(text: hint, actions: actions) }
        set { (hint, actions) = (newValue.text, newValue.actions) }
    }

    /// Such as "volume `team/data`".
    package var subject: String {
        guard kind == .volume || kind == .database else {
            return kind == .cluster ? "the cluster's state" : "\(kind.rawValue) `\(name)`"
        }
        return "\(kind.rawValue) `\(ObjectKey(namespace: namespace, name: name))`"
    }
}
