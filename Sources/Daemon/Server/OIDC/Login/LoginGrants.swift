// SPDX-License-Identifier: Apache-2.0
package import Backend
internal import FeatureAPI
package import Model
internal import OIDCPlan
package import Store

/// Ends or narrows the grants of single sign-on when their provider or trust rule changes.
///
/// The cluster does not keep a user's claims. A grant therefore ends whenever the change could exclude its holder.
package struct LoginGrants: GrantIssuer {
    package init() {}

    package func hasIssued(_ grant: StoredGrant) -> Bool { grant.login != nil }

    package func terms(of grant: StoredGrant, in view: StateView) throws -> [String]? {
        if let rule = try rule(of: grant, view) { return Self.terms(of: rule) }
        return try provider(of: grant, view).map { Self.terms(of: $0, for: grant) }
    }

    package func limits(of grant: StoredGrant, in view: StateView) throws -> GrantLimits? {
        if let rule = try rule(of: grant, view) { return Self.limits(of: grant, under: rule) }
        return try provider(of: grant, view).flatMap { Self.limits(of: grant, under: $0) }
    }

    /// The issuer, the audience, and then each condition's claim and pattern.
    static func terms(of rule: TrustRule) -> [String] {
        [rule.issuer, rule.audience] + rule.conditions.flatMap { [$0.claim, $0.pattern] }
    }

    /// The issuer, the claim for groups, and then the groups that can have given the grant.
    static func terms(of provider: OIDCProvider, for grant: StoredGrant) -> [String] {
        let covering = provider.mappings.filter { $0.covers(grant) }
        let exact = covering.filter { $0.role == grant.role && $0.namespace == grant.namespace }
        return [provider.issuer, provider.groupsClaim ?? "groups"] + (exact.isEmpty ? covering : exact).map(\.group)
    }

    static func limits(of grant: StoredGrant, under rule: TrustRule) -> GrantLimits? {
        // Old records have no terms.
        let stored = grant.terms ?? terms(of: rule)
        guard stored.starts(with: [rule.issuer, rule.audience]) else { return nil }
        let isAdmitted = rule.conditions.allSatisfy { condition in
            stride(from: 2, to: stored.count - 1, by: 2).contains { index in
                stored[index] == condition.claim && Grant.matches(stored[index + 1], pattern: condition.pattern)
            }
        }
        guard isAdmitted else { return nil }
        return GrantLimits(role: rule.role ?? .viewer, namespace: rule.namespace, without: rule.without ?? [])
    }

    static func limits(of grant: StoredGrant, under provider: OIDCProvider) -> GrantLimits? {
        let stored = grant.terms ?? terms(of: provider, for: grant)
        guard stored.count > 2, stored.starts(with: [provider.issuer, provider.groupsClaim ?? "groups"]),
            stored.dropFirst(2).allSatisfy({ group in
                provider.mappings.contains { $0.group == group && $0.covers(grant) }
            })
        else { return nil }
        return GrantLimits(role: grant.role, namespace: grant.namespace)
    }

    private func rule(of grant: StoredGrant, _ view: StateView) throws -> TrustRule? {
        guard let login = grant.login, login.hasPrefix(Grant.rulePrefix) else { return nil }
        return try view.get(StoredSettings.ruleRecords, String(login.dropFirst(Grant.rulePrefix.count)))?.value
    }

    private func provider(of grant: StoredGrant, _ view: StateView) throws -> OIDCProvider? {
        try grant.login == Grant.providerSource ? view.get(StoredSettings.providerRecord)?.value : nil
    }
}

extension GroupMapping {
    /// Stored work needs no more than an operator's role.
    fileprivate func covers(_ grant: StoredGrant) -> Bool {
        role >= min(grant.role, .operator) && (namespace == nil || namespace == grant.namespace)
    }
}
