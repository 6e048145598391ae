// SPDX-License-Identifier: Apache-2.0
import APIModel
import Expectations
import Foundation
import HummingbirdCore
import Model
import Testing

@testable import ClusterAdmin
@testable import DaemonSupport
@testable import HTTPAPI
@testable import Routes

/// Who gets into the web page, and what a browser may do with it.
@Suite struct PageTests {
    private static let now = Timestamp(milliseconds: 1_700_000_000_000)

    @Test func `the logins of the socket and of tokens survive a restart of the node`() throws {
        let (before, after) = (PageSessions(), PageSessions())
        #expect(before.saved(now: Self.now) == nil)
        let callers: [Caller] = [
            .root, Caller(kind: .token, name: "ci", token: "t1", role: .admin),
            Caller(kind: .certificate, name: "beta", role: .admin), Caller(kind: .socket, name: "root", role: .viewer),
        ]
        let logins = callers.map { before.begin($0, now: Self.now) }
        after.restore(
            try JSON.decode(PageSessions.Saved.self, from: JSON.encode(before.saved(now: Self.now))), now: Self.now)
        let found = logins.map { after.caller($0.cookie, proof: $0.proof, now: Self.now) }
        #expect(found.map { $0?.kind } == [.socket, .token, nil, nil] && found[1]?.token == "t1")
        expectEqual(after.cookieName, before.cookieName)
        expectEqual(after.caller(logins[0].cookie, proof: logins[0].proof, now: logins[0].until), nil)
    }

    @Test func `a link logs in once, for two minutes, and a login ends`() throws {
        let sessions = PageSessions()
        let code = sessions.invite(.root, now: Self.now).code
        let login = try #require(sessions.enter(code, now: Self.now + 119_000))
        func caller(_ login: PageSessions.Login, after milliseconds: Int64) -> Caller? {
            sessions.caller(login.cookie, proof: login.proof, now: Self.now + milliseconds)
        }
        #expect(sessions.enter(code, now: Self.now) == nil, "once")
        expectEqual(caller(login, after: 3_600_000)?.role, .admin)
        expectEqual(caller(login, after: 86_400_000), nil)
        for half in ["", "1", login.cookie] {
            expectEqual(sessions.caller(login.cookie, proof: half, now: Self.now), nil, "half of a login is none")
        }
        sessions.end(login.cookie)
        expectEqual(caller(login, after: 0), nil)
        #expect(sessions.enter(sessions.invite(.root, now: Self.now).code, now: Self.now + 120_000) == nil, "late")
        var viewer = Caller.nobody
        viewer.expiresAt = Self.now + 1_000
        let short = try #require(sessions.enter(sessions.invite(viewer, now: Self.now).code, now: Self.now))
        expectEqual(caller(short, after: 2_000), nil, "no longer than whoever asked")
        for _ in 0..<1_200 { _ = sessions.invite(.root, now: Self.now) }
    }

    /// What a browser would say next: the cookie, and what the page keeps.
    private static func said(_ answer: RawConnection.Answer, proof: String?) -> [String: String] {
        // With that of another node at the same address.
        let cookie = (answer.headers["set-cookie"] ?? "").prefix { $0 != ";" }
        var headers = ["Cookie": "hivemind_0=\(String(repeating: "0", count: 64)); \(cookie)"]
        headers["X-Hivemind-Page"] = proof
        return headers
    }

    private static let quiet = RateLimitedLogger(SimulatedNode.quiet)

    @Test func `an app on another port, which is sent the cookie, can do nothing with it`() async throws {
        try await withServer(authentication: .browser(Self.quiet)) { server async throws in
            let code = server.node.backend.page.invite(.root, now: Clock.now()).code
            let entered = try await server.request("GET", "/page/enter/\(code)")
            let place = try #require(entered.headers["location"])
            expectEqual(entered.status, 303)
            #expect(place.hasPrefix("/#login="))
            let proof = String(place.dropFirst("/#login=".count))
            for (shown, status) in [(nil, 403), ("1", 401), (proof, 200)] as [(String?, Int)] {
                let answer = try await server.request("GET", "/v1/apps", headers: Self.said(entered, proof: shown))
                expectEqual(answer.status, status, "\(shown ?? "nothing"): \(answer.text)")
            }
        }
    }

    @Test func `a login by token does not show the token, and ends with it`() async throws {
        let token = try #require(APIToken(identity: [1, 2, 3, 4, 5], secret: [UInt8](0..<20)))
        let now = Clock.now()
        try await withServer(authentication: .browser(Self.quiet)) { server async throws in
            try await server.node.putToken(token, name: "ana", role: .viewer)
            let body = #"{"token":"\#(token.text)"}"#
            // As a form of another site would be sent.
            try await expectEqual(server.request("POST", "/page/login", body: body).status, 403)
            try await expectEqual(server.request("POST", "/page/logout").status, 403)
            let login = try await server.request(
                "POST", "/page/login", headers: ["X-Hivemind-Page": "1"], body: body)
            expectEqual(login.status, 204)
            expectEqual(login.headers["set-cookie"]?.contains("hm_"), false)
            let proof = try #require(login.headers["x-hivemind-page"])
            let said = Self.said(login, proof: proof)
            var ana = Caller(kind: .token, name: "ana", token: token.id, role: .admin)
            ana.secretHash = Hexadecimal.text(Authentication.digest(of: token))
            let linked = try await server.request(
                "GET", "/page/enter/\(server.node.backend.page.invite(ana, now: now).code)")
            let other = Self.said(linked, proof: String(linked.headers["location"]?.dropFirst(8) ?? ""))
            for headers in [said, other] {
                let who = try await server.request("GET", "/v1/whoami", headers: headers)
                try expectEqual(who.json(IdentityView.self).role, "viewer", "as the token is now")
            }
            _ = try await APITokens(server.node.backend).revokeAPIToken(token.id)
            for headers in [said, other] {
                try await expectEqual(server.request("GET", "/v1/whoami", headers: headers).status, 401)
            }
        }
    }

