// SPDX-License-Identifier: Apache-2.0
import Expectations
import FoundationEssentials
import TestSupport
import Testing

@testable import HTTPClient

@Suite struct HTTPProxyTests {
    private func proxy(_ variables: [String: String], _ url: String) -> String? {
        HTTPProxies { variables[$0] }.proxy(for: url)
    }

    @Test func `each scheme has its proxy, in either case`() {
        let both = ["HTTP_PROXY": "http://a:1", "https_proxy": "http://b:2", "HTTPS_PROXY": "http://c:3"]
        expectEqual(proxy(both, "http://registry.example/v2/"), "http://a:1")
        expectEqual(proxy(both, "https://registry.example/v2/"), "http://b:2")
        expectEqual(proxy(["ALL_PROXY": "http://d:4"], "https://registry.example"), "http://d:4")
        expectEqual(proxy(["https_proxy": ""], "https://registry.example"), nil)
        expectEqual(HTTPProxies.none.proxy(for: "https://registry.example"), nil)
    }

    @Test(
        arguments: [
            ("registry.corp.example", true), ("corp.example", true), ("corp.example:443", true),
            ("corp.example:444", false),
            ("notcorp.example", false), ("10.1.2.3", true), ("10.1.2.3:5000", true), ("11.1.2.3", false),
            ("host", true), ("host:5000", true), ("lan:5000", true), ("lan", false), ("localhost", true),
            ("127.0.0.1:5000", true), ("[::1]:5000", true), ("hub.example", false),
        ] as [(String, Bool)])
    func `some hosts are reached without`(_ host: String, _ isException: Bool) {
        let variables = [
            "HTTPS_PROXY": "http://proxy:1", "NO_PROXY": ".corp.example:443, 10.0.0.0/8,HOST lan:5000",
        ]
        expectEqual((proxy(variables, "https://\(host)/v2/") == nil), isException)
    }

    @Test(
        arguments: [
            ("10.211.0.7:5000", true), ("10.212.0.7:5000", false), ("registry.default.hive.internal:5000", true),
            ("registry.default.hive.internal.", true), ("beehive.internal", false), ("192.0.2.7:5000", true),
            ("192.0.2.70", false), ("[fd12:3456:789a::ad3:7]:5000", true), ("[fd12:3456:789b::ad3:7]", false),
        ] as [(String, Bool)])
    func `what belongs to the cluster is reached without`(_ host: String, _ isOwn: Bool) {
        let proxies = HTTPProxies { $0 == "HTTP_PROXY" ? "http://proxy:1" : nil }
        let own: [String] = ["hive.internal", "10.211.0.0/16", "fd12:3456:789a::/96", "192.0.2.7"]
        let found: String? = proxies.proxy(for: "http://\(host)/v2/", standing: own)
        expectEqual((found == nil), isOwn)
    }

    @Test func `where a redirect leads decides anew about the proxy`() async throws {
        let inside = try HTTPTestServer { request, connection in
            if request.path == "/out" {
                connection.answer(307, ["Location": "http://store.invalid/blob"], [])
            } else {
                connection.answer(200, [:], Array("inside \(request.headers["authorization"] ?? "-")".utf8))
            }
        }
        defer { inside.stop() }
        let target: String = inside.url + "/blob"
        let proxy = try HTTPTestServer { request, connection in
            if request.path == "http://registry.invalid/in" {
                connection.answer(307, ["Location": target], [])
            } else {
                connection.answer(200, [:], Array("proxy \(request.headers["authorization"] ?? "-")".utf8))
            }
        }
        defer { proxy.stop() }
        let client = HTTPClient(proxies: HTTPProxies { $0 == "HTTP_PROXY" ? proxy.url : nil })
        let cases: [(String, String)] = [("http://registry.invalid/in", "inside -"), (inside.url + "/out", "proxy -")]
        for (url, expected) in cases {
            let answer = try await client.send(HTTPRequest(url: url, headers: ["Authorization": "Bearer secret"]))
            expectEqual(String(decoding: answer.body, as: UTF8.self), expected)
        }
    }

    @Test func `what lies outside is asked through the proxy`() async throws {
        let server = try HTTPTestServer { request, connection in
            connection.answer(200, [:], Array("\(request.path)".utf8))
        }
        let proxies = HTTPProxies { $0 == "HTTP_PROXY" ? server.url : nil }
        let url = "http://registry.invalid/v2/"
        let answer = try await HTTPClient(proxies: proxies).send(HTTPRequest(url: url))
        expectEqual(String(decoding: answer.body, as: UTF8.self), url)
    }
}

@Suite(.enabled(if: TestAuthority.isAvailable, "needs openssl")) struct HTTPAuthorityTests {
    @Test(arguments: [false, true])
    func `only the authority that is named is believed, also by an old libcurl`(isOld: Bool) async throws {
        try await withTemporaryDirectory("tls") { directory in
            let authority = try await TestAuthority(in: directory.path)
            let stranger = try await TestAuthority(in: directory.path, name: "other")
            let issued = try await authority.issue("node")
            let log = directory.file("server.log")
            let server = try ChildProcess(
                [
                    "openssl", "s_server", "-accept", "127.0.0.1:0", "-www", "-cert", issued.certificate, "-key",
                    issued.key,
                ], log: log)
            do {
                let port = try await eventually("the server listens") {
                    try directory.read("server.log").split(whereSeparator: \.isNewline)
                        .first { $0.hasPrefix("ACCEPT 127.0.0.1:") }.flatMap { Int($0.drop { $0 != ":" }.dropFirst()) }
                }
                let client = HTTPClient(TransferSettings(userAgent: "test", keepsAuthoritiesInFile: isOld))
                func ask(_ path: String) async throws -> Int {
                    let pem = try String(contentsOfFile: path, encoding: .utf8)
                    return try await client.send(
                        HTTPRequest(url: "https://127.0.0.1:\(port)/", trust: .authority(pem))
                    ).status
                }
                for _ in 0..<2 {
                    try await expectEqual(ask(authority.certificate), 200)
                    let error = await #expect(throws: HTTPError.self) { try await ask(stranger.certificate) }
                    expectEqual(error?.code, .tls)
                }
            } catch {
                try await server.kill9()
                throw error
            }
            try await server.kill9()
        }
    }
}
