// SPDX-License-Identifier: Apache-2.0
internal import Backend
internal import BaseText
internal import FeatureAPI
internal import FoundationEssentials
internal import HTTPAPI
internal import Model
internal import OIDCPlan
internal import Raft
package import Replication
internal import Secrets
internal import Store

/// Reads and writes the identity provider and the trust rules.
struct StoredSettings: Sendable {
    private static let rulesMax: Int = 200
    static let noProvider = Problem(
        .notFound, "this cluster has no identity provider for single sign-on",
        hint: "an admin can set one with `hivemind auth oidc set`")

    let backend: NodeBackend
    let issuers: IssuerClient

    /// Waits until this node has the current settings.
    func catchUp() async throws {
        // The read's own error advises `--consistency local`, which cannot help here.
        do { try await backend.readBarrier(.linearizable) } catch let problem as Problem where problem.code == .noLeader
        {
            throw Problem(
                .noLeader, "single sign-on needs a leader, and this node cannot reach one",
                hint: "try again, or use another node; existing sessions, API tokens and the socket still work")
        }
    }

    func record(_ name: String) async throws -> FeatureRecord? {
        try await backend.state.read { try $0.record(TokenSession.sourceKind, name) }
    }

    func provider() async throws -> (settings: OIDCProvider, record: FeatureRecord) {
        guard let found: FeatureRecord = try await record(Grant.providerSource) else { throw Self.noProvider }
        var settings: OIDCProvider = try JSON.decode(OIDCProvider.self, from: Data(found.value.utf8))
        settings.hasSecret = found.sealed != nil
        return (settings, found)
    }

    static func rules(_ view: StateView) throws -> [(rule: TrustRule, version: UInt64)] {
        try view.records(TokenSession.sourceKind).filter { $0.name.hasPrefix(Grant.rulePrefix) }.map {
            (rule: try JSON.decode(TrustRule.self, from: Data($0.value.utf8)), version: $0.version)
        }
    }

    /// Stores nothing unless the issuer's discovery document and keys can be read.
    func put(_ wanted: OIDCProvider) async throws -> (settings: OIDCProvider, isNew: Bool) {
        var settings: OIDCProvider = try wanted.checked()
        try await backend.core.require(.level6)
        let issuer = Issuer(settings)
        let discovery: JSONValue = try await issuers.download(issuer).discovery
        for name in ["authorization_endpoint", "token_endpoint"] { _ = try issuer.required(name, in: discovery) }
        // Tokens have the issuer exactly as the document spells it.
        settings.issuer = discovery["issuer"]?.text ?? settings.issuer
        try await catchUp()
        let old: FeatureRecord? = try await record(Grant.providerSource)
        var sealed: String?
        if let old {
            let before: OIDCProvider = try JSON.decode(OIDCProvider.self, from: Data(old.value.utf8))
            if before.issuer == settings.issuer, before.clientId == settings.clientId { sealed = old.sealed }
        }
        if let secret: Secret = wanted.clientSecret {
            // A stored secret that cannot be read is replaced.
            var stored: Secret?
            if let old, sealed != nil { stored = try? await clientSecret(old) }
            if stored != secret { sealed = secret.text.isEmpty ? nil : try await backend.seal.seal(secret) }
        }
        try await write(settings, sealed: sealed, as: Grant.providerSource, over: old)
        settings.hasSecret = sealed != nil
        return (settings, old == nil)
    }

    func put(_ wanted: TrustRule, name: String) async throws -> (rule: TrustRule, isNew: Bool) {
        var rule: TrustRule = try wanted.checked(name: name)
        try await backend.core.require(.level6)
        rule.issuer = try await issuers.download(Issuer(rule)).discovery["issuer"]?.text ?? rule.issuer
        try await catchUp()
        let old: FeatureRecord? = try await record(Grant.rulePrefix + name)
        let count: Int = try await backend.state.read { try Self.rules($0).count }
        guard old != nil || count < Self.rulesMax else {
            throw Problem(
                .conflict, "limit of \(Self.rulesMax) trust rules reached",
                hint: "delete a rule: hivemind auth oidc trust rm NAME")
        }
        try await write(rule, sealed: nil, as: Grant.rulePrefix + name, over: old)
        return (rule, old == nil)
    }

    /// Deleting the record ends its sessions, because each of them names the record's version.
    func delete(_ name: String, missing: Problem) async throws -> UInt64 {
        try await catchUp()
        guard try await record(name) != nil else { throw missing }
        return try await backend.write(.changeRecords(ChangeRecords([.delete(TokenSession.sourceKind, name)]))).index
    }

    /// Unchanged settings are not written again, so that their sessions continue.
    private func write(_ settings: some Encodable, sealed: String?, as name: String, over old: FeatureRecord?)
        async throws
    {
        let value = String(decoding: try JSON.encode(settings), as: UTF8.self)
        guard value != old?.value || sealed != old?.sealed else { return }
        let condition: Precondition = old.map { Precondition.version($0.version) } ?? .absent
        let item: ChangeRecords.Item = .put(TokenSession.sourceKind, name, value: value, sealed: sealed, if: condition)
        try await backend.write(.changeRecords(ChangeRecords([item])))
    }

    /// Nil for a public client.
    func clientSecret(_ record: FeatureRecord) async throws -> Secret? {
        guard record.sealed != nil else { return nil }
        do {
            return try await backend.seal.open(
                ClientSecretCall.oidcClientSecret(version: record.version), result: { $0.secret },
                here: { try ClientSecretCall.open(record, backend.calls) })
        } catch let fault as ClusterSeal.Fault {
            throw Problem(
                .busy, "cannot decrypt the client secret of the identity provider\(fault.text)",
                hint: "try again; if this persists, an admin must repeat `hivemind auth oidc set` with the secret")
        }
    }
}

/// Asks a voter for the provider's client secret. Only voters have the cluster key, but every node handles logins.
package enum ClientSecretCall: NodeCall {
    case oidcClientSecret(version: UInt64)

    package struct Answer: Codable, Sendable {
        var secret: Secret?
    }

    package static func register(with calls: NodeCalls) {
        calls.register(Self.self) { call, member in
            guard case .oidcClientSecret(let version) = call else { return Answer() }
            let found: FeatureRecord? = try await calls.state.read { view in
                guard try view.nodes().contains(where: { $0.member == member }) else {
                    throw Problem(.forbidden, "Raft member \(member) does not belong to this cluster")
                }
                return try view.record(TokenSession.sourceKind, Grant.providerSource)
            }
            // Another version may be the secret of another issuer.
            guard let found, found.version == version else {
                throw Problem(.conflict, "this node has other settings for the identity provider")
            }
            return Answer(secret: try open(found, calls))
        }
    }

    static func open(_ record: FeatureRecord, _ calls: NodeCalls) throws -> Secret {
        guard let key: ClusterKey = calls.files.clusterKey() else {
            throw Problem(.conflict, "this node does not have the cluster key")
        }
        return Secret(try key.open(record.sealed ?? ""))
    }
}