    @Test func `the page comes with a strict policy, and each of its files is there`() async throws {
        try await withServer { server async throws in
            let page = try await server.request("GET", "/")
            expectEqual(page.status, 200)
            expectEqual(page.headers["content-type"], "text/html; charset=utf-8")
            expectEqual(page.headers["content-security-policy"]?.contains("default-src 'none'"), true)
            let tag = try #require(page.headers["etag"])
            try await expectEqual(server.request("GET", "/", headers: ["If-None-Match": tag]).status, 304)
            let names = page.text.matches(of: /(?:src|href)="\/page\/([^"]+)"/).map { String($0.1) }
            #expect(!names.isEmpty)
            for name in names { try await expectEqual(server.request("GET", "/page/\(name)").status, 200, "\(name)") }
            #expect(!page.text.contains("style=\"") && !page.text.contains("<script>"))
            try await expectEqual(server.request("GET", "/page/none.js").status, 404)
            try await expectEqual(server.request("GET", "/page/enter/none").status, 401)
            let login = try await server.request(
                "POST", "/page/login", headers: ["X-Hivemind-Page": "1"], body: #"{"token":"hm_x"}"#)
            expectEqual(login.status, 401)
            try await expectEqual(server.request("POST", "/v1/page/links").status, 201)
        }
    }

    @Test func `the page travels packed where the browser takes that, and its first screen is light`() async throws {
        try await withServer { server async throws in
            let plain = try await server.request("GET", "/")
            expectEqual(plain.headers["content-encoding"], nil)
            expectEqual(plain.headers["vary"], "Accept-Encoding")
            let gzip = ["Accept-Encoding": "br, gzip;q=0.8"]
            let packed = try await server.request("GET", "/", headers: gzip)
            expectEqual(packed.headers["content-encoding"], "gzip")
            expectEqual(packed.body.prefix(2), Data([0x1f, 0x8b]))
            #expect(packed.body.count < plain.body.count / 2)
            let tag = try #require(packed.headers["etag"])
            #expect(tag != plain.headers["etag"], "they are other bytes")
            let known = try await server.request("GET", "/", headers: gzip.merging(["If-None-Match": tag]) { $1 })
            expectEqual(known.status, 304)
            #expect(known.body.isEmpty)
            var weight = packed.body.count
            for name in Set(plain.text.matches(of: /(?:src|href)="\/page\/([^"]+)"/).map { String($0.1) }) {
                weight += try await server.request("GET", "/page/\(name)", headers: gzip).body.count
            }
            #expect(weight < 150 << 10, "\(weight) bytes")
        }
    }

    @Test func `a browser asks for all files of the page at once, and keeps them until one changes`() async throws {
        try await withServer { server async throws in
            let page = try await server.request("GET", "/")
            expectEqual(page.headers["cache-control"], "no-cache")
            let paths = page.text.matches(of: /(?:src|href)="(\/page\/[^"]+)"/).map { String($0.1) }
            let names = paths.compactMap { $0.split(separator: "/").last }
            for path in paths {
                let file = try await server.request("GET", path)
                expectEqual(file.headers["cache-control"]?.contains("immutable"), true, "\(path)")
                for needed in file.text.matches(of: /from '\.[^']*\/([^'\/]+)';/) {
                    #expect(names.contains(needed.1), "\(path) needs it")
                }
            }
            // A page that was loaded from the program before this one.
            for path in ["/page/main.js", "/page/base/dom.js", "/page/0123456789abcdef/base/dom.js"] {
                let file = try await server.request("GET", path)
                #expect(file.status == 200 && file.headers["cache-control"] == "no-cache", "\(path)")
            }
        }
        let editions = ["1", "2"].map { PageEdition(["a.js": Array($0.utf8)]).name }
        #expect(editions[0] != editions[1])
    }

    @Test func `imports are resolved from the folder of the importing module`() {
        let files = [
            "main.js": "import { a } from './apps/a.js';",
            "apps/a.js": "import { b } from './b.js';\nimport { c } from '../base/c.js';",
            "base/c.js": "import { early } from '../early.js';",
        ]
        let modules = PageEdition.modules(from: "main.js", in: files.mapValues { Array($0.utf8) })
        expectEqual(modules, ["main.js", "apps/a.js", "apps/b.js", "base/c.js", "early.js"])
    }

    @Test func `the folder of HIVEMIND_PAGE_DIR serves only its own assets`() {
        for path in ["main.js", "base/dom.js", "app.css"] { #expect(PageFile.isAsset(path), "\(path)") }
        for path in ["../a.js", "base/../../a.js", "../\u{301}a.js", ".git/a.js", "a\0.js", "notes.txt", ""] {
            #expect(!PageFile.isAsset(path), "\(path)")
        }
    }

    @Test func `a browser says by name or by a star that it takes gzip`() {
        for header in ["gzip", "deflate, GZIP", "*", "br;q=1.0, gzip; q=0.5", "x-gzip"] {
            #expect(PageFile.takesGzip(header), "\(header)")
        }
        for header in [nil, "", "br", "gzip;q=0", "*;q=0", "gzip;q=0, *", "identity"] as [String?] {
            #expect(!PageFile.takesGzip(header), "\(header ?? "none")")
        }
    }
}
