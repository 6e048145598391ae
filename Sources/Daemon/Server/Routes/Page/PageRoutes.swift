// SPDX-License-Identifier: Apache-2.0
internal import APIModel
package import Backend
internal import DaemonSupport
package import HTTPAPI
internal import HTTPTypes
internal import Model
internal import Store

/// The web page, and how one logs in to it.
package enum PageRoutes {
    package static func routes(_ backend: NodeBackend, listener: PageListener) -> [Route] {
        [
            Route(PageAPI.index) { try file("index.html", $0) },
            Route(PageAPI.enter) { request in
                guard let login = try await enter(request, backend) else {
                    // Who opens it again in the same browser is logged in; all others are asked for a token.
                    if request.headers[.accept]?.contains("text/html") == true {
                        return APIReply(.seeOther).location("/")
                    }
                    throw Problem(
                        .unauthenticated, "this login link has already been used or is more than two minutes old",
                        hint: "create a new link: hivemind ui")
                }
                // What stands behind `#` is for the page alone, which keeps it and takes it out of the address.
                var reply = APIReply(.seeOther).location("/#login=\(login.proof)")
                reply.headers[.setCookie] = PageCookie.text(login.cookie, until: login.until, request, backend.page)
                reply.headers[.cacheControl] = "no-store"
                return reply
            },
            // After the path of links, which this one would match, too.
            Route(PageAPI.file) { try file($0.name, $0) },
            Route(PageAPI.logIn) { request in
                try judge(request)
                let token = try request.json(for: PageAPI.logIn).token.text
                let caller = try await Authentication.caller("\(Authentication.header)\(token)", backend)
                guard caller.standing != .overdue else { throw Authentication.overdue(caller) }
                return try await SharedLogins(backend).logIn(caller, for: request)
            },
            Route(PageAPI.logOut) { request in
                try judge(request)
                if let cookie = PageCookie.value(request.headers, named: PageCookie.name(for: request, backend.page)) {
                    backend.page.end(cookie)
                    if request.isProxied { try await SharedLogins(backend).end(cookie, from: request.remoteAddress) }
                }
                var reply = APIReply(.noContent)
                reply.headers[.setCookie] = PageCookie.text("", until: Clock.now(), request, backend.page)
                return reply
            },
            Route(TokenAPI.createPageLink) { request in
                try JSONReply.json(
                    try await PageLinks(backend: backend, listener: listener).link(for: request), .created
                ).uncached
            },
        ]
    }

    private static func enter(_ request: APIRequest, _ backend: NodeBackend) async throws -> PageSessions.Login? {
        let code: String = request.names["code"] ?? ""
        guard request.isProxied else { return backend.page.enter(code, now: Clock.now()) }
        // An app could otherwise replace a visitor's login with its author's.
        guard !PageCookie.isForeign(request.headers) else {
            throw Problem(
                .forbidden, "a login link cannot be opened from another page",
                hint: "if the link is yours, paste it into the browser's address bar")
        }
        return try await SharedLogins(backend).enter(code, from: request.remoteAddress)
    }

    /// Any site can have a browser send a form here, but none can have it add a header.
    private static func judge(_ request: APIRequest) throws(Problem) {
        guard request.headers[.pageProof] != nil else { throw PageCookie.stranger }
    }

    /// - Parameter path: `base/dom.js`, or with its edition, `5c009c9830e0feef/base/dom.js`.
    private static func file(_ path: String, _ request: APIRequest) throws(Problem) -> APIReply {
        var parts = path.split(separator: "/").map(String.init)
        let edition = parts.first.map(PageEdition.isName) == true ? parts.removeFirst() : nil
        guard let reply = PageFile.reply(parts.joined(separator: "/"), edition: edition, to: request.headers) else {
            throw Problem(.notFound, "the web UI has no file \(Validation.shown(path))")
        }
        return reply
    }
}

private struct PageLoginRequest: Codable, Sendable {
    var token: Secret
}

/// The endpoints that only the web UI uses. The OpenAPI document leaves them out.
private enum PageAPI {
    static let index = Endpoint<NoBody, RawBody>(
        .get, "/", access: .public, group: nil, summary: "Get the web UI", replyType: "text/html")
    static let enter = Endpoint<NoBody, NoBody>(
        .get, "/page/enter/{code}", access: .public, group: nil, summary: "Log in with a link", statuses: [303])
    static let file = Endpoint<NoBody, RawBody>(
        .get, "/page/{name...}", access: .public, group: nil, summary: "Get a file of the web UI", replyType: "*/*")
    /// Needs the header `X-Hivemind-Page`, and returns a key in it. Requests send that key with the cookie, because
    /// browsers send cookies to every port of a host. A login lasts 12 hours, and ends with its token.
    static let logIn = Endpoint<PageLoginRequest, NoBody>(
        .post, "/page/login", access: .public, group: nil, summary: "Log in with a token", statuses: [204])
    static let logOut = Endpoint<NoBody, NoBody>(
        .post, "/page/logout", access: .public, group: nil, summary: "Log out", statuses: [204])
}
