// SPDX-License-Identifier: Apache-2.0
import BaseText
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
            #expect(Grant.matches(text, pattern: pattern) == expected, "\(text) \(pattern)")
        }
    }

    @Test func `a rule for a CI service must name an organization`() {
        let cases: [(String, String, Bool)] = [
            ("sub", "repo:acme/shop:ref:refs/heads/main", true), ("sub", "repo:acme/*", true),
            ("sub", "project_path:acme/shop:*", true), ("sub", "repository_owner_id:7:*", true),
            ("repository_owner", "acme", true), ("project_path", "acme/*", true), ("project_id", "7", true),
            ("sub", "repo:*:ref:refs/heads/main", false), ("sub", "repo:*/shop:*", false), ("sub", "repo:acme*", false),
            ("sub", "*:acme/shop:*", false), ("sub", "environment:prod", false), ("ref", "main", false),
            ("repository", "*/shop", false), ("namespace_path", "acme*", false),
        ]
        for issuer in ["https://token.actions.githubusercontent.com", "https://gitlab.com/", "https://ci.test"] {
            for (claim, pattern, namesOwner) in cases {
                var rule = TrustRule(issuer: issuer, audience: "a")
                rule.claims = [claim: pattern]
                let isAccepted: Bool = (try? rule.checked(name: "ci")) != nil
                #expect(isAccepted == namesOwner, "\(issuer) \(claim)=\(pattern)")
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
            #expect(found == expected, "\(groups.jsonText)")
        }
    }

    @Test func `plain HTTP is accepted only for loopback`() {
        let cases: [(String, Bool)] = [
            ("https://login.test/a", true), ("http://127.0.0.1:80/a", true), ("http://localhost", true),
            ("http://[::1]:80", true), ("http://127.0.0.1.login.test", false), ("http://localhost:x@login.test", false),
            ("http://login.test", false), ("file:///etc/hosts", false), ("https://", false), ("https://a b", false),
        ]
        for (url, expected) in cases { #expect(SettingsChecks.isSecure(url, allowHttp: false) == expected, "\(url)") }
    }

    @Test func `one address cannot use up the login requests of another`() {
        var rate = LoginRate()
        let admitted: Int = (0..<500).count { _ in rate.admits("a", now: 0) }
        let others: [Bool] = [rate.admits("b", now: 0), rate.admits("a", now: LoginRate.windowMilliseconds)]
        #expect(admitted == LoginRate.requestsMaxPerWindow && others == [true, true])
    }
}
