// SPDX-License-Identifier: Apache-2.0
internal import Backend
internal import BaseText
internal import FeatureAPI
internal import HTTPAPI
internal import Idioms
internal import Model
internal import OIDCPlan
internal import Raft
package import Replication
internal import Secrets
internal import Store

typealias StoredProvider = StoredRecord<NoKey, OIDCProvider>

/// The secrets of the provider's clients. A public client has none.
struct ClientSecrets: Equatable, Sendable {
    let browser: Secret?
    let device: Secret?

    init(browser: Secret?, device: Secret?) {
        self.browser = browser?.text.isEmpty == false ? browser : nil
        self.device = device?.text.isEmpty == false ? device : nil
    }

    init(joined: Secret?) {
        let lines: [Secret] = (joined?.text ?? "").parts(between: "\n")
            .map { Secret(String($0)) }
        self.init(browser: lines.first, device: lines.dropFirst().first)
    }

    /// One line for each client. The device secret may be missing.
    var joined: Secret? {
        guard let device else { return browser }
        return Secret("\(browser?.text ?? "")\n\(device.text)")
    }
}

/// Reads and writes the identity provider and the trust rules.
struct StoredSettings: Sendable {
    /// The client secrets are the sealed part.
    static let providerRecord: RecordType<NoKey, OIDCProvider> = RecordType(
        TokenSession.sources.kind, namePrefix: Grant.providerSource, coding: .snakeCase)
    static let ruleRecords: RecordType<String, TrustRule> = RecordType(
        TokenSession.sources.kind, namePrefix: Grant.rulePrefix, coding: .snakeCase)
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

    func version(of source: String) async throws -> UInt64? {
        try await backend.state.read { try $0.version(TokenSession.sources, source) }
    }

    func provider() async throws -> (settings: OIDCProvider, record: StoredProvider) {
        guard let found = try await backend.state.read({ try $0.get(Self.providerRecord) }) else {
            throw Self.noProvider
        }
        var settings: OIDCProvider = found.value
        settings.hasSecret = settings.hasSecret ?? (found.sealed != nil)
        return (settings, found)
    }

    static func rules(_ view: StateView) throws -> [(rule: TrustRule, version: UInt64)] {
        try view.list(ruleRecords).map { (rule: $0.value, version: $0.version) }
    }

    /// Stores nothing unless the issuer's discovery document and keys can be read.
    func put(_ wanted: OIDCProvider) async throws -> (settings: OIDCProvider, isNew: Bool) {
        var settings: OIDCProvider = try wanted.checked()
        let issuer = Issuer(settings)
        let discovery: JSONValue = try await issuers.download(issuer).discovery
        for name in ["authorization_endpoint", "token_endpoint"] { _ = try issuer.required(name, in: discovery) }
        // Tokens have the issuer exactly as the document spells it.
        settings.issuer = discovery["issuer"]?.text ?? settings.issuer
        try await catchUp()
        let old: StoredProvider? = try await backend.state.read { try $0.get(Self.providerRecord) }
        let isSameIssuer: Bool = old?.value.issuer == settings.issuer
        let keepsBrowser: Bool = isSameIssuer && wanted.clientSecret == nil && old?.value.clientId == settings.clientId
        let keepsDevice: Bool =
            isSameIssuer && wanted.deviceClientSecret == nil && settings.deviceClientId != nil
            && old?.value.deviceClientId == settings.deviceClientId
        var stored: ClientSecrets?
        if let old {
            // A stored secret that cannot be read can still be replaced.
            do { stored = try await clientSecrets(old) } catch { if keepsBrowser || keepsDevice { throw error } }
        }
        let secrets = ClientSecrets(
            browser: keepsBrowser ? stored?.browser : wanted.clientSecret,
            device: keepsDevice ? stored?.device : wanted.deviceClientSecret)
        var sealed: String? = secrets == stored ? old?.sealed : nil
        if sealed == nil, let joined: Secret = secrets.joined { sealed = try await backend.seal.seal(joined) }
        if settings.deviceClientId != nil {
            (settings.hasSecret, settings.hasDeviceSecret) = (secrets.browser != nil, secrets.device != nil)
        }
        try await write(try Self.providerRecord.put(NoKey(), settings, sealed: sealed, over: old), over: old)
        settings.hasSecret = secrets.browser != nil
        return (settings, old == nil)
    }

    func put(_ wanted: TrustRule, name: String) async throws -> (rule: TrustRule, isNew: Bool) {
        var rule: TrustRule = try wanted.checked(name: name)
        rule.issuer = try await issuers.download(Issuer(rule)).discovery["issuer"]?.text ?? rule.issuer
        try await catchUp()
        let old = try await backend.state.read { try $0.get(Self.ruleRecords, name) }
        let count: Int = try await backend.state.read { try Self.rules($0).count }
        guard old != nil || count < Self.rulesMax else {
            throw Problem(
                .conflict, "limit of \(Self.rulesMax) trust rules reached",
                hint: "delete a rule: hivemind auth oidc trust rm NAME")
        }
        try await write(try Self.ruleRecords.put(name, rule, over: old), over: old)
        return (rule, old == nil)
    }

    /// Deleting the record ends its sessions, because each of them names the record's version.
    func delete(_ name: String, missing: Problem) async throws -> UInt64 {
        try await catchUp()
        guard try await version(of: name) != nil else { throw missing }
        return try await backend.write(.records([TokenSession.sources.delete(name)])).index
    }

    /// Unchanged settings are not written again, so that their sessions continue.
    private func write<Key, Value>(_ item: ChangeRecords.Item, over old: StoredRecord<Key, Value>?) async throws {
        guard item.value != old?.text || item.sealed != old?.sealed else { return }
        try await backend.write(.records([item]))
    }

    func clientSecrets(_ record: StoredProvider) async throws -> ClientSecrets {
        guard record.sealed != nil else { return ClientSecrets(joined: nil) }
        do {
            let joined: Secret? = try await backend.seal.open(
                ClientSecretCall.oidcClientSecret(version: record.version), result: { $0.secret },
                here: { try ClientSecretCall.open(record, backend.calls) })
            return ClientSecrets(joined: joined)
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
            let found: StoredProvider? = try await calls.state.read { view in
                guard try view.nodes().contains(where: { $0.member == member }) else {
                    throw Problem(.forbidden, "Raft member \(member) does not belong to this cluster")
                }
                return try view.get(StoredSettings.providerRecord)
            }
            // Another version may be the secret of another issuer.
            guard let found, found.version == version else {
                throw Problem(.conflict, "this node has other settings for the identity provider")
            }
            return Answer(secret: try open(found, calls))
        }
    }

    static func open(_ record: StoredProvider, _ calls: NodeCalls) throws -> Secret {
        guard let key: ClusterKey = calls.files.clusterKey() else {
            throw Problem(.conflict, "this node does not have the cluster key")
        }
        return Secret(try key.open(record.sealed ?? ""))
    }
}
