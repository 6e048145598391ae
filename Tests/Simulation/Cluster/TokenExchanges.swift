// SPDX-License-Identifier: Apache-2.0

internal import Model
internal import OIDCPlan
internal import Store
internal import TestSupport

// Nodes race to exchange the same OIDC token, while an admin changes the trust rule and the leader prunes.
extension Fleet {
    private static let rule: String = Grant.rulePrefix + "ci"
    /// The issuer creates a new token this often.
    private static let tokenMilliseconds: Int64 = 20_000

    func exchangeToken() throws {
        let now: Timestamp = time
        let (rule, ledger) = try state.read {
            (try $0.get(TokenSession.sources, Self.rule), try SessionLedger($0, now: now))
        }
        if rule.map({ now - $0.updatedAt > 3 * Self.tokenMilliseconds }) ?? true {
            propose(.changeRecords(ChangeRecords([try TokenSession.sources.put(Self.rule, NoValue())])))
        }
        if let pruning: ChangeRecords = ledger.pruning { propose(.changeRecords(pruning)) }
        guard let rule else { return }
        let token: String = "token \(now.milliseconds / Self.tokenMilliseconds)"
        let session = TokenSession(source: rule.key, version: rule.version, owner: rule.key)
        for node in 1...2 {
            let row = APITokenRow(
                id: "\(now.milliseconds)-\(node)", name: token, hash: "00", role: .viewer, namespace: nil,
                createdAt: now, expiresAt: now + 2 * Self.tokenMilliseconds)
            do {
                let validUntil: Timestamp = now + Self.tokenMilliseconds
                propose(.changeRecords(try ledger.opening(row, session, digests: [token], validUntil: validUntil)))
            } catch let problem as Problem where problem == SessionLedger.replayed { return }
        }
    }

    func checkSessions() throws -> Violation? {
        let (rule, records) = try state.read {
            (try $0.get(TokenSession.sources, Self.rule), try $0.list(TokenSession.records).complete())
        }
        var tokens: Set<String> = []
        for record in records {
            let row = record.value
            guard tokens.insert(row.name).inserted else { return Violation(.tokensOnce, "\(row.name) was used twice") }
            let isValid: Bool = try state.read { try $0.sessionToken(row.id) != nil }
            guard isValid == (record.version > rule?.version ?? .max) else {
                return Violation(.tokensOnce, "session \(row.id) does not follow its rule")
            }
        }
        return nil
    }
}
