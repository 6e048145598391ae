// SPDX-License-Identifier: Apache-2.0
import BaseText
import Expectations
import FeatureAPI
import Model
import OIDCPlan
import Testing

@Suite struct SingleSignOnTests {
    @Test func `a pattern matches the whole text`() {
        let cases: [(String, String, Bool)] = [
            ("main", "main", true), ("main2", "main", false), ("", "*", true), ("a/b", "a/*", true),
            ("ab/c", "a/*", false), ("aba", "ab*ba", false), ("abba", "ab*ba", true), ("a-b-b-c", "a*b*c", true),
            ("a-c", "a*b*c", false), ("x:main:y", "*:main", false), ("abc", "a**c", true), ("abc", "a.c", false),
        ]
        for (text, pattern, expected) in cases {
            expectEqual(Grant.matches(text, pattern: pattern), expected, "\(text) \(pattern)")
        }
    }

    @Test func `a rule for a CI service must name an organization`() {
        let cases: [(String, String, Bool)] = [
            ("sub", "repo:acme/shop:ref:refs/heads/main", true), ("sub", "repo:acme/*", true),
            ("sub", "project_path:acme/shop:*", true), ("sub", "repository_owner_id:7:*", true),
            ("repository_owner", "acme", true), ("project_path", "acme/*", true), ("project_id", "7", true),
            ("sub", "repo:*:ref:refs/heads/main", false), ("sub", "repo:*/shop:*", false), ("sub", "repo:acme*", false),
            ("sub", "*:acme/shop:*", false), ("sub", "environment:prod", false), ("ref", "main", false),
            ("sub", "repo:acme@*/shop@*:*", true), ("sub", "repo:acme@7/*", true), ("sub", "repo:acme*@7/*", false),
            ("sub", "repo:*@7/*", false),
            ("repository", "*/shop", false), ("namespace_path", "acme*", false),
        ]
        for issuer in ["https://token.actions.githubusercontent.com", "https://gitlab.com/", "https://ci.test"] {
            for (claim, pattern, namesOwner) in cases {
                var rule = TrustRule(issuer: issuer, audience: "a")
                rule.claims = [claim: pattern]
                let isAccepted: Bool = (try? rule.checked(name: "ci")) != nil
                expectEqual(isAccepted, namesOwner, "\(issuer) \(claim)=\(pattern)")
            }
        }
    }

    @Test func `a person gets the highest role that covers the wanted namespace`() {
        let mappings: [GroupMapping] = [
            GroupMapping(group: "staff", role: .viewer), GroupMapping(group: "a", role: .operator, namespace: "a"),
            GroupMapping(group: "b", role: .operator, namespace: "b"), GroupMapping(group: "ops", role: .operator),
        ]
        let provider = OIDCProvider(issuer: "https://login.test", clientId: "c", mappings: mappings)
        let cases: [(JSONValue, String?, String?)] = [
            ("staff", nil, "viewer all"), (["staff", "a"], nil, "operator a"), (["staff", "a"], "b", "viewer all"),
            (["b", "a"], nil, "operator a"), (["b", "a"], "b", "operator b"), (["a", "ops"], nil, "operator all"),
            (["a"], "b", nil), (["Staff"], nil, nil), ([["staff"]], nil, nil), (.null, nil, nil),
        ]
        for (groups, namespace, expected) in cases {
            let grant: Grant? = try? Grant(
                Claims(["sub": "s", "groups": groups]), from: provider, namespace: namespace)
            let found: String? = grant.map { "\($0.role.rawValue) \($0.namespace ?? "all")" }
            expectEqual(found, expected, "\(groups.jsonText)")
        }
    }

    @Test func `further scopes keep those that name a person, unless the list has openid`() throws {
        var provider = OIDCProvider(
            issuer: "https://login.test", clientId: "c", mappings: [GroupMapping(group: "staff", role: .viewer)])
        provider.scopes = ["groups"]
        try expectEqual(provider.checked().scopes, ["openid", "profile", "email", "groups"])
        provider.scopes = ["groups", "openid"]
        try expectEqual(provider.checked().checked().scopes, ["openid", "groups"])
    }

    @Test func `a user whose groups are a link or object IDs is told to use app roles`() {
        let provider = OIDCProvider(
            issuer: "https://login.test", clientId: "c", mappings: [GroupMapping(group: "staff", role: .viewer)])
        let cases: [(JSONValue, Bool)] = [
            (["sub": "s", "_claim_names": ["groups": "src1"]], true), (["sub": "s", "hasgroups": true], true),
            (["sub": "s", "groups": ["0f2a6c1e-1111-2222-3333-444455556666"]], true), (["sub": "s"], false),
            (["sub": "s", "groups": ["guests"]], false),
        ]
        for (claims, suggestsRoles) in cases {
            let problem: Problem? = #expect(throws: Problem.self) {
                try Grant(Claims(claims), from: provider, namespace: nil)
            }
            expectEqual(problem?.hint?.hasSuffix("--groups-claim roles"), suggestsRoles, "\(claims.jsonText)")
        }
    }

    @Test func `plain HTTP is accepted only for loopback`() {
        let cases: [(String, Bool)] = [
            ("https://login.test/a", true), ("http://127.0.0.1:80/a", true), ("http://localhost", true),
            ("http://[::1]:80", true), ("http://127.0.0.1.login.test", false), ("http://localhost:x@login.test", false),
            ("http://login.test", false), ("file:///etc/hosts", false), ("https://", false), ("https://a b", false),
        ]
        for (url, expected) in cases { expectEqual(SettingsChecks.isSecure(url, allowHttp: false), expected, "\(url)") }
    }

    @Test func `one address cannot use up the login requests of another`() {
        var rate = LoginRate()
        let admitted: Int = (0..<500).count { _ in rate.admits("a", now: 0) }
        let others: [Bool] = [rate.admits("b", now: 0), rate.admits("a", now: LoginRate.windowMilliseconds)]
        expectEqual(admitted, LoginRate.requestsMaxPerWindow)
        expectEqual(others, [true, true])
    }
}
