// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import BaseText
internal import Compose
package import Model
internal import Parse

/// A domain that leads to a service, as `x-hivemind: {routes: [...]}` of the service in a Compose file says it.
package struct ProjectRoute: Hashable, Sendable {
    package var address: WebAddress
    package var spec: WebRouteSpec

    package init(address: WebAddress, spec: WebRouteSpec) {
        self.address = address
        self.spec = spec
    }
}

/// The routes of one service, with a word on each; and on what other proxies would read of it.
package struct RouteMapping: Sendable {
    package private(set) var routes: [ProjectRoute] = []
    package private(set) var findings: [KeyFinding] = []

    package static let key = "x-hivemind"
    private let service: Project.Service
    /// For an entry that says nothing else.
    private let standard: WebRouteSpec
    /// What services of the file are called in the app.
    private let names: [String: String]

    /// - Parameters:
    ///   - name: of the service in the app.
    ///   - others: names in the app by those in the file, of all services.
    ///   - publishes: false if the spec leaves out the service's `ports`.
    ///   - middlewares: the labels of all services that define Traefik's middlewares.
    init(
        _ service: Project.Service, app: String, name: String, others: [String: String], publishes: Bool = true,
        middlewares: [String: String], isEnvironment: Bool = false
    ) {
        self.service = service
        names = others
        var standard = WebRouteSpec(app: app, service: name)
        // Where nothing is published, what is written down as the port of the service is the one.
        if service.ports.isEmpty, service.exposed.count == 1 {
            standard.port = UInt16(service.exposed[0].prefix { $0 != "/" })
        }
        if !publishes, let port = service.ports.first(where: { $0.kind == .tcp }) {
            standard.port = UInt16(exactly: port.target)
        }
        self.standard = standard
        if let extra = service.extensions[Self.key] { read(extra) }
        readLabels(middlewares, isEnvironment: isEnvironment)
    }

    private mutating func say(_ verdict: KeyFinding.Verdict, _ key: String, _ message: String, at place: Place) {
        findings.append(KeyFinding(verdict, service.name, key, message, at: place))
    }

    private mutating func read(_ extra: Value) {
        guard let map = extra.map else {
            return say(.refused, Self.key, "expected a map, such as `routes:` followed by a list", at: extra.place)
        }
        for (key, value) in map.entries {
            if key != "routes", ExtensionKeys.service.contains(key) { continue }
            guard key == "routes" else {
                let advice: String = ExtensionEntry.advice(for: key, ExtensionKeys.service)
                say(.refused, "\(Self.key).\(key)", "unknown key; \(advice)", at: value.place)
                continue
            }
            // One alone needs no list.
            for entry in value.list ?? [value] { add(entry) }
        }
    }

    private mutating func add(_ entry: Value) {
        let name = "\(Self.key).routes"
        do throws(CLIError) {
            let route = try RouteEntry(entry, standard, names).route
            guard !routes.contains(where: { $0.address == route.address }) else {
                throw CLIError.usage("duplicate route `\(route.address)`")
            }
            routes.append(route)
            let port = route.spec.port.map { ":\($0)" } ?? ""
            say(
                .honoured, "\(name)[\(route.address)]",
                route.spec.redirect.map { "redirects to \($0)" } ?? "routes to \(service.name)\(port)", at: entry.place)
        } catch {
            say(.refused, name, error.message + (error.hint.map { "; \($0)" } ?? ""), at: entry.place)
        }
    }

    /// Labels lead nowhere by themselves: who moves may still have that proxy in front, and ports 80 and 443 are every node's.
    private mutating func readLabels(_ middlewares: [String: String], isEnvironment: Bool) {
        // In a swarm it reads those of the service.
        let all = service.labels.merging(service.deploy?.labels ?? [:]) { own, _ in own }
        let rules: [TraefikLabels.Rule] = TraefikLabels.rules(all, middlewares: middlewares)
        for rule in rules {
            // The labels name the domain of production, and another environment must not be open for that.
            func covers(_ address: WebAddress) -> Bool {
                rule.covers(address)
                    || isEnvironment && !rules.contains { $0.covers(address) }
                        && rule.addresses.contains { (try? WebAddress($0))?.path == address.path }
            }
            let isOwn = service.labels[rule.label] != nil
            let key = "\(isOwn ? "labels" : "deploy.labels")[\(rule.label)]"
            let place = service.place(of: isOwn ? "labels" : "deploy")
            let open: ProjectRoute? = routes.first { route in
                covers(route.address) && route.spec.public == nil
                    && (rule.middlewares.hasOtherLogin && !route.spec.hasLogin
                        || rule.middlewares.hasAddressList && route.spec.allow == nil)
            }
            if let open {
                let message: String =
                    "the route `\(open.address)` lacks the access control of this router's middlewares; give it "
                    + "`users`, `forward_auth` or `allow`, or `public: true`"
                say(.refused, key, message, at: place)
                continue
            }
            do throws(Problem) {
                for index in routes.indices where covers(routes[index].address) {
                    rule.middlewares.complete(&routes[index].spec)
                    try routes[index].spec.validate()
                }
            } catch {
                say(.refused, key, "the middlewares of this router cannot be used: \(error.detail)", at: place)
                continue
            }
            guard !rule.addresses.isEmpty else {
                say(
                    .changed, key,
                    "this label needs a Traefik that mounts the Docker socket; without Traefik, see `hivemind route create`",
                    at: place)
                continue
            }
            let missing = rule.addresses.filter { text in !routes.contains { $0.address.stands(for: text) } }
            guard !missing.isEmpty else {
                say(.honoured, key, "the route is defined in \(Self.key)", at: place)
                continue
            }
            let port = rule.port.map { ", port: \($0)" } ?? ""
            let access: String = rule.middlewares.routeKeys
            let entries = missing.map { "{domain: \($0)\(port)\(access)}" }.joined(separator: ", ")
            say(
                .changed, key,
                "this label needs a Traefik that mounts the Docker socket; without Traefik, use \(Self.key): {routes: [\(entries)]}",
                at: place)
        }
    }
}

