// SPDX-License-Identifier: Apache-2.0

/// The service that decides whether a request to a route may pass.
public struct ForwardAuth: Hashable, Codable, Sendable {
    /// The parts of its URL.
    public struct Location: Hashable, Sendable {
        private static let zone: String = ".hive.internal"

        public let isHTTPS: Bool
        /// The host with its port, if the URL has one.
        public let authority: String
        public let host: String
        public let port: UInt16
        /// With the query.
        public let path: String

        public init?(_ url: String) {
            isHTTPS = url.hasPrefix("https://")
            let rest: Substring = url.dropFirst(isHTTPS ? 8 : 7)
            authority = String(rest.prefix { $0 != "/" && $0 != "?" })
            host = authority.prefix { $0 != ":" }.lowercased()
            let tail: Substring = rest.dropFirst(authority.count)
            path = (tail.hasPrefix("/") ? "" : "/") + tail
            let hasPort: Bool = authority.contains(":")
            port = hasPort ? UInt16(authority.dropFirst(host.count + 1)) ?? 0 : isHTTPS ? 443 : 80
            guard isHTTPS || url.hasPrefix("http://"), url.utf8.count <= 1_000, port > 0,
                url.utf8.allSatisfy({ $0 > 0x20 && $0 < 0x7f && $0 != UInt8(ascii: "#") }),
                host.split(separator: ".", omittingEmptySubsequences: false).allSatisfy(WebRouteSpec.isHeaderName)
            else { return nil }
        }

        /// Whether only a service of the cluster can have this name.
        public var isInternal: Bool { !host.contains(".") || host.hasSuffix(Self.zone) }

        /// The names `[SERVICE.]APP.NAMESPACE` that the host can mean to this app, the nearest first.
        public func fullNames(from app: ObjectKey) -> [[String]] {
            let labels: [String] = host.split(separator: ".").map(String.init)
            if host.hasSuffix(Self.zone) { return [Array(labels.dropLast(2))] }
            return [labels + [app.name, app.namespace], labels + [app.namespace]]
        }
    }

    /// The headers with which oauth2-proxy, Authelia, Authentik and others name the user. `*` matches any ending.
    private static let usualHeaders: [String] = [
        "remote-user", "remote-name", "remote-email", "remote-groups", "x-auth-request-*", "x-authentik-*",
        "x-forwarded-user", "x-forwarded-email", "x-forwarded-groups", "x-forwarded-preferred-username",
        "x-forwarded-access-token", "x-webauth-*", "x-auth-user", "x-user", "x-email",
    ]

    public var url: String
    public var headers: [String]?
    /// The app of the route that sets it. Service names in `url` mean what they mean to this app.
    public var app: ObjectKey

    public init?(_ spec: WebRouteSpec, in namespace: String) {
        guard let url: String = spec.forwardAuth else { return nil }
        (self.url, headers, app) = (url, spec.forwardAuthHeaders, ObjectKey(namespace: namespace, name: spec.app))
    }

    /// The headers that the app gets from the service, and never from a visitor. In lower case.
    public var passedHeaders: [String] { Self.usualHeaders + (headers ?? []).map { $0.lowercased() } }
}
