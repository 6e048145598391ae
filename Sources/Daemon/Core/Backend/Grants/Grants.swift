// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport
package import HTTPAPI
package import Model
package import Store
internal import Synchronization

/// Turns callers into stored grants, and stored grants into the callers that they are now.
package final class Grants: Sendable {
    package struct Resolution: Sendable {
        /// Has the stored limits, and any that its issuer has added since.
        package var caller: Caller
        /// Why the holder has lost access; nil while the grant lasts.
        package var end: String?
    }

    private let sources = Mutex<[any StoredWorkSource]>([CoreWorkSource()])
    private let issuers: [any GrantIssuer]

    package init(issuers: [any GrantIssuer]) { self.issuers = issuers }

    package func register(_ source: any StoredWorkSource) { sources.withLock { $0.append(source) } }

    package var kinds: [String] { sources.withLock { $0 }.flatMap(\.kinds).sorted() }

    /// - Parameter kind: nil for all kinds.
    package func work(in view: StateView, namespace: String?, kind: String? = nil) throws -> [WorkItem] {
        try sources.withLock { $0 }.filter { kind.map($0.kinds.contains) ?? true }
            .flatMap { try $0.work(in: view, namespace: namespace) }.filter { kind == nil || $0.work.kind == kind }
    }

    /// The grant to store with a caller's work.
    package func grant(of caller: Caller, in view: StateView) throws -> StoredGrant {
        var grant = caller.grant ?? StoredGrant(kind: caller.kind.rawValue, name: caller.label, role: caller.role)
        (grant.role, grant.namespace) = (caller.role, caller.namespace)
        grant.without = caller.without.nilIfEmpty
        guard caller.grant == nil else { return grant }
        // A session ends within hours, so its grant follows the provider or trust rule instead.
        grant.login = caller.session?.source
        if caller.kind == .token, grant.login == nil { grant.token = caller.token }
        grant.terms = try issuer(of: grant)?.terms(of: grant, in: view)
        return grant
    }

    package func resolve(_ grant: StoredGrant, in view: StateView, now: Timestamp) throws -> Resolution {
        var caller = Caller(
            kind: Caller.Kind(rawValue: grant.kind) ?? .anybody, name: grant.name, token: grant.token, role: grant.role,
            namespace: grant.namespace, without: grant.without ?? [])
        caller.grant = grant
        if let id = grant.token {
            // A rotation keeps the ID, and no request changes the limits of a token.
            let isValid = try view.apiToken(id).map { $0.expiresAt > now } ?? false
            return Resolution(caller: caller, end: isValid ? nil : "the token has expired or was revoked")
        }
        if let issuer = issuer(of: grant) {
            guard let limits = try issuer.limits(of: grant, in: view), limits.role >= min(caller.role, .operator),
                limits.namespace == nil || caller.namespace == nil || limits.namespace == caller.namespace
            else { return Resolution(caller: caller, end: "the settings that gave it access were changed or deleted") }
            caller.role = min(caller.role, limits.role)
            caller.namespace = caller.namespace ?? limits.namespace
            caller.without += limits.without.filter { grant.without?.contains($0) != true }
            return Resolution(caller: caller, end: nil)
        }
        return Resolution(caller: caller, end: try Self.end(of: caller, in: view))
    }

    /// The grant with the limits that its issuer has added since. An edit or take-over must not lift those either.
    /// - Parameter namespace: that of the work. A limit to another one would pause the work for its next holder too.
    package func narrowed(_ grant: StoredGrant, for namespace: String, in view: StateView) throws -> StoredGrant {
        let holder = try resolve(grant, in: view, now: Clock.now()).caller
        var result = grant
        result.role = holder.role
        if grant.namespace == nil, holder.namespace != nil { result.namespace = namespace }
        if !holder.without.isEmpty { result.without = holder.without }
        return result
    }

    /// The caller as whom work runs now. Call it on each use.
    /// - Returns: nil for work without a grant.
    /// - Throws: `forbidden` if the work must pause.
    package func caller(for work: StoredWork, in view: StateView) throws -> Caller? {
        guard let grant = work.grant else { return nil }
        let found = try resolve(grant, in: view, now: Clock.now())
        if let end = found.end, work.ending == .pauses {
            throw Problem(
                .forbidden, "\(work.text) is paused, because `\(grant.name)` stored it and \(end)",
                advice: work.takeOverHint)
        }
        // An issuer may have limited the grant to another namespace than the work's.
        if grant.namespace == nil, let own = found.caller.namespace, own != work.key.namespace, work.ending == .pauses {
            throw Problem(
                .forbidden, "\(work.text) is paused, because `\(grant.name)` stored it and is now limited to `\(own)`",
                advice: work.takeOverHint)
        }
        return found.caller
    }

    /// Resolves the work's grant, and applies the work's guards to that caller.
    /// - Throws: `forbidden` if the work must not run now.
    package func check(_ item: WorkItem, in view: StateView) throws {
        guard let caller = try caller(for: item.work, in: view) else { return }
        do { try item.judge(caller) } catch let problem as Problem where problem.code == .forbidden {
            throw Problem(
                .forbidden, "\(item.work.text) is paused, because `\(caller.label)` stored it: \(problem.detail)",
                advice: item.work.takeOverHint)
        }
    }

    private func issuer(of grant: StoredGrant) -> (any GrantIssuer)? {
        issuers.first { $0.hasIssued(grant) }
    }

    private static func end(of caller: Caller, in view: StateView) throws -> String? {
        switch caller.kind {
        case .socket: return nil
        case .certificate: return try view.nodes().contains { $0.name == caller.name } ? nil : "that node was removed"
        case .task:
            // Tasks are replaced all the time, so the grant follows their app or job.
            let name = String(caller.name.prefix { $0 != "/" })
            let specs = try view.services(of: ObjectKey(namespace: caller.namespace ?? "", name: name))
            let hasRole = specs.filter { !$0.removed }.flatMap(\.spec.containers).contains { spec in
                [spec.identity, spec.options?.dockerSocket?.access.role].contains { $0 ?? .viewer >= caller.role }
            }
            return hasRole ? nil : "that workload has ended or lost its identity"
        case .token, .fleet, .anybody: return "its access has ended"
        }
    }
}

extension NodeBackend {
    /// Call it on each use of the work.
    /// - Throws: `forbidden` if the work must not run now.
    package func permit(running work: CoreWork) async throws {
        try await state.read { [grants] in try grants.check(work, in: $0) }
    }

    /// The grant to store with the work of the running request.
    /// - Returns: nil for the leader and for a duty.
    package func currentGrant() async throws -> StoredGrant? {
        guard let caller = try RequestContext.required()?.caller else { return nil }
        return try await state.read { [grants] in try grants.grant(of: caller, in: $0) }
    }

    /// Runs `body` as a request of the user who stored the work, so that its writes pass that user's guards.
    /// Work without a grant keeps the authority of the running task.
    /// - Parameter act: the audit record of the writes; nil for none.
    /// - Throws: `forbidden` if the work must pause.
    package func perform<Value>(
        as work: StoredWork, audit act: (@Sendable (Caller) -> Act)? = nil,
        isolation: isolated (any Actor)? = #isolation, _ body: () async throws -> Value
    ) async throws -> Value {
        guard let caller = try await state.read({ [grants] in try grants.caller(for: work, in: $0) }) else {
            return try await body()
        }
        let record =
            act?(caller) ?? Act(by: caller, what: "run", kind: .app, namespace: work.key.namespace, name: work.key.name)
        return try await RequestContext(caller: caller, act: record, isAudited: act != nil)
            .perform(isolation: isolation, body)
    }
}
