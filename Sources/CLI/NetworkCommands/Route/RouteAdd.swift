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
        commandName: "add", abstract: "Let a domain lead to an app, or change how it does.",
        discussion: """
            Every node serves it on ports 80 and 443; let the domain lead to any of them at
            your name server. The app need publish no port. Requests for a path go to the
            route with the longest path that fits; of several for one path, to the one
            whose --match-header fits. Of a route that is there, what the flags do not name
            stays; --reset forgets it.

            A certificate is made at once, by the cluster's own authority. One that
            browsers believe comes by itself once `hivemind route authority --email YOU`
            said who is asking, or is given with --certificate.

            Examples:
              hivemind route add shop.example.com --app shop
              hivemind route add shop.example.com/api --app api --port 8080 --strip-path
              hivemind route add old.example.com --app shop --redirect https://shop.example.com
              hivemind route add shop.example.com --app web --weight web=80 --weight web-next=20
              hivemind route add shop.example.com --match-header 'X-Canary: always' --app web-next
            """)

    @OptionGroup package var target: RouteArgument
    @Option(
        help: ArgumentHelp("App that answers (default the one it leads to now).", valueName: "name"),
        completion: .custom(completeAppNames))
    package var app: String?
    @Option(help: ArgumentHelp("Service of the app (default the one named like it).", valueName: "name"))
    package var service: String?
    @Option(
        help: ArgumentHelp("Port it listens at in its container (default the one it publishes).", valueName: "port"))
    package var port: UInt16?
    @Option(
        help: ArgumentHelp(
            "Share the requests with other apps: APP, APP/SERVICE or APP:PORT, each with its weight; repeatable.",
            valueName: "app=n"))
    var weight: [String] = []
    @Option(
        help: ArgumentHelp(
            "auto (http leads to https once browsers believe the certificate), only or off.", valueName: "mode"))
    var https: WebRouteSpec.HTTPS?
    @Option(help: ArgumentHelp("Secret with a certificate and its key, PEM.", valueName: "secret"))
    package var certificate: String?
    @Flag(help: "The app sees /users where the client asked for /api/users.")
    var stripPath = false
    @Option(help: ArgumentHelp("Send clients there instead, with their path.", valueName: "url"))
    var redirect: String?
    @Flag(inversion: .prefixedNo, help: "Tell everybody to come back later, or let them in again.")
    var maintenance: Bool?
    @Option(help: ArgumentHelp("Give up when the app says nothing for so long (default 5m).", valueName: "time"))
    package var timeout: String?
    @Option(help: ArgumentHelp("Refuse larger uploads, as 20m.", valueName: "size"))
    var maxBody: String?
    @Option(help: ArgumentHelp("Requests per second of one client; more are refused.", valueName: "n"))
    var rate: Int?
    @Option(help: ArgumentHelp("Secret with lines name:hash of those who may come in.", valueName: "secret"))
    var users: String?
    @Option(help: ArgumentHelp("Only clients from there; repeatable.", valueName: "cidr"))
    var allow: [String] = []
    @Flag(help: "A browser stays with the replica that answered it first.")
    var sticky = false
    @Option(help: ArgumentHelp("Which replica a request comes to (default as the service has it).", valueName: "mode"))
    var balance: WebRouteSpec.Balance?
    @Option(help: ArgumentHelp("Set a header of requests to the app; repeatable.", valueName: "name: value"))
    var header: [String] = []
    @Flag(name: .customLong("http2"), help: "The app speaks HTTP/2 without TLS, as gRPC does.")
    var http2 = false
    @Flag(help: "Tell the app who asks by the PROXY protocol.")
    var proxyProtocol = false
    @Flag(
        inversion: .prefixedNo,
        help: "Keep what stands behind a `?` in `route logs`, or leave it out; it may hold secrets.")
    var logQueries: Bool?
    @Flag(help: "Begin anew: forget what the route was before, also to which app it led.")
    var reset = false
    @OptionGroup(title: "Common") package var global: GlobalOptions
    @OptionGroup(title: "Common") var dry: DryRunOption
    @OptionGroup(title: "Common") package var scope: NamespaceOption

    package init() {}

    package func run() async throws {
        let address = try target.address()
        let output = try global.result(namespace: scope.namespace)
        let client = global.client(namespace: scope.namespace)
        let routes = try await client.call(RouteAPI.list)
        let known: WebRouteSpec? = reset ? nil : routes.value.items.first(where: { $0.address == address })?.spec
        guard let name = app ?? known?.app else {
            let why: String = reset ? "--reset forgets the app of `\(address)`" : "there is no route `\(address)` yet"
            throw CLIError.usage("--app is missing: \(why)", hint: "name the app that answers: --app NAME")
        }
        if let known, known.app != name { throw DeployedRoutes.conflict(address, known.app) }
        let wanted: WebRouteSpec = try spec(changing: known ?? WebRouteSpec(app: name))
        let answer = try await client.call(RouteAPI.put, address, body: wanted)
        try output.show(json: answer.body, names: [address.description]) { _ in
            "\(answer.value.url) leads to \(RouteText.goal(answer.value))\n"
        }
        for reason in [answer.value.reason, answer.value.certificateReason].compactMap(\.self) {
            output.note("note: \(reason.message)")
        }
        for warning in RouteWarnings.all(address, wanted, among: routes.value.items) {
            output.note("warning: \(warning)")
        }
        output.next("route check \(address)")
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
                "--redirect `\(redirect)` has a `\(sign)`: it takes no query, fragment or escape",
                hint: "write it like https://www.example.com/shop; path and query of each request are put behind it")
        }
        spec.redirect = redirect ?? spec.redirect
        spec.requestsPerSecond = rate ?? spec.requestsPerSecond
        spec.users = users ?? spec.users
        if let maintenance { spec.maintenance = maintenance ? true : nil }
        if let logQueries { spec.logQueries = logQueries ? true : nil }
        if !weight.isEmpty {
            var weights: [(goal: String, weight: Int)] = []
            for text in weight { weights.append(try RouteWeights.parsed(text)) }
            try RouteWeights.set(weights, of: &spec)
        }
        if stripPath { spec.stripPath = true }
        if sticky { spec.sticky = true }
        if let balance { spec.balance = balance == .service ? nil : balance }
        if http2 { spec.http2 = true }
        if proxyProtocol { spec.proxyProtocol = true }
        if let timeout { spec.timeoutMilliseconds = Int(try DurationParser.milliseconds(timeout, flag: "--timeout")) }
        if let maxBody { spec.bodyBytesMax = try SizeParser.bytes(maxBody, flag: "--max-body") }
        if !allow.isEmpty { spec.allow = nil }
        for text in allow {
            guard let subnet = IPSubnet(text) else {
                throw .usage(
                    "--allow `\(text)` is no range of addresses", hint: "write it like 10.0.0.0/8 or 2001:db8::/32")
            }
            spec.allow = (spec.allow ?? []) + [subnet]
        }
        for text in header {
            let parts = text.split(separator: ":", maxSplits: 1, omittingEmptySubsequences: false)
            guard parts.count == 2 else {
                throw .usage("--header `\(text)` has no colon", hint: "write it like 'X-Team: shop'")
            }
            let value = parts[1].drop { $0 == " " }
            spec.headers = (spec.headers ?? [:]).merging([String(parts[0]): String(value)]) { $1 }
        }
        return spec
    }
}

/// Words for routes that several verbs share.
package enum RouteText {
    package static func goal(_ route: WebRouteView) -> String {
        if let redirect = route.spec.redirect { return redirect }
        let goals = route.spec.goals
        return goals.count == 1
            ? "\(goals[0])" : goals.map { "\($0) (\($0.weight))" }.joined(separator: ", ")
    }
}
