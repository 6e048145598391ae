// SPDX-License-Identifier: Apache-2.0
internal import Backend
internal import DaemonSupport
internal import FoundationEssentials
internal import HTTPAPI
internal import Logging
internal import Model
internal import Raft
internal import Replication
internal import Secrets
internal import Store

/// Asks the leader to refresh a secret. Only a voter can decrypt the credentials of its store.
enum SecretSourceCall: NodeCall {
    case refreshSecret(ObjectKey)

    struct Answer: Codable, Sendable {
        var isChanged: Bool?
    }
}

/// Links secrets to external stores and writes their values.
struct SecretLinks: Sendable {
    private typealias Record = StoredRecord<ObjectKey, SecretSourceView>

    let backend: NodeBackend

    /// Reads the value first, so that a source that does not work changes nothing.
    /// - Returns: the secret, and whether it is new.
    func link(_ key: ObjectKey, to source: SecretSource) async throws -> (secret: SecretView, isNew: Bool) {
        try await SecretStore(backend).permit(toChangeSecret: key)
        let value: SecretBytes = try await StoreClient(source: source, key: key).read()
        let sealed: String = try await backend.seal.seal(
            Secret(String(utf8: try JSON.encode(source))))
        var record = ChangeRecords([try SecretSourceView.records.put(key, source.view, sealed: sealed)])
        if let grant = try await backend.currentGrant() {
            record.items.append(try SecretLinkGrants.records.put(key, grant))
        }
        try await backend.readBarrier(.linearizable)
        guard try await SecretStore(backend).secret(key, has: value) else {
            let written: Written<SecretView> = try await SecretStore(backend).writeSecret(key, value, source: record)
            return (written.value, written.created)
        }
        try await backend.write(.changeRecords(record))
        var secret: SecretView = try await SecretStore(backend).secret(key)
        secret.unchanged = true
        return (secret, false)
    }

    /// Refreshes a secret from any node.
    func requestRefresh(_ key: ObjectKey) async throws -> SecretView {
        try await backend.readBarrier(.linearizable)
        guard try await SecretStore(backend).secret(key).source != nil else { throw Self.notLinked(key) }
        let isChanged: Bool
        let member: MemberID? = backend.core.consensus.status.leader
        if member == backend.core.member {
            isChanged = try await refresh(key)
        } else {
            let nodes: [NodeRow] = try await backend.nodeRows()
            guard let leader: NodeRow = nodes.first(where: { $0.member == member }), leader.id != backend.identity.id
            else { throw Problem(.noLeader, "the cluster has no leader", hint: "try again in a moment") }
            do {
                let answer: SecretSourceCall.Answer = try await backend.calls.ask(
                    SecretSourceCall.refreshSecret(key), of: leader, deadline: .seconds(28), isLong: true)
                isChanged = answer.isChanged == true
            } catch let error as PeerError {
                throw Problem(.noLeader, "the leader did not respond: \(failureText(error))", hint: "try again")
            }
            try await backend.readBarrier(.linearizable)
        }
        var secret: SecretView = try await SecretStore(backend).secret(key)
        if !isChanged { secret.unchanged = true }
        return secret
    }

    /// Reads the store and writes what changed: the value, or the error that `secret info` shows. Needs the cluster key.
    /// - Returns: whether the secret has a new version.
    func refresh(_ key: ObjectKey) async throws -> Bool {
        for _ in 0..<3 {
            let (found, exists): (Record?, Bool) = try await backend.state.read {
                (try $0.get(SecretSourceView.records, key), try $0.newestSecret(key) != nil)
            }
            guard let record: Record = found else { throw Self.notLinked(key) }
            guard exists else {
                // The secret was deleted while it was being linked.
                try await writeUnaudited(ChangeRecords([record.deletion]))
                throw Self.notLinked(key)
            }
            do { return try await refresh(key, record) } catch  where error.hasCode(.preconditionFailed) {
                // A user or another refresh changed the secret meanwhile, so the value that was read may be old.
                continue
            }
        }
        throw Problem(.busy, "other requests are changing secret `\(key)`", hint: "try again")
    }

    private func refresh(_ key: ObjectKey, _ record: Record) async throws -> Bool {
        let before: SecretSourceView = record.value
        var after: SecretSourceView = before
        (after.error, after.failingSince) = (nil, nil)
        do {
            var source: SecretSource = try await open(record, of: key)
            let owner: Caller? = try await backend.state.read { [grants = backend.grants] view in
                let item: WorkItem = try SecretLinkGrants.item(record, in: view)
                try grants.check(item, in: view)
                return try grants.caller(for: item.work, in: view)
            }
            if let owner { try source.limit(to: owner) }
            let value: SecretBytes = try await StoreClient(source: source, key: key).read()
            if try await !SecretStore(backend).secret(key, has: value) {
                let update: ChangeRecords = ChangeRecords([try record.replaced(by: after)])
                let act = Act(
                    at: Clock.now(), actor: "secret store", what: "refresh", kind: "secret", namespace: key.namespace,
                    name: key.name)
                try await RequestContext(caller: owner ?? source.caller, act: act).perform {
                    _ = try await SecretStore(backend).writeSecret(key, value, source: update)
                }
                return true
            }
        } catch let problem as Problem where ![.preconditionFailed, .noLeader, .timeout].contains(problem.code) {
            (after.error, after.failingSince) = (problem.detail, before.failingSince ?? Clock.now())
            if after != before {
                try await writeUnaudited(ChangeRecords([try record.replaced(by: after)]))
                backend.log.warning(
                    "cannot refresh a secret", metadata: ["secret": "\(key)", "error": "\(problem.detail)"])
            }
            throw Problem(problem.code, "secret `\(key)` keeps its value: \(problem.detail)", advice: problem.advice)
        }
        if after != before { try await writeUnaudited(ChangeRecords([try record.replaced(by: after)])) }
        return false
    }

    private func open(_ record: Record, of key: ObjectKey) async throws -> SecretSource {
        guard let clusterKey: ClusterKey = try await backend.calls.clusterKey(),
            let text: String = try? clusterKey.open(record.sealed ?? "")
        else {
            throw Problem(
                .conflict, "the leader cannot decrypt the credentials of the store",
                hint: "link the secret again: hivemind secret link \(key.argument)")
        }
        return try JSON.decode(SecretSource.self, from: Data(text.utf8))
    }

    /// The status of a source is not a change by the user who asked for a refresh.
    private func writeUnaudited(_ change: ChangeRecords) async throws {
        try await backend.core.propose(.changeRecords(change), as: .duty("secret links"), deadline: .seconds(10))
    }

    private static func notLinked(_ key: ObjectKey) -> Problem {
        Problem(
            .conflict, "secret `\(key)` is not linked to an external store",
            hint: "link it first; see `hivemind secret link --help`")
    }
}
