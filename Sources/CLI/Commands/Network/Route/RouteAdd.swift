// SPDX-License-Identifier: Apache-2.0
internal import APIClient
package import APIModel
package import ArgumentParser
internal import CommandSupport
package import Console
internal import Model
internal import Parse
internal import Projects

package struct RouteAdd: AsyncParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "create", abstract: "Add or update a route from a domain to an app.",
        discussion: """
            Every node serves the route on ports 80 and 443. Point the domain's DNS record
            at any node. The app does not need to publish a port. A request uses the route
            with the longest matching path. If several routes have that path, it uses the
            one whose --match-header matches. When you update a route, settings that you do
            not specify stay unchanged, unless you pass --reset.

            In a cluster with a domain (`hivemind cluster set --domain`), a host such as
            `shop` means shop.DOMAIN.

            The cluster's own certificate authority (CA) issues a certificate immediately.
            For a certificate that browsers trust, run
            `hivemind route acme --email YOU` to get one automatically, or supply your
            own with --certificate.

            Examples:
              hivemind route create shop --app shop
              hivemind route create shop.example.com --app shop
              hivemind route create shop.example.com/api --app api --port 8080 --strip-path
              hivemind route create old.example.com --app shop --redirect https://shop.example.com
              hivemind route create shop.example.com --app web --weight web=80 --weight web-next=20
              hivemind route create shop.example.com --match-header 'X-Canary: always' --app web-next
            """, aliases: ["add"])

    @OptionGroup package var target: RouteArgument
    @Option(
        "App that receives the requests (default: the route's current app).", valueName: "name",
        completion: .custom(completeAppNames))
    package var app: String?
    @Option("Service that receives the requests (default: the service with the app's name).", valueName: "name")
    package var service: String?
    @Option(
        "Container port that receives the requests (default: the one that the service publishes).", valueName: "port")
    package var port: UInt16?
    @Option(
        "Split requests among apps by weight. The target is APP, APP/SERVICE or APP:PORT. Repeatable.",
        valueName: "app=n")
    var weight: [String] = []
    @Option(
        "HTTPS mode: auto (redirect HTTP to HTTPS once the certificate is trusted by browsers), only or off.",
        valueName: "mode")
    var https: WebRouteSpec.HTTPS?
    @Option("Secret that contains a TLS certificate and its key in PEM format.", valueName: "secret")
    package var certificate: String?
    @Flag(help: "Remove the route's path prefix from requests, so that /api/users reaches the app as /users.")
    var stripPath = false
    @Option("Redirect clients to this URL, keeping the request path.", valueName: "url") var redirect: String?
    @Flag(
        inversion: .prefixedNo,
        help:
            "Turn maintenance mode on or off. In maintenance mode, the route responds to all requests with status 503.")
    var maintenance: Bool?
    @Option("Maximum time to wait for data from the app (default: 5m).", valueName: "time") package var timeout: String?
    @Option("Maximum size of a request body, such as 20m.", valueName: "size") var maxBody: String?
    @Option("Maximum requests per second from one client. Excess requests are rejected.", valueName: "n") var rate: Int?
    @Option("Require basic authentication, using a secret with one name:hash line per user.", valueName: "secret")
    var users: String?
    @Option("Ask this login service about each request; '' removes it.", valueName: "url") var forwardAuth: String?
    @Option("Also pass this header of its answer to the app. Repeatable.", valueName: "name")
    var forwardAuthHeader: [String] = []
    @Option("Allow only clients from this address range. Repeatable.", valueName: "cidr") var allow: [String] = []
    @Flag(
        name: .customLong("public"), inversion: .prefixedNo,
        help: "Skip or inherit the login and --allow of the routes above this one (default: inherit).")
    var isPublic: Bool?
    @Flag(help: "Enable sticky sessions: send each browser to the same replica.")
    var sticky = false
    @Option("Load balancing method (default: the service's setting).", valueName: "mode")
    var balance: WebRouteSpec.Balance?
    @Option(
        "Pause requests to a replica after this many consecutive 5xx responses or timeouts; 0 turns it off.",
        valueName: "n")
    var circuitBreaker: Int?
    @Option("Set a header on requests to the app. Repeatable.", valueName: "name: value") var header: [String] = []
    @Option("Set a header on responses. Repeatable.", valueName: "name: value") var responseHeader: [String] = []
    @Flag(inversion: .prefixedNo, help: "Compress text responses with gzip.")
    var compress: Bool?
    @Flag(name: .customLong("http2"), help: "Connect to the app with HTTP/2 without TLS (h2c), for example for gRPC.")
    var http2 = false
    @Flag(help: "Send the client's address to the app with the PROXY protocol.")
    var proxyProtocol = false
    @Flag(
        inversion: .prefixedNo,
        help: "Include or omit query strings in `route logs`. They may contain secrets.")
    var logQueries: Bool?
    @Flag(
        inversion: .prefixedNo,
        help: "Create and pass on traceparent headers (default: on if there is a log target for traces).")
    var tracing: Bool?
    @Option("Fraction of new traces to sample, from 0 to 1 (default: 1).", valueName: "rate")
    var traceSampleRate: Double?
    @Flag(help: "Discard all existing settings of the route, including its app.")
    var reset = false
    @OptionGroup package var global: GlobalOptions
    @OptionGroup var dry: DryRunOption
    @OptionGroup package var scope: NamespaceOption

    package init() {}

    package func run() async throws {
        var address = try target.address()
        let (client, output) = try global.connect(scope)
        // The daemon knows which route a short name means, and its settings must be kept.
        if address.isShort, let existing = try await Self.find(address, client) { address = existing.address }
        var routes: [WebRouteView] = []
        let answer = try await client.edit(RouteAPI.get, RouteAPI.put, address) { _ in
            // Unlike the route itself, the list leaves out other namespaces.
            routes = try await client.call(RouteAPI.list).value.items
            return try spec(at: address, changing: reset ? nil : routes.first { $0.address == address }?.spec)
        }
        address = answer.value.address
        try output.show(json: answer.body, names: [address.description]) { _ in
            "\(answer.value.url) routes to \(RouteText.goal(answer.value))\n"
        }
        for reason in answer.value.notes {
            output.note("note: \(reason.message)")
            if reason != answer.value.reason, let hint = reason.hint { output.note("hint: \(hint)") }
        }
        if let text = answer.value.inherited?.text { output.note("note: the route inherits \(text)") }
        if answer.value.traceState == .propagating {
            output.note("note: spans are not exported; add a collector with `hivemind log-target create --traces`")
        }
        for warning in RouteWarnings.all(address, answer.value.spec, among: routes) {
            output.note("warning: \(warning)")
        }
        output.next("route check \(address)")
    }

    private func spec(at address: WebAddress, changing known: WebRouteSpec?) throws -> WebRouteSpec {
        guard let name = app ?? known?.app else {
            let why: String =
                reset ? "--reset clears the app of route `\(address)`" : "route `\(address)` does not exist yet"
            throw CLIError.usage("--app is required: \(why)", hint: "specify the app with --app NAME")
        }
        if let known, known.app != name {
            throw CLIError(
                .conflict, "`\(address)` already routes to app `\(known.app)`: nothing was changed",
                hint: "delete the existing route first: hivemind route rm \(address)\(scope.flag)")
        }
        return try spec(changing: known ?? WebRouteSpec(app: name))
    }

    private static func find(_ address: WebAddress, _ client: Client) async throws -> WebRouteView? {
        do { return try await client.call(RouteAPI.get, address).value } catch  where error.hasExit(.notFound) {
            return nil
        }
    }

    /// - Parameter known: what the route is now, or begins as.
    private func spec(changing known: WebRouteSpec) throws(CLIError) -> WebRouteSpec {
        var spec = known
        spec.service = service ?? spec.service
        spec.port = port ?? spec.port
        spec.https = https ?? spec.https
        spec.certificate = certificate ?? spec.certificate
        if let redirect, let sign = redirect.first(where: { $0 == "?" || $0 == "#" || $0 == "%" }) {
            throw .usage(
                "invalid --redirect `\(redirect)`: `\(sign)` is not allowed; the URL must have no query, fragment or "
                    + "escape",
                hint: "use a URL such as https://www.example.com/shop; each request's path and query are appended "
                    + "to it")
        }
        spec.redirect = redirect ?? spec.redirect
        spec.requestsPerSecond = rate ?? spec.requestsPerSecond
        spec.users = users ?? spec.users
        spec.forwardAuth = forwardAuth ?? spec.forwardAuth
        if !forwardAuthHeader.isEmpty { spec.forwardAuthHeaders = forwardAuthHeader }
        if forwardAuth == "" { (spec.forwardAuth, spec.forwardAuthHeaders) = (nil, nil) }
        if let compress { spec.compress = compress ? true : nil }
        spec.public = isPublic ?? spec.public
        if let maintenance { spec.maintenance = maintenance ? true : nil }
        if let logQueries { spec.logQueries = logQueries ? true : nil }
        if let rate = traceSampleRate, !(rate >= 0 && rate <= 1) {
            throw .usage("invalid --trace-sample-rate `\(rate)`", hint: "use a number from 0 to 1, such as 0.1")
        }
        // A new sample rate replaces an earlier --no-tracing, or it would have no effect.
        if traceSampleRate != nil, spec.tracing == false { spec.tracing = nil }
        spec.tracing = tracing ?? spec.tracing
        spec.traceSampleRate = traceSampleRate ?? spec.traceSampleRate
        if !weight.isEmpty {
            var weights: [(goal: String, weight: Int)] = []
            for text in weight { weights.append(try RouteWeights.parsed(text)) }
            try RouteWeights.set(weights, of: &spec)
        }
        if stripPath { spec.stripPath = true }
        if sticky { spec.sticky = true }
        if let balance { spec.balance = balance == .service ? nil : balance }
        if let circuitBreaker { spec.circuitBreaker = circuitBreaker == 0 ? nil : circuitBreaker }
        if http2 { spec.http2 = true }
        if proxyProtocol { spec.proxyProtocol = true }
        if let timeout { spec.timeoutMilliseconds = Int(try DurationParser.milliseconds(timeout, flag: "--timeout")) }
        if let maxBody { spec.bodyBytesMax = try SizeParser.bytes(maxBody, flag: "--max-body") }
        if !allow.isEmpty { spec.allow = nil }
        for text in allow {
            guard let subnet = IPSubnet(text) else {
                throw .usage(
                    "invalid --allow `\(text)`: expected an address range",
                    hint: "use CIDR notation, such as 10.0.0.0/8 or 2001:db8::/32")
            }
            spec.allow = (spec.allow ?? []) + [subnet]
        }
        try Self.add(header, to: &spec.headers, flag: "--header")
        try Self.add(responseHeader, to: &spec.responseHeaders, flag: "--response-header")
        return spec
    }

    private static func add(_ texts: [String], to headers: inout [String: String]?, flag: String) throws(CLIError) {
        for text in texts {
            let parts = text.parts(between: ":", maxSplits: 1)
            guard parts.count == 2 else {
                throw .usage(
                    "invalid \(flag) `\(text)`: expected NAME: VALUE", hint: "use a header such as 'X-Team: shop'")
            }
            let value = parts[1].drop { $0 == " " }
            headers = (headers ?? [:]).merging([String(parts[0]): String(value)]) { $1 }
        }
    }
}

extension WebRouteView {
    /// Its state's reason, and why browsers reject its certificate.
    var notes: [Reason] { [reason, certificateWarning ?? certificateReason].compactMap(\.self) }
}

extension RouteAccess {
    /// As in `the login of shop.example.com`.
    var text: String {
        [usersFrom.map { "the login of \($0)" }, allowFrom.map { "the address list of \($0)" }].compactMap(\.self)
            .joined(separator: " and ")
    }
}

/// Words for routes that several verbs share.
package enum RouteText {
    package static func goal(_ route: WebRouteView) -> String { route.spec.targetText }
}
