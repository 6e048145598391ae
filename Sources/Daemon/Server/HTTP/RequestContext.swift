// SPDX-License-Identifier: Apache-2.0
internal import Model
internal import Replication
package import Store
internal import Synchronization

/// The caller and the audit record of a request that may change something. The backend reads it for each write.
package final class RequestContext: Requester {
    /// The request that the running task serves, if any. To decide whether a write may pass, use `required`.
    package static var current: RequestContext? {
        if case .request(let requester, _) = Authority.current { requester as? RequestContext } else { nil }
    }

    /// The request that the running task writes for; nil when it writes for the leader or for a duty.
    /// - Throws: `internal` when the task has no authority.
    package static func required() throws -> RequestContext? {
        switch try Authority.required() {
        case .request(let requester, _):
            guard let context = requester as? RequestContext else {
                throw Problem(.internal, "cannot identify the caller", hint: "this is a bug; please report it")
            }
            return context
        case .leader, .duty: return nil
        }
    }

    package let caller: Caller
    /// The caller before the limits of stored content narrowed it; nil if none did.
    package let sender: Caller?
    /// False for a request that changes nothing, although its method is not GET.
    let isAudited: Bool
    /// The caller allows a second server on the files of a database. A request inside this one inherits that.
    package let confirmsSharedWrites: Bool
    private let state: Mutex<(act: Act, isRecorded: Bool)>
    private let warned = Mutex<[String]>([])
    private let editing = Mutex<(edit: ObjectEdit?, isLost: Bool)>((nil, false))
    private static let warningsMax: Int = 20

    package init(
        caller: Caller, act: Act, isAudited: Bool = true, sender: Caller? = nil, confirmsSharedWrites: Bool = false
    ) {
        self.confirmsSharedWrites = confirmsSharedWrites || Self.current?.confirmsSharedWrites == true
        self.caller = caller
        self.sender = sender
        self.isAudited = isAudited
        state = Mutex((act, false))
    }

    /// Runs `work` with the authority of this request.
    /// - Parameter term: its writes fail once this term has ended. A request inside a leader's work keeps that term.
    package func perform<Value>(
        inTerm term: UInt64? = Authority.current?.term, isolation: isolated (any Actor)? = #isolation,
        _ work: () async throws -> Value
    ) async rethrows -> Value {
        try await Authority.request(self, term: term).perform(isolation: isolation, work)
    }

    var act: Act { state.withLock { $0.act } }

    /// The record, unless a command has stored it.
    package var unrecorded: Act? { isAudited ? state.withLock { $0.isRecorded ? nil : $0.act } : nil }

    /// The record for the next command. A request counts once, however many commands it takes.
    package var carried: Act? {
        guard isAudited else { return nil }
        return state.withLock { state in
            var act = state.act
            if state.isRecorded { act.times = 0 }
            return act
        }
    }

    package func markRecorded() { state.withLock { $0.isRecorded = true } }

    /// It is not a `Problem`, so that no handler takes it for a conflict that a retry can resolve.
    private struct EditLost: Error {}

    /// The mark for the next command, if the request edits an `EditableObject`.
    package var edit: ObjectEdit? { editing.withLock { $0.edit } }

    func beginEdit(_ edit: ObjectEdit) { editing.withLock { $0 = (edit, false) } }

    /// A request with several commands must not conflict with its own earlier ones.
    package func continueEdit(after index: UInt64) {
        editing.withLock { if let checkedAt = $0.edit?.checkedAt { $0.edit?.checkedAt = max(checkedAt, index) } }
    }

    /// Notes that another edit came first.
    /// - Returns: the error that ends the handler.
    package func loseEdit() -> any Error {
        editing.withLock { $0.isLost = true }
        return EditLost()
    }

    /// Work that outlives the request is not part of the edit.
    /// - Returns: whether another edit came first.
    @discardableResult
    func endEdit() -> Bool {
        editing.withLock { state in
            state.edit = nil
            return state.isLost
        }
    }

    /// For the header `Hivemind-Warning` of a successful reply.
    package var warnings: [String] { warned.withLock { $0 } }

    package func warn(_ text: String) {
        let short: String = String(text.prefix(400))
        warned.withLock { all in
            if all.count < Self.warningsMax, !all.contains(short) { all.append(short) }
        }
    }

    func rename(action: String) { state.withLock { $0.act.what = action } }

    func name(_ name: String, namespace: String?) {
        state.withLock { state in
            state.act.name = Act.capped(name)
            if let namespace { state.act.namespace = Act.capped(namespace) }
        }
    }
}

extension APIRequest {
    /// Names the action in the audit record, where the route has more than one.
    package func audit(action: String) { changeContext?.rename(action: action) }

    /// Names the object in the audit record, where the path does not. Call it before the change.
    /// - Parameter namespace: nil keeps that of the request; empty for an object of the cluster.
    package func audit(name: String, namespace: String? = nil) { changeContext?.name(name, namespace: namespace) }
}
