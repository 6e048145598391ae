// SPDX-License-Identifier: Apache-2.0
import APIModel
import Expectations
import Foundation
import Model
import Testing

@Suite struct WebAddressTests {
    @Test(arguments: [
        ("shop.example.com", "shop.example.com"), ("https://Shop.Example.com/", "shop.example.com"),
        ("shop.example.com./api/", "shop.example.com/api"), ("a.b/x//y", "a.b/x/y"), ("*.example.com", "*.example.com"),
        ("localhost", "localhost"), ("xn--bcher-kva.example", "xn--bcher-kva.example"),
    ])
    func `an address is taken as people copy it`(text: String, meant: String) throws {
        try expectEqual(WebAddress(text).description, meant)
    }

    @Test(arguments: [
        "", "/api", "shop.example.com:8080", "bücher.example", "a..b", "-a.example", "a.*.example", "a b.example",
        "a.example/../b", "a.example/x y", "a.example/x\"y", "a.example/x?y=1", "*", "a.example\nbackend",
        String(repeating: "a", count: 64) + ".example", "authority", "Account/x",
    ])
    func `what no browser asks for is refused`(text: String) {
        #expect(throws: Problem.self) { try WebAddress(text) }
    }

    @Test(arguments: [
        ("Bücher.test", "xn--bcher-kva.test"), ("пример.рф", "xn--e1afmkfd.xn--p1ai"), ("bu\u{308}cher.test", "xn--…"),
    ])
    func `the error for an international domain has its Punycode form`(text: String, form: String) {
        let problem: Problem? = #expect(throws: Problem.self) { try WebAddress(text) }
        expectEqual(problem?.detail.hasSuffix("`\(form)`"), true)
    }

    @Test(
        arguments: [
            ("a.example#X-Canary=always", "a.example#x-canary=always"),
            ("https://a.example/b/#x-team&accept=text/html", "a.example/b#accept=text%2Fhtml&x-team"),
            ("a.example#user-agent=*iPhone*", "a.example#user-agent=*iPhone*"), ("a.example#x=*", "a.example#x"),
            ("a.example#x=%2A*", "a.example#x=%2A*"), ("a.example/b#x=a%20b", "a.example/b#x=a%20b"),
        ] as [(String, String)])
    func `headers are a part of a route's name, and come back from it`(text: String, meant: String) throws {
        let address = try WebAddress(text)
        expectEqual(address.description, meant)
        expectEqual(WebAddress(domain: address.domain, path: address.storedPath), address)
        expectEqual(WebAddress(described: meant), address)
        try expectEqual(JSON.decodeExact(WebAddress.self, from: try JSON.encodeExact(address)), address)
        #expect(address.matching(nil).description == meant.prefix { $0 != "#" })
    }

    @Test(arguments: [
        "", "x y=1", "x=1&X=2", "x=%0a", "x=%g", "a&b&c&d&e&f", "x=\(String(repeating: "a", count: 201))",
    ])
    func `headers that no request could be known by are refused`(text: String) {
        #expect(throws: Problem.self) { try WebAddress("a.example#\(text)") }
    }

    @Test func `what people write of headers is text, with a sign for anything at its ends`() throws {
        let match = try HeaderMatch([("X-Canary", " always "), ("Accept", "text/*"), ("X-Any", ""), ("Q", "a*b&c=1")])
        expectEqual(match.description, "accept=text%2F*&q=a%2Ab%26c%3D1&x-any&x-canary=always")
        expectEqual(match.fields.map(\.value), [.beginning("text/"), .exactly("a*b&c=1"), .any, .exactly("always")])
        let (one, two) = (try HeaderMatch("x=1"), try HeaderMatch("x=1&y"))
        #expect(two.isTried(before: one) && !one.isTried(before: two), "who says more comes first")
        let (ending, present) = (try HeaderMatch("a=*1"), try HeaderMatch("a"))
        #expect(one.isTried(before: ending) && one.isTried(before: present))
    }