/// One entry: a domain with its path, or a map with the words of `hivemind route create`.
private struct RouteEntry {
    private(set) var route: ProjectRoute
    private let names: [String: String]

    private static let keys = [
        "domain", "match_headers", "weights", "port", "https", "certificate", "strip_path", "redirect", "maintenance",
        "timeout", "max_body",
        "rate", "users", "forward_auth", "forward_auth_headers", "allow", "public", "sticky", "balance", "headers",
        "response_headers", "compress", "http2", "proxy_protocol", "log_queries",
        "tracing", "trace_sample_rate", "circuit_breaker",
    ]

    init(_ entry: Value, _ standard: WebRouteSpec, _ names: [String: String]) throws(CLIError) {
        self.names = names
        let map = entry.map
        let domain = map == nil ? entry : map?["domain"]
        guard let domain, let text = Self.text(domain) else {
            throw .usage("a route needs a domain", hint: "use `- shop.example.com` or `- domain: …`")
        }
        do throws(Problem) { route = ProjectRoute(address: try WebAddress(text), spec: standard) } catch {
            throw .usage(error.detail, hint: error.hint)
        }
        for (key, value) in map?.entries ?? [] where key != "domain" {
            try set(key.replacing("-", with: "_"), value)
        }
        do throws(Problem) { try route.spec.validate() } catch { throw .usage(error.detail, hint: error.hint) }
    }

    /// A service of the file is meant before an app of that name; also by the name it has here, which an export writes.
    private func goal(_ name: String) -> String {
        let service = String(name.prefix { $0 != ":" })
        let own = names[service] ?? names.values.first { $0 == service }
        return own.map { "\(route.spec.app)/\($0)\(name.dropFirst(service.count))" } ?? name
    }

