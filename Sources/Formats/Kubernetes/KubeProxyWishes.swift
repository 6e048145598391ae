// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import Model
internal import Parse
internal import Projects

/// What annotations of an Ingress ask of nginx, as far as a route does it.
struct KubeProxyWishes: Sendable {
    private typealias Word = (verdict: KeyFinding.Verdict, message: String)

    private static let nginx = "nginx.ingress.kubernetes.io/"
    private static let proxies = [
        "ingress.kubernetes.io/", "pomerium", "haproxy", "konghq.com/", "nginx.org/", "nginx.com/", "traefik", "apisix",
        "contour", "cilium",
    ]
    /// In names of those that keep somebody out.
    private static let locks = [
        "auth", "white", "black", "allowlist", "allow-list", "deny", "block", "source-range", "cidr", "middleware",
        "jwt",
        "oidc", "plugin", "polic", "security-groups", "private", "modsecurity", "waf", "limit-conn", "limit-rpm",
    ]
    /// In configuration snippets that do.
    private static let lockingDirectives = ["allow ", "deny", "auth", "return 4", "internal", "access_by"]
    /// With which nginx is told of all below a path, and what the app is then to see.
    private static let endings = [("(/|$)(.*)", "/$2"), ("/?(.*)", "/$1"), ("/(.*)", "/$1")]

    /// Of no app yet.
    private(set) var spec = WebRouteSpec(app: "")
    private var target: String?

    /// Some who ask are not let in.
    var keepsOut: Bool { spec.users != nil || spec.allow != nil }

    /// Nil when a route without them would let in whom it must not, or lead to what cannot answer.
    init?(_ object: KubeObject, _ draft: inout KubeDraft) {
        var isGood = true
        for (key, node) in object.node["metadata"]?["annotations"]?.entries ?? [] {
            let text = node.text ?? ""
            let isPrivate: Bool = (key.hasSuffix("/scheme") || key.hasSuffix(".class")) && KubeRoutes.isPrivate(text)
            let isOff: Bool = ["", "false", "none"].contains(node.text)
            let word: Word
            if key == "\(Self.nginx)auth-secret" {
                word = users(node, text, object, &draft)
            } else if key.hasPrefix(Self.nginx), let known = read(String(key.dropFirst(Self.nginx.count)), text) {
                word = known
            } else if !Self.proxies.contains(where: { key.contains($0) }), !isPrivate {
                word = (.ignored, "the annotation has no effect")
            } else if Self.locks.contains(where: { key.contains($0) }) && !key.contains("ssl-") && !isOff
                || isPrivate
                || key.contains("snippet") && Self.lockingDirectives.contains(where: { text.contains($0) })
            {
                word = (
                    .refused,
                    "this access control annotation is not supported; remove it and restrict the route instead: "
                        + "hivemind route create DOMAIN --app APP, with --users, --forward-auth, --allow or --rate"
                )
            } else {
                word = (
                    .changed,
                    "the annotation is not applied; see `hivemind route create --help` for the options of a route"
                )
            }
            draft.say(word.verdict, node, word.message)
            if word.verdict == .refused { isGood = false }
        }
        if spec.users == nil, isGood, let type = object.node["metadata"]?["annotations"]?["\(Self.nginx)auth-type"] {
            draft.say(.refused, type, "add the annotation auth-secret with the users")
            return nil
        }
        guard isGood else { return nil }
    }

    /// - Returns: nil for a pattern that is more than a path and all below it.
    func path(_ text: String) -> (path: String, isStripped: Bool)? {
        for (ending, rest) in Self.endings where text.hasSuffix(ending) {
            let path = String(text.dropLast(ending.count))
            return Self.isPlain(path) && (target == nil || target == rest) ? (path, target != nil) : nil
        }
        let path = text.hasSuffix("/*") ? String(text.dropLast()) : text
        guard Self.isPlain(path), target == nil || target == "/" else { return nil }
        return (path, target != nil)
    }

    private static func isPlain(_ path: String) -> Bool {
        (path.isEmpty || path.hasPrefix("/")) && !path.contains { "()[]{}|^$*?+\\".contains($0) }
    }

    /// - Returns: nil for what no route has a word for.
    private mutating func read(_ name: String, _ text: String) -> Word? {
        let done: Word = (.honoured, "")
        switch name {
        case "rewrite-target":
            target = text
            return text == "/"
                ? (.changed, "the route's path prefix is stripped, and the app receives the rest of the path") : done
        case "use-regex", "auth-realm": return done
        case "ssl-redirect", "force-ssl-redirect":
            guard text == "true" else {
                return (
                    .changed, "HTTP is redirected to HTTPS as soon as the route has a certificate that browsers trust"
                )
            }
            if name.hasPrefix("force") { spec.https = .only }
            return done
        case "proxy-body-size":
            do throws(CLIError) {
                let bytes = try SizeParser.bytes(text, flag: name)
                spec.bodyBytesMax = bytes == 0 ? nil : bytes
                return done
            } catch { return (.refused, error.message) }
        case "proxy-read-timeout":
            guard let seconds = Int(text), (1...86_400).contains(seconds) else {
                return (.refused, "must be from 1 to 86400 seconds")
            }
            spec.timeoutMilliseconds = seconds * 1000
            return done
        case "limit-rps":
            guard let rate = Int(text) else { return (.refused, "must be an integer") }
            spec.requestsPerSecond = rate
            return done
        case "affinity":
            spec.sticky = true
            return done
        case "backend-protocol":
            switch text.uppercased() {
            case "HTTP": return done
            case "GRPC":
                spec.http2 = true
                return done
            default: return (.refused, "the proxy connects to apps without TLS; make the app also accept plain HTTP")
            }
        case "whitelist-source-range", "allowlist-source-range":
            var ranges: [IPSubnet] = []
            for part in text.split(whereSeparator: { $0 == "," || $0 == " " }) {
                guard let range = IPSubnet(part) else {
                    return (.refused, "invalid address range `\(part)`")
                }
                ranges.append(range)
            }
            spec.allow = ranges
            return done
        case "ssl-passthrough":
            return text == "true"
                ? (.refused, "TLS is terminated on the nodes; make the app also accept connections without TLS") : done
        case "auth-secret-type": return text == "auth-file" ? done : (.refused, "only auth-file is supported")
        case "auth-type": return text == "basic" ? done : (.refused, "only basic authentication is supported")
        default: return nil
        }
    }

    /// `auth` of a Secret: lines of a password file.
    private mutating func users(_ node: KubeNode, _ name: String, _ object: KubeObject, _ draft: inout KubeDraft)
        -> Word
    {
        let secret = KubeData.name(.secret, name, "auth")
        spec.users = secret
        guard let source = draft.data.find(.secret, name, in: object.namespace) else {
            guard !name.contains("/") else { return (.refused, "the Secret must be in the same namespace") }
            draft.need(.secret, secret, in: object.namespace, node)
            return (.honoured, "")
        }
        guard let entry = source["auth"], entry.kind == .secret else {
            return (.refused, "Secret `\(name)` has no `auth` key with NAME:HASH lines")
        }
        let lines = String(utf8: entry.content ?? [])
        guard !lines.contains(":$apr1$"), !lines.contains(":{SHA}") else {
            return (
                .refused,
                "the password hash format is not supported, so every login would fail; create the hashes with "
                    + "`htpasswd -nB NAME`"
            )
        }
        return (.honoured, "")
    }
}
