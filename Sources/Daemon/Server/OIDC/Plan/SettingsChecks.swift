// SPDX-License-Identifier: Apache-2.0
package import FeatureAPI
internal import Idioms
package import Model

extension OIDCProvider {
    /// The settings as they are stored: with their defaults, and without the secret.
    package func checked() throws(Problem) -> OIDCProvider {
        try SettingsChecks.issuer(issuer, ca: ca, allowHttp: allowHttp == true)
        try Problem.at("client_id", SettingsChecks.text(clientId, "the client ID"))
        for secret in [clientSecret, deviceClientSecret] {
            guard let text: String = secret?.text, !text.isEmpty else { continue }
            try Problem.at("client_secret", SettingsChecks.text(text, "the client secret", bytesMax: 4_096))
        }
        if let deviceClientId {
            try Problem.at("device_client_id", SettingsChecks.text(deviceClientId, "the device client ID"))
        }
        guard deviceClientId != nil || deviceClientSecret == nil else {
            throw Problem(.badRequest, "the device client has a secret but no ID", hint: "add --device-client-id").at(
                "device_client_id")
        }
        if let usernameClaim {
            try Problem.at("username_claim", SettingsChecks.text(usernameClaim, "the username claim"))
        }
        if let groupsClaim { try Problem.at("groups_claim", SettingsChecks.text(groupsClaim, "the groups claim")) }
        var wanted: [String] = scopes ?? []
        // Without these scopes a token has no name for the audit log.
        if !wanted.contains("openid") { wanted = ["profile", "email"].filter { !wanted.contains($0) } + wanted }
        guard wanted.count <= 32, !wanted.contains(where: { $0.contains(" ") }) else {
            throw Problem(.badRequest, "expected at most 32 scopes, each without spaces").at("scopes")
        }
        for scope in wanted { try Problem.at("scopes", SettingsChecks.text(scope, "a scope")) }
        guard (1...200).contains(mappings.count) else {
            throw Problem(
                .badRequest, "the provider needs 1 to 200 group mappings",
                hint: "only members of a mapped group can log in, for example: --group platform=admin"
            ).at("mappings")
        }
        for mapping in mappings {
            try Problem.at("mappings", SettingsChecks.text(mapping.group, "a group"))
            try Problem.at("mappings", SettingsChecks.grant(mapping.role, mapping.namespace))
        }
        var result: OIDCProvider = self
        (result.clientSecret, result.hasSecret) = (nil, nil)
        (result.deviceClientSecret, result.hasDeviceSecret) = (nil, nil)
        result.scopes = ["openid"] + wanted.filter { $0 != "openid" }
        result.groupsClaim = groupsClaim ?? "groups"
        result.ttl = try Problem.at("ttl", SettingsChecks.lifetime(ttl ?? "8h", hoursMax: 24))
        return result
    }
}

extension TrustRule {
    /// Every token of an issuer has these claims, so a condition on them selects no job.
    private static let generalClaims: Set<String> = ["iss", "aud", "exp", "iat", "nbf", "jti"]
    /// All subjects of GitHub Actions and of GitLab CI start with these.
    private static let generalPatterns: Set<String> = ["", "repo", "project_path"]
    /// Anyone can run a job there, and choose the names of its repository, branch and environment.
    private static let publicIssuers: Set<String> = [
        "https://token.actions.githubusercontent.com", "https://gitlab.com",
    ]
    /// The claims of the public issuers that start with the job's owner. Their subjects start with `CLAIM:`.
    private static let ownerClaims: Set<String> = [
        "repo", "repository", "repository_id", "repository_owner", "repository_owner_id", "workflow_ref", "enterprise",
        "enterprise_id", "project_path", "project_id", "namespace_path", "namespace_id",
    ]

    /// Jobs of any owner can have the same value in these claims of GitHub Actions and GitLab CI.
    private static let sharedClaims: Set<String> = [
        "ref", "ref_type", "ref_path", "ref_protected", "head_ref", "base_ref", "sha", "environment",
        "environment_protected", "environment_action", "deployment_tier", "event_name", "pipeline_source", "workflow",
        "run_number", "run_attempt", "runner_environment", "repository_visibility", "project_visibility",
        "user_access_level",
    ]

    /// Whether the condition is known to match jobs of any owner. The claims of other CI systems are not known.
    private static func matchesAnyOwner(claim: String, pattern: String) -> Bool {
        let first: String = claim == "sub" && pattern.contains(":") ? String(pattern.prefix { $0 != ":" }) : claim
        let isKnown: Bool = first == "*" || ownerClaims.contains(first) || sharedClaims.contains(first)
        return isKnown && !namesOwner(claim: claim, pattern: pattern)
    }

    /// Whether the pattern has the owner's whole name: `acme*` also matches `acme-other`. In GitHub's subjects,
    /// `@` and the owner's ID can follow the name.
    private static func namesOwner(claim: String, pattern: String) -> Bool {
        if claim == "sub", let colon: String.Index = pattern.firstIndex(of: ":") {
            let first = String(pattern[..<colon])
            return first != "sub" && namesOwner(claim: first, pattern: String(pattern[colon...].dropFirst()))
        }
        return ownerClaims.contains(claim) && !pattern.prefix { !"/:@".contains($0) }.contains("*")
    }

