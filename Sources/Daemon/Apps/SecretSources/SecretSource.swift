// SPDX-License-Identifier: Apache-2.0
internal import FeatureAPI
internal import HTTPAPI
internal import Idioms
internal import Model

/// Where a secret comes from, and who linked it. The state keeps it encrypted, because it contains credentials.
struct SecretSource: Codable, Sendable {
    /// A caller with limited permissions, for old links without a grant.
    struct Owner: Codable, Sendable {
        var kind: String
        var name: String
        var token: String?
        var namespace: String?
        var without: [APIRight]
    }

    static let refreshMilliseconds: ClosedRange<Int64> = 5_000...(30 * 86_400_000)

    var request: SecretSourceRequest
    /// The URL of the document, or that of the server without a final slash.
    var url: String
    var intervalMilliseconds: Int64
    /// Nil if the caller could also run anything on a node.
    var owner: Owner?

    /// - Throws: `badRequest` or `forbidden`. The message repeats neither the credentials nor the URL.
    init(_ request: SecretSourceRequest, by caller: Caller) throws(Problem) {
        try Self.checkFields(request)
        self.request = request
        url = try Problem.at("url", Self.checkedURL(request))
        intervalMilliseconds = try Problem.at("refresh", Self.interval(request.refresh ?? "5m"))
        try limit(to: caller)
    }

    /// Makes the store's client as restricted as the caller.
    mutating func limit(to caller: Caller) throws(Problem) {
        try Self.permit(caller, url: url, hasCA: request.ca != nil)
        let limited = Owner(
            kind: caller.kind.rawValue, name: caller.name, token: caller.token, namespace: caller.namespace,
            without: caller.without)
        owner = caller.isRestricted ? limited : nil
    }

    static func permit(_ caller: Caller, url: String, hasCA: Bool) throws(Problem) {
        // As for backups: a server without a trusted certificate may be a service that only the node may reach.
        guard caller.isRestricted, !url.hasPrefix("https://") || hasCA else { return }
        throw Problem(
            .forbidden, "\(caller) may link secrets only to https servers with a certificate that the node trusts",
            hint: "use https without a CA of your own, or ask an operator whose token has no limits")
    }

    /// The identity that writes the refreshed value of a link without a grant.
    var caller: Caller {
        Caller(
            kind: owner.flatMap { Caller.Kind(rawValue: $0.kind) } ?? .socket, name: owner?.name ?? "",
            token: owner?.token, role: .operator, namespace: owner?.namespace, without: owner?.without ?? [])
    }

    /// Without the query, which may contain a credential.
    var shownURL: String { String(url.prefix { $0 != "?" }) }

    var view: SecretSourceView {
        SecretSourceView(
            kind: request.kind.rawValue, url: request.path.map { "\(url)/\($0)" } ?? shownURL, field: request.field,
            refresh: DurationText.text(milliseconds: intervalMilliseconds))
    }

    /// The credentials as one word, without the line break that ends a file.
    var token: String? { Self.words(request.credentials).first.map { String($0) } }

    /// The host and port.
    var authority: String { Self.authority(of: url) }

    private static func authority(of url: String) -> String {
        String(url.drop { $0 != "/" }.dropFirst(2).prefix { $0 != "/" && $0 != "?" })
    }

    private static func words(_ secret: Secret?) -> [Substring] {
        (secret?.text ?? "").split(whereSeparator: \.isWhitespace)
    }

    private static func isVisibleASCII(_ text: some StringProtocol) -> Bool {
        text.utf8.allSatisfy { $0 > 32 && $0 < 127 }
    }

    private static func checkFields(_ request: SecretSourceRequest) throws(Problem) {
        let kind: SecretSourceRequest.Kind = request.kind
        let fields: [(name: String, text: String?, isRequired: Bool, isAllowed: Bool, bytesMax: Int)] = [
            ("url", request.url, kind != .aws, true, 4_096),
            ("path", request.path, kind != .url, kind != .url, 1_024),
            ("field", request.field, kind == .vault, true, 256),
            ("region", request.region, kind == .aws, kind == .aws, 64),
            ("vault_namespace", request.vaultNamespace, false, kind == .vault, 512),
            ("credentials", request.credentials?.text, kind != .url, true, 16_384),
            ("ca", request.ca, false, true, 65_536),
        ]
        for field in fields {
            guard let text: String = field.text else {
                guard field.isRequired else { continue }
                throw invalid("a source of kind `\(kind.rawValue)` needs `\(field.name)`").at(field.name)
            }
            guard field.isAllowed else {
                throw invalid("a source of kind `\(kind.rawValue)` has no `\(field.name)`").at(field.name)
            }
            guard (1...field.bytesMax).contains(text.utf8.count) else {
                throw invalid("`\(field.name)` must have 1 to \(field.bytesMax) bytes").at(field.name)
            }
        }
        let names: String = (request.path ?? "") + (request.field ?? "")
        guard names.unicodeScalars.allSatisfy({ $0.properties.generalCategory != .control }) else {
            throw invalid("`path` and `field` must not contain control characters").at("path")
        }
        let parts: [Substring] = request.path?.parts(between: "/") ?? []
        guard kind != .vault || !parts.contains(where: { $0.isEmpty || $0 == "." || $0 == ".." }) else {
            throw invalid("`path` must be a Vault path such as secret/db").at("path")
        }
        guard (request.region ?? "").allSatisfy({ $0.isASCII && ($0.isLowercase || $0.isNumber || $0 == "-") }) else {
            throw invalid("`region` must be an AWS region such as eu-west-1").at("region")
        }
        guard isVisibleASCII(request.vaultNamespace ?? "") else {
            throw invalid("`vault_namespace` must be a Vault namespace such as admin/shop").at("vault_namespace")
        }
        let token: [Substring] = words(request.credentials)
        guard kind == .aws || request.credentials == nil || (token.count == 1 && isVisibleASCII(token[0])) else {
            throw invalid("`credentials` must be one token without spaces").at("credentials")
        }
    }

    private static func checkedURL(_ request: SecretSourceRequest) throws(Problem) -> String {
        let region: String = request.region ?? ""
        let domain: String = region.hasPrefix("cn-") ? "amazonaws.com.cn" : "amazonaws.com"
        var url: String = request.url ?? "https://secretsmanager.\(region).\(domain)"
        let host: String = authority(of: url)
        guard url.hasPrefix("https://") || url.hasPrefix("http://"), isVisibleASCII(url), !host.isEmpty,
            !url.contains("#"), !host.contains("\\")
        else { throw invalid("`url` must be an http or https URL without spaces or a fragment") }
        guard !host.contains("@") else { throw invalid("`url` must not contain a user name or password") }
        guard request.kind != .url else { return url }
        while url.hasSuffix("/") { url.removeLast() }
        guard !url.contains("?"), request.kind == .vault || url.hasSuffix("//" + host) else {
            throw invalid("`url` must be the address of the server, such as https://store.example.com:8200")
        }
        return url
    }

    private static func interval(_ text: String) throws(Problem) -> Int64 {
        guard let value: Int64 = try? DurationText.milliseconds(text), refreshMilliseconds.contains(value) else {
            throw invalid("`refresh` must be a duration from 5s to 30d")
        }
        return value
    }

    private static func invalid(_ message: String) -> Problem {
        Problem(.badRequest, message, hint: "see the examples in `hivemind secret link --help`")
    }
}
