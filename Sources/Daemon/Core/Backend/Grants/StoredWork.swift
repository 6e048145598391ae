// SPDX-License-Identifier: Apache-2.0
package import HTTPAPI
package import Model
package import Store

/// Something that a caller has stored and that acts later, such as a schedule or a git source.
package struct StoredWork: Hashable, Sendable {
    /// The effect when the user who stored the work loses access to the cluster.
    package enum Ending: Hashable, Sendable {
        /// The work pauses, and an alert fires.
        case pauses
        /// The work protects data, so it continues within the stored limits, and an alert fires.
        case continues
        /// The work is part of a running app, so it continues within the stored limits without an alert.
        case continuesSilently
    }

    /// One lower-case word, as in `hivemind auth grant take KIND/NAME`.
    package var kind: String
    package var key: ObjectKey
    /// Tells apart the work of one object, such as the targets of a volume's backups.
    package var part: String?
    /// Nil for old work that was stored without a grant. It has all permissions.
    package var grant: StoredGrant?
    package var ending: Ending

    package init(kind: String, key: ObjectKey, part: String? = nil, grant: StoredGrant?, ending: Ending) {
        self.kind = kind
        self.key = key
        self.part = part
        self.grant = grant
        self.ending = ending
    }

    /// Such as "backup `data` (s3://bucket/data)".
    package var text: String { "\(kind) `\(key.name)`" + (part.map { " (\($0))" } ?? "") }

    /// The hint of every error and alert about this work's grant.
    package var takeOverHint: Hint {
        let options: FixAction.Options = part.map { [("part", $0)] } ?? []
        let take = FixAction(.authGrantTake, ["\(kind)/\(key.name)"], namespace: key.namespace, options: options)
        return "review it, then take it over: \(take)"
    }
}

/// A feature's stored work. Once it is registered with `Grants`, the alert, `doctor` and the take-over include it.
package protocol StoredWorkSource: Sendable {
    /// The values of `StoredWork.kind` that it lists.
    var kinds: [String] { get }

    /// - Parameter namespace: nil for all.
    func work(in view: StateView, namespace: String?) throws -> [WorkItem]
}

/// Stored work with the operations that only its feature knows. Use it only inside the read that listed it.
package struct WorkItem {
    package var work: StoredWork
    /// Applies the guards of the request that would store this work now. Throws `forbidden`.
    package var judge: (Caller) throws -> Void
    /// Returns the writes that give the work another grant.
    package var assign: (StoredGrant) throws -> [ChangeRecords.Item]

    package init(
        _ work: StoredWork, judge: @escaping (Caller) throws -> Void,
        assign: @escaping (StoredGrant) throws -> [ChangeRecords.Item]
    ) {
        self.work = work
        self.judge = judge
        self.assign = assign
    }
}

/// A feature that admits callers, such as single sign-on. Its settings decide how long their grants last.
package protocol GrantIssuer: Sendable {
    func hasIssued(_ grant: StoredGrant) -> Bool
    /// The value of `StoredGrant.terms` for a new grant.
    func terms(of grant: StoredGrant, in view: StateView) throws -> [String]?
    /// The most that the issuer would give the grant's holder now; nil if it would not admit the holder.
    func limits(of grant: StoredGrant, in view: StateView) throws -> GrantLimits?
}

package struct GrantLimits: Hashable, Sendable {
    package var role: APIRole
    package var namespace: String?
    package var without: [APIRight]

    package init(role: APIRole, namespace: String?, without: [APIRight] = []) {
        self.role = role
        self.namespace = namespace
        self.without = without
    }
}