    @Test func `services that share a route are others, and one of them gets something`() throws {
        var spec = WebRouteSpec(app: "web")
        (spec.weight, spec.shares) = (80, [WebShare(app: "next", weight: 20)])
        try spec.validate()
        for (weight, shares) in [
            (nil, spec.shares), (80, nil), (80, []), (0, [WebShare(app: "next", weight: 0)]),
            (80, [WebShare(app: "web", weight: 20)]), (80, [WebShare(app: "next", weight: -1)]),
            (80, [WebShare(app: "Next", weight: 1)]),
        ] as [(Int?, [WebShare]?)] {
            (spec.weight, spec.shares) = (weight, shares)
            #expect(throws: Problem.self, "\(String(describing: weight)) \(shares ?? [])") { try spec.validate() }
        }
    }

    @Test func `a route with a login or a header that cannot work is rejected`() {
        var specs = Array(repeating: WebRouteSpec(app: "web"), count: 3)
        specs[0].forwardAuth = "http://login/check\r\nX: y"
        specs[1].responseHeaders = ["Content-Length": "1"]
        specs[2].forwardAuthHeaders = ["Remote-User"]
        for (spec, field) in zip(specs, ["forward_auth", "response_headers", "forward_auth_headers"]) {
            let problem = #expect(throws: Problem.self) { try spec.validate() }
            #expect(problem?.detail.contains(field) == true)
        }
    }

    @Test func `what an app had of a route is the others' when it goes`() {
        var spec = WebRouteSpec(app: "web", service: "api", port: 80)
        (spec.weight, spec.shares, spec.sticky) = (
            80, [WebShare(app: "a", weight: 5), WebShare(app: "b", weight: 15)], true
        )
        expectEqual(spec.without("c"), spec)
        let heir = spec.without("web")
        expectEqual(heir?.goals, [WebShare(app: "b", weight: 15), WebShare(app: "a", weight: 5)])
        expectEqual(heir?.sticky, true)
        let alone = heir?.without("a")
        expectEqual(alone?.app, "b")
        expectEqual(alone?.shares, nil)
        expectEqual(alone?.weight, nil)
        expectEqual(alone?.service, nil)
        expectEqual(alone?.without("b"), nil)
        spec.shares = [WebShare(app: "a", weight: 0), WebShare(app: "b", weight: 0)]
        expectEqual(spec.without("web")?.goals.map(\.weight), [1, 0], "somebody has to answer")
    }

    @Test func `a route in JSON is one object, and comes back`() throws {
        var spec = WebRouteSpec(app: "shop", port: 8080)
        spec.headers = ["X-Team": "a%b"]
        spec.allow = [try #require(IPSubnet("10.0.0.0/8")), try #require(IPSubnet("2001:db8::/32"))]
        let view = WebRouteView(
            address: try WebAddress("a.example/b#x-team"), namespace: "default", spec: spec, url: "http://a.example/b",
            state: .waiting, reason: nil, certificateSource: "local", certificateEndsAt: nil,
            createdAt: Timestamp(milliseconds: 1000), version: 7)
        let data = try JSON.encode(view)
        let object = try #require(try JSONSerialization.jsonObject(with: data) as? [String: Any])
        expectEqual(object["app"] as? String, "shop")
        expectEqual(object["domain"] as? String, "a.example")
        expectEqual(object["path"] as? String, "/b")
        expectEqual(object["port"] as? Int, 8080)
        expectEqual(object["match"] as? String, "x-team")
        try expectEqual(JSON.decode(WebRouteView.self, from: data), view)
    }

    @Test func `ranges that were stored as those of IPv4 are read, and those of IPv6 beside them`() throws {
        let stored = Data(#"{"app":"shop","allow":["10.0.0.0/8","192.168.1.1/32","2001:db8::/32"]}"#.utf8)
        let spec = try JSON.decodeExact(WebRouteSpec.self, from: stored)
        expectEqual(spec.allow?.map(\.description), ["10.0.0.0/8", "192.168.1.1/32", "2001:db8::/32"])
    }

    @Test func `every fault of a route is named at once`() {
        var spec = WebRouteSpec(app: "Shop", port: 0)
        spec.headers = ["X Y": "a", "Z": "a\nb"]
        spec.redirect = "javascript:alert(1)"
        spec.timeoutMilliseconds = 1
        let problem = #expect(throws: Problem.self) { try spec.validate() }
        for field in ["app", "port", "headers", "redirect", "timeout_milliseconds"] {
            expectEqual(problem?.detail.contains(field), true, "\(field)")
        }
    }
}