    private static func text(_ value: Value) -> String? {
        switch value.content {
        case .text(let text), .plain(let text): text
        case .integer(let number): "\(number)"
        case .number(let number): "\(number)"
        case .bool(let flag): "\(flag)"
        case .null, .list, .map: nil
        }
    }

    private mutating func set(_ key: String, _ value: Value) throws(CLIError) {
        func word() throws(CLIError) -> String {
            guard let text = Self.text(value) else { throw .usage("\(key) must be a string") }
            return text
        }
        func flag() throws(CLIError) -> Bool? {
            switch try word() {
            case "true": return true
            case "false": return nil
            case let text: throw .usage("invalid \(key) `\(text)`", hint: "use true or false")
            }
        }
        func number<Number: FixedWidthInteger>(_ type: Number.Type) throws(CLIError) -> Number {
            let text = try word()
            guard let number = Number(text) else {
                throw .usage("invalid \(key) `\(text)`: not an integer, or out of range")
            }
            return number
        }
        switch key {
        case "match_headers":
            guard let map = value.map else {
                throw .usage("match_headers must be a map", hint: "use the format {X-Canary: always}")
            }
            do throws(Problem) {
                let headers = map.entries.map { (name: $0.key, pattern: Self.text($0.value) ?? "") }
                route.address = route.address.matching(try HeaderMatch(headers))
            } catch { throw .usage("match_headers: \(error.detail)", hint: error.hint) }
        case "weights":
            guard let map = value.map else {
                throw .usage("weights must be a map", hint: "use the format {web: 80, web-next: 20}")
            }
            var weights: [(goal: String, weight: Int)] = []
            for (name, value) in map.entries {
                guard let weight = Self.text(value).flatMap({ Int($0) }) else {
                    throw .usage("the weight of `\(name)` must be an integer")
                }
                weights.append((goal(name), weight))
            }
            try RouteWeights.set(weights, of: &route.spec)
        case "port": route.spec.port = try number(UInt16.self)
        case "https":
            let text = try word()
            // Without quotes `off` is a text, and `false` is not.
            guard let mode = WebRouteSpec.HTTPS(rawValue: text == "false" ? "off" : text == "true" ? "auto" : text)
            else { throw .usage("invalid https `\(text)`", hint: "use auto, only or off") }
            route.spec.https = mode
        case "certificate": route.spec.certificate = try word()
        case "strip_path": route.spec.stripPath = try flag()
        case "redirect": route.spec.redirect = try word()
        case "maintenance": route.spec.maintenance = try flag()
        case "timeout": route.spec.timeoutMilliseconds = Int(try DurationParser.milliseconds(try word(), flag: key))
        case "max_body": route.spec.bodyBytesMax = try SizeParser.bytes(try word(), flag: key)
        case "rate": route.spec.requestsPerSecond = try number(Int.self)
        case "circuit_breaker":
            let errors: Int = try number(Int.self)
            route.spec.circuitBreaker = errors == 0 ? nil : errors
        case "users": route.spec.users = try word()
        case "allow":
            var subnets: [IPSubnet] = []
            for entry in value.list ?? [value] {
                let text = Self.text(entry) ?? ""
                guard let subnet = IPSubnet(text) else {
                    throw .usage(
                        "invalid address range `\(text)` in allow",
                        hint: "use CIDR notation, such as 10.0.0.0/8 or 2001:db8::/32")
                }
                subnets.append(subnet)
            }
            route.spec.allow = subnets
        case "public": route.spec.public = try flag() == true
        case "sticky": route.spec.sticky = try flag()
        case "balance":
            let text = try word()
            guard let mode = WebRouteSpec.Balance(rawValue: text) else {
                throw .usage("invalid balance `\(text)`", hint: "use least-connections or service")
            }
            route.spec.balance = mode == .service ? nil : mode
        case "headers", "response_headers":
            guard let map = value.map else {
                throw .usage("\(key) must be a map", hint: "use the format {X-Team: shop}")
            }
            var headers: [String: String] = [:]
            for (name, value) in map.entries { headers[name] = Self.text(value) ?? "" }
            if key == "headers" { route.spec.headers = headers } else { route.spec.responseHeaders = headers }
        case "forward_auth": route.spec.forwardAuth = try word()
        case "forward_auth_headers": route.spec.forwardAuthHeaders = (value.list ?? [value]).map { Self.text($0) ?? "" }
        case "compress": route.spec.compress = try flag()
        case "http2": route.spec.http2 = try flag()
        case "proxy_protocol": route.spec.proxyProtocol = try flag()
        case "log_queries": route.spec.logQueries = try flag()
        case "tracing": route.spec.tracing = try flag() == true
        case "trace_sample_rate":
            let text: String = try word()
            guard let rate = Double(text), rate >= 0, rate <= 1 else {
                throw .usage("invalid trace_sample_rate `\(text)`", hint: "use a number from 0 to 1, such as 0.1")
            }
            route.spec.traceSampleRate = rate
        default:
            throw .usage("unknown route key `\(key)`", hint: "use one of: \(Self.keys.joined(separator: ", "))")
        }
    }
}

