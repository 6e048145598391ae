// SPDX-License-Identifier: Apache-2.0
internal import BaseText
package import FeatureAPI
internal import Idioms
package import Model

/// The access that a verified OIDC token is given.
package struct Grant: Hashable, Sendable {
    /// The name of the record of the identity provider.
    package static let providerSource: String = "provider"
    /// Starts the name of the record of a trust rule.
    package static let rulePrefix: String = "trust:"
    /// The kind of a rejection's subject, whose name is the verified actor.
    package static let actorKind: String = "identity"
    /// The claims that name a person by default, best first. Without them, `sub` does.
    package static let nameClaims: [String] = ["preferred_username", "email", "name"]

    package var source: String
    /// The actor in the audit log. Its prefix keeps a user from posing as `root` or as an API token.
    package var name: String
    package var role: APIRole
    package var namespace: String?
    package var without: [APIRight]?
    package var ttl: String
}

extension Grant {
    /// The grant of a person, from the groups in the claims.
    /// - Parameter namespace: the namespace that the person wants to work in.
    package init(_ claims: Claims, from provider: OIDCProvider, namespace: String?) throws(Problem) {
        let nameClaims: [String] = provider.usernameClaim.map { [$0] } ?? Self.nameClaims + ["sub"]
        guard let person: String = nameClaims.flatMap(claims.trustedValues).first(where: { !$0.isEmpty }) else {
            throw Claims.rejection(
                "has no verified claim \(Claims.shown(nameClaims[0])) for the user's name",
                hint: "ask an admin to check --username-claim and --scope of `hivemind auth oidc set`")
        }
        let claim: String = provider.groupsClaim ?? "groups"
        let groups: [String] = claims.trustedValues(claim)
        let matching: [Grant] = provider.mappings.filter { Self.contains(groups, $0.group) }.map { mapping in
            Grant(
                source: Self.providerSource, name: "oidc:" + Claims.line(person), role: mapping.role,
                namespace: mapping.namespace, without: nil, ttl: provider.ttl ?? "")
        }
        guard !matching.isEmpty else {
            let cause: (found: String, hint: String) = Self.explain(groups, claim: claim, in: claims)
            throw Problem(
                .forbidden,
                "user \(Claims.shown(person)) is in no group that has a role in this cluster: \(cause.found)",
                hint: cause.hint
            ).about(Problem.Subject(kind: Self.actorKind, name: "oidc:" + Claims.line(person)))
        }
        self = try Self.best(of: matching, in: namespace)
    }

    /// The grant of a CI job. Errors repeat only the token's own claims, because any user of the issuer can cause them.
    package init(_ claims: Claims, rules: [TrustRule], namespace: String?) throws(Problem) {
        var hint: String = "ask an admin to compare the token with `hivemind auth oidc trust ls`"
        let addressed: [TrustRule] = rules.filter {
            $0.issuer == claims.issuer && Self.contains(claims.values("aud"), $0.audience)
        }
        guard !addressed.isEmpty else { throw claims.wrongAudience(hint: hint) }
        let matching: [Grant] = addressed.filter { rule in
            rule.conditions.allSatisfy { condition in
                claims.trustedValues(condition.claim).contains { Self.matches($0, pattern: condition.pattern) }
            }
        }.map { rule in
            Grant(
                source: Self.rulePrefix + (rule.name ?? ""), name: "ci:" + Claims.line(claims.subject),
                role: rule.role ?? .viewer, namespace: rule.namespace, without: rule.without, ttl: rule.ttl ?? "")
        }
        guard !matching.isEmpty else {
            if claims.subject.hasPrefix("repo:"), claims.subject.prefix(while: { $0 != "/" }).contains("@") {
                hint += "; this subject has IDs after the names, so a rule needs them too, or --claim repository=NAME"
            }
            throw Problem(
                .forbidden, "no trust rule matches the claims of subject \(Claims.shown(claims.subject))", hint: hint
            ).about(Problem.Subject(kind: Self.actorKind, name: "ci:" + Claims.line(claims.subject)))
        }
        self = try Self.best(of: matching, in: namespace)
    }

    /// Why none of a person's groups is mapped.
    private static func explain(_ groups: [String], claim: String, in claims: Claims) -> (found: String, hint: String) {
        let roles: String = "to use app roles with --groups-claim roles"
        let usual: String = "ask an admin to add you to a group, or to map your group with `hivemind auth oidc set`"
        guard groups.isEmpty else {
            let areIDs: Bool = groups.allSatisfy { $0.split(separator: "-").map(\.count) == [8, 4, 4, 4, 12] }
            return (
                "the provider sent \(Claims.shown(groups.joined(separator: ", ")))",
                areIDs ? "these are object IDs, not names; ask an admin to map a group's ID, or \(roles)" : usual
            )
        }
        // Microsoft Entra ID does this for a user in more than 200 groups.
        guard claims.json["_claim_names"]?[claim] != nil || claims.values("hasgroups") == ["true"] else {
            return ("the provider sent no claim \(Claims.shown(claim))", usual)
        }
        return (
            "the user has too many groups for a token, so the provider sent only a link to them",
            "ask an admin to send only the groups that are assigned to the application, or \(roles)"
        )
    }

    /// A token has one role and one namespace: the highest role, then all namespaces before one, then the first grant.
    private static func best(of grants: [Grant], in namespace: String?) throws(Problem) -> Grant {
        var best: Grant?
        for grant in grants where namespace == nil || grant.namespace == nil || grant.namespace == namespace {
            let isWider: Bool = grant.role == best?.role && grant.namespace == nil && best?.namespace != nil
            if isWider || (best.map { $0.role < grant.role } ?? true) { best = grant }
        }
        guard let best else {
            let allowed: [String] = Set(grants.compactMap(\.namespace)).sorted()
            throw Problem(
                .forbidden, "`\(grants[0].name)` has no role in namespace \(Claims.shown(namespace ?? ""))",
                hint: "use one of these namespaces: \(allowed.joined(separator: ", "))"
            ).about(Problem.Subject(kind: actorKind, name: grants[0].name))
        }
        return best
    }

    /// Compares bytes. `==` would take different spellings of an accented letter for the same group.
    private static func contains(_ values: [String], _ wanted: String) -> Bool {
        values.contains { $0.utf8.elementsEqual(wanted.utf8) }
    }

    /// Whether the whole text matches. `*` matches any text, also an empty one.
    package static func matches(_ text: String, pattern: String) -> Bool {
        let parts: [ArraySlice<UInt8>] = Array(pattern.utf8).parts(between: 42)
        var rest: ArraySlice<UInt8> = Array(text.utf8)[...]
        guard parts.count > 1, let last: ArraySlice<UInt8> = parts.last else { return rest == parts[0] }
        guard rest.starts(with: parts[0]) else { return false }
        rest = rest.dropFirst(parts[0].count)
        for part in parts.dropFirst().dropLast() {
            while !rest.starts(with: part) {
                guard rest.popFirst() != nil else { return false }
            }
            rest = rest.dropFirst(part.count)
        }
        return rest.suffix(last.count) == last
    }
}
