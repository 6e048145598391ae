// SPDX-License-Identifier: Apache-2.0
internal import Model

/// The middlewares of a Traefik router, as far as a route can take their place. Pure.
struct TraefikMiddlewares: Hashable, Sendable {
    /// Options of `headers` whose value is that of a header.
    private static let valueHeaders: [String: String] = [
        "contentsecuritypolicy": "Content-Security-Policy", "referrerpolicy": "Referrer-Policy",
        "contentsecuritypolicyreportonly": "Content-Security-Policy-Report-Only",
        "permissionspolicy": "Permissions-Policy", "customframeoptionsvalue": "X-Frame-Options",
        "custombrowserxssvalue": "X-XSS-Protection",
    ]
    private static let flagHeaders: [String: (name: String, value: String)] = [
        "framedeny": ("X-Frame-Options", "DENY"), "contenttypenosniff": ("X-Content-Type-Options", "nosniff"),
        "browserxssfilter": ("X-XSS-Protection", "1; mode=block"),
    ]

    /// It asks for a login that is not its first `forwardauth`.
    private(set) var hasOtherLogin: Bool = false
    private(set) var hasAddressList: Bool = false
    private var spec: WebRouteSpec = WebRouteSpec(app: "")

    /// - Parameter list: names, as in the label `middlewares` of a router or a chain.
    mutating func add(_ list: String, from labels: [String: String], depth: Int = 2) {
        for entry in Self.words(list).prefix(20) {
            let name: Substring = entry.prefix { $0 != "@" }
            let prefix: String = "traefik.http.middlewares.\(name)."
            let own: [(key: String, value: String)] = labels.filter { $0.key.hasPrefix(prefix) }
                .map { (key: String($0.key.dropFirst(prefix.count)), value: $0.value) }.sorted { $0.key < $1.key }
            // Traefik ignores the case of its own keys.
            let options: [String: String] = Dictionary(own.map { ($0.key.lowercased(), $0.value) }) { $1 }
            // A middleware that is defined elsewhere has only its name.
            let kind: String = (own.first?.key.prefix { $0 != "." } ?? name).lowercased()
            if depth > 0, let chain: String = options["chain.middlewares"] {
                add(chain, from: labels, depth: depth - 1)
            } else if spec.forwardAuth == nil, let url: String = options["forwardauth.address"],
                options["forwardauth.authresponseheadersregex"] == nil
            {
                spec.forwardAuth = url
                spec.forwardAuthHeaders = options["forwardauth.authresponseheaders"].map(Self.words)
            } else if kind == "headers" {
                addHeaders(own, options)
            } else if kind == "compress" {
                spec.compress = options["compress"] == "false" ? nil : true
            } else {
                hasOtherLogin = hasOtherLogin || ["auth", "login", "sso", "oidc"].contains { kind.contains($0) }
                hasAddressList = hasAddressList || ["whitelist", "allowlist"].contains { kind.contains($0) }
            }
        }
    }

    /// The route's own settings take precedence.
    func complete(_ route: inout WebRouteSpec) {
        if route.forwardAuth == nil, route.public != true, spec.forwardAuth != nil {
            (route.forwardAuth, route.forwardAuthHeaders) = (spec.forwardAuth, spec.forwardAuthHeaders)
        }
        route.headers = spec.headers?.merging(route.headers ?? [:]) { $1 } ?? route.headers
        route.responseHeaders =
            spec.responseHeaders?.merging(route.responseHeaders ?? [:]) { $1 } ?? route.responseHeaders
        route.compress = route.compress ?? spec.compress
    }

    /// For a suggested entry of `routes`.
    var routeKeys: String {
        let keys: [String?] = [
            hasOtherLogin ? "users: SECRET" : nil, hasAddressList ? "allow: CIDR" : nil,
            spec.forwardAuth.map { "forward_auth: \"\($0)\"" },
        ]
        return keys.compactMap { $0.map { ", \($0)" } }.joined()
    }

    private mutating func addHeaders(_ labels: [(key: String, value: String)], _ options: [String: String]) {
        func isOn(_ option: String) -> Bool { options["headers.\(option)"]?.lowercased() == "true" }
        var (request, response): ([String: String], [String: String]) = (
            spec.headers ?? [:], spec.responseHeaders ?? [:]
        )
        for (option, header) in Self.flagHeaders where isOn(option) { response[header.name] = header.value }
        for (key, value) in labels {
            let parts: [String] = key.split(separator: ".").map(String.init)
            let option: String = parts.count > 1 ? parts[1].lowercased() : ""
            if let name: String = Self.valueHeaders[option] { response[name] = value }
            if parts.count == 3, option == "customresponseheaders" { response[parts[2]] = value }
            if parts.count == 3, option == "customrequestheaders" { request[parts[2]] = value }
        }
        if let seconds: String = options["headers.stsseconds"], seconds != "0" {
            response["Strict-Transport-Security"] =
                "max-age=\(seconds)" + (isOn("stsincludesubdomains") ? "; includeSubDomains" : "")
                + (isOn("stspreload") ? "; preload" : "")
        }
        (spec.headers, spec.responseHeaders) = (request.isEmpty ? nil : request, response.isEmpty ? nil : response)
    }

    private static func words(_ list: String) -> [String] {
        list.split { $0 == "," || $0.isWhitespace }.map(String.init)
    }
}