extension ProjectRoute {
    /// Services of the app by their names, others as `route create` has them.
    private var weights: JSONValue? {
        guard spec.shares != nil else { return nil }
        var weights: [String: JSONValue] = [:]
        for (place, goal) in spec.goals.enumerated() {
            let port = place == 0 ? "" : goal.port.map { ":\($0)" } ?? ""
            let name = goal.app == spec.app ? (goal.service ?? goal.app) + port : goal.description
            weights[name] = .integer(Int64(goal.weight))
        }
        return .object(weights)
    }

    /// The entry that means the same.
    var entry: JSONValue {
        func yes(_ flag: Bool?) -> JSONValue? { flag == true ? .bool(true) : nil }
        let entry: [String: JSONValue?] = [
            "domain": .text(address.description),
            "weights": weights,
            "port": spec.port.map { .integer(Int64($0)) },
            "https": spec.https.map { .text($0.rawValue) },
            "certificate": spec.certificate.map { .text($0) },
            "strip_path": yes(spec.stripPath),
            "redirect": spec.redirect.map { .text($0) },
            "maintenance": yes(spec.maintenance),
            "timeout": spec.timeoutMilliseconds.map { .text(DurationText.text(milliseconds: Int64($0))) },
            "max_body": spec.bodyBytesMax.map { .text("\($0)b") },
            "rate": spec.requestsPerSecond.map { .integer(Int64($0)) },
            "circuit_breaker": spec.circuitBreaker.map { JSONValue.integer(Int64($0)) },
            "users": spec.users.map { .text($0) },
            "allow": spec.allow.map { .array($0.map { .text($0.description) }) },
            "public": spec.public.map { JSONValue.bool($0) },
            "sticky": yes(spec.sticky),
            "balance": spec.balance.map { .text($0.rawValue) },
            "headers": spec.headers.map { .object($0.mapValues { .text($0) }) },
            "forward_auth": spec.forwardAuth.map { .text($0) },
            "forward_auth_headers": spec.forwardAuthHeaders.map { .array($0.map { .text($0) }) },
            "response_headers": spec.responseHeaders.map { .object($0.mapValues { .text($0) }) },
            "compress": yes(spec.compress),
            "http2": yes(spec.http2),
            "proxy_protocol": yes(spec.proxyProtocol),
            "log_queries": yes(spec.logQueries),
            "tracing": spec.tracing.map { JSONValue.bool($0) },
            "trace_sample_rate": spec.traceSampleRate.map { JSONValue.real($0) },
        ]
        return .object(entry.compactMapValues(\.self))
    }
}