    /// The rule as it is stored, with its defaults.
    package func checked(name: String) throws(Problem) -> TrustRule {
        try Problem.at("name", Validation.name(name, kind: "trust rule"))
        try SettingsChecks.issuer(issuer, ca: ca, allowHttp: allowHttp == true)
        try Problem.at("audience", SettingsChecks.text(audience, "the audience"))
        guard conditions.count <= 32 else {
            throw Problem(.badRequest, "a trust rule can have at most 32 conditions").at("claims")
        }
        var selective: [(claim: String, pattern: String)] = []
        for (claim, pattern) in conditions {
            try Problem.at("claims", SettingsChecks.text(claim, "the name of a claim"))
            try Problem.at("claims", SettingsChecks.text(pattern, "the pattern for claim \(Validation.shown(claim))"))
            let literal: String = pattern.filter { !"*:/".contains($0) }
            let isGeneral: Bool = pattern.contains("*") && Self.generalPatterns.contains(literal)
            if !isGeneral, !Self.generalClaims.contains(claim) { selective.append((claim, pattern)) }
        }
        guard !selective.isEmpty else {
            throw Problem(
                .badRequest,
                "trust rule `\(name)` has no condition that selects a job, so it would trust every user "
                    + "of the issuer",
                hint: "add --subject or --claim, for example: --claim repository=acme/shop"
            ).at("subject")
        }
        let isPublic: Bool = Self.publicIssuers.contains(SettingsChecks.withoutSlash(issuer))
        let hasOwner: Bool = selective.contains { claim, pattern in
            isPublic
                ? Self.namesOwner(claim: claim, pattern: pattern)
                : !Self.matchesAnyOwner(claim: claim, pattern: pattern)
        }
        guard hasOwner else {
            throw Problem(
                .badRequest,
                "trust rule `\(name)` does not name an organization, so any user of \(issuer) could match it",
                hint: "write its full name before any `*`, for example: --claim 'repository=acme/*' for GitHub "
                    + "Actions, or --claim project_path=acme/shop for GitLab CI"
            ).at("subject")
        }
        var result: TrustRule = self
        result.name = name
        result.role = role ?? .viewer
        try Problem.at("namespace", SettingsChecks.grant(role ?? .viewer, namespace))
        let removed: [APIRight] = APIRight.allCases.filter { without?.contains($0) == true }
        guard removed.isEmpty || role != .admin else {
            throw Problem(.badRequest, "cannot remove permissions from the admin role", hint: "use --role operator").at(
                "without")
        }
        result.without = removed.nilIfEmpty
        result.ttl = try Problem.at("ttl", SettingsChecks.lifetime(ttl ?? "15m", hoursMax: 12))
        return result
    }
}

package enum SettingsChecks {
    /// The host and port of an http or https URL. Nil for any other text, and for a URL with a user or a fragment.
    package static func authority(of url: String) -> String? {
        guard url.hasPrefix("https://") || url.hasPrefix("http://"), url.utf8.count <= 2_048,
            url.utf8.allSatisfy({ $0 > 32 && $0 < 127 }), !url.contains("#"), !url.contains("\\")
        else { return nil }
        let authority: Substring = url.drop { $0 != "/" }.dropFirst(2).prefix { $0 != "/" && $0 != "?" }
        return authority.isEmpty || authority.contains("@") ? nil : String(authority)
    }

    /// Whether the cluster may fetch keys from this URL and send credentials to it.
    package static func isSecure(_ url: String, allowHttp: Bool) -> Bool {
        guard let authority: String = authority(of: url) else { return false }
        if allowHttp || url.hasPrefix("https://") || authority.hasPrefix("[::1]") { return true }
        let host: Substring = authority.prefix { $0 != ":" }
        let octets: [UInt8?] = host.parts(between: ".").map { UInt8($0) }
        return host == "localhost" || (octets.count == 4 && octets[0] == 127 && !octets.contains(nil))
    }

    package static func withoutSlash(_ url: String) -> String { url.hasSuffix("/") ? String(url.dropLast()) : url }

    static func issuer(_ url: String, ca: String?, allowHttp: Bool) throws(Problem) {
        guard authority(of: url) != nil, !url.contains("?") else {
            throw Problem(
                .badRequest, "the issuer must be a URL without a user, a query or a fragment",
                hint: "use the provider's issuer, such as https://login.example.com/realms/acme"
            ).at("issuer")
        }
        guard isSecure(url, allowHttp: allowHttp) else {
            throw Problem(
                .badRequest, "the issuer must use https, because anyone on the network could forge its keys",
                hint: "use an https:// URL; on a trusted network, add --allow-http"
            ).at("issuer")
        }
        guard let ca else { return }
        guard ca.utf8.count <= 65_536, !ca.ranges(of: "-----BEGIN CERTIFICATE-----").isEmpty,
            ca.ranges(of: "PRIVATE KEY-----").isEmpty
        else {
            throw Problem(
                .badRequest, "the CA must be at most 64 KiB of certificates in PEM format, without a private key",
                hint: "check the file given with --ca-file"
            ).at("ca")
        }
    }

    static func text(_ text: String, _ what: String, bytesMax: Int = 512) throws(Problem) {
        guard (1...bytesMax).contains(text.utf8.count), !text.unicodeScalars.contains(where: Validation.isControl)
        else { throw Problem(.badRequest, "\(what) must be one line of 1 to \(bytesMax) bytes") }
    }

    static func grant(_ role: APIRole, _ namespace: String?) throws(Problem) {
        guard let namespace else { return }
        try Validation.name(namespace, kind: "namespace")
        guard role != .admin else {
            throw Problem(
                .badRequest, "the admin role cannot be limited to a namespace",
                hint: "use the operator role for namespace `\(namespace)`")
        }
    }

    static func lifetime(_ text: String, hoursMax: Int64) throws(Problem) -> String {
        guard let value: Int64 = try? DurationText.milliseconds(text), value >= 1_000, value <= hoursMax * 3_600_000
        else {
            throw Problem(
                .badRequest, "invalid ttl \(Validation.shown(text))", hint: "use a duration from 1s to \(hoursMax)h")
        }
        return DurationText.text(milliseconds: value)
    }
}
