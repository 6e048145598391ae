// SPDX-License-Identifier: Apache-2.0
internal import AWSSigning
internal import BaseText
internal import DaemonSupport
internal import FeatureAPI
internal import FoundationEssentials
internal import HTTPClient
internal import Model
internal import VolumeData

/// Reads the value of a secret from its external store.
///
/// Viewers see the errors, so they never repeat a reply. The same fault always has the same text, because each new
/// text is a write to the Raft log.
struct StoreClient: Sendable {
    private static let unrestricted = HTTPClient(transfersMax: 16, proxies: .environment())
    private static let restricted: HTTPClient = unrestricted.avoidingLocalAddresses()
    private static let secondsMax: Int = 8

    let source: SecretSource
    let key: ObjectKey

    /// Scheduled and forwarded refreshes have no caller whose share they could use.
    var share: String { HTTPClient.share ?? key.namespace }

    func read() async throws -> SecretBytes {
        let bytes: [UInt8]
        switch source.request.kind {
        case .vault: bytes = try await readVault()
        case .aws: bytes = try field(of: try await readAWS())
        case .url:
            var request = HTTPRequest(url: source.url)
            request.headers["Authorization"] = source.token.map { "Bearer \($0)" }
            bytes = try field(of: try body(of: try await send(request)))
        }
        // An empty reply is more likely a fault than a password.
        guard !bytes.isEmpty else { throw fault("returned an empty value") }
        guard bytes.count <= Validation.secretBytesMax else { throw tooLarge }
        return SecretBytes(bytes)
    }

    // MARK: - Vault and OpenBao

    private func readVault() async throws -> [UInt8] {
        var path: String = source.request.path ?? ""
        // As in `vault kv get`: version 2 of the KV engine has `data/` between the mount and the rest of the path.
        let lookup: HTTPResponse = try await vault("GET", "sys/internal/ui/mounts/\(path)")
        if lookup.status >= 500 { _ = try body(of: lookup) }
        let mount: JSONValue = Self.json(lookup.body)?["data"] ?? .null
        if mount.member(["options", "version"]).text == "2", let prefix: String = mount["path"]?.text,
            path.hasPrefix(prefix), !path.hasPrefix(prefix + "data/")
        {
            path = prefix + "data/" + String(path.dropFirst(prefix.count))
        }
        let reply: JSONValue = Self.json(try body(of: try await vault("GET", path))) ?? .null
        guard let data: JSONValue = reply["data"] else {
            throw fault("did not return a Vault secret", hint: "check the address of the server")
        }
        // Each read of a dynamic secret would create credentials and restart the apps.
        guard (reply["lease_id"]?.text ?? "").isEmpty else {
            throw fault("returned a dynamic secret, which is not supported", hint: "use a path of a KV engine")
        }
        var fields: JSONValue = data
        if case .object? = data["metadata"], let inner: JSONValue = data["data"] { fields = inner }
        let value: [UInt8] = try member(of: fields)
        // This keeps a periodic token alive. Other tokens may not be renewable, which is no fault.
        _ = try? await vault("POST", "auth/token/renew-self")
        return value
    }

    private func vault(_ method: String, _ path: String) async throws -> HTTPResponse {
        var request = HTTPRequest(method: method, url: "\(source.url)/v1/\(percentEncoded(path, keeping: "/"))")
        request.headers["X-Vault-Token"] = source.token
        request.headers["X-Vault-Namespace"] = source.request.vaultNamespace
        if method == "POST" { request.body = .bytes(Array("{}".utf8)) }
        return try await send(request)
    }

    // MARK: - AWS Secrets Manager

    private func readAWS() async throws -> [UInt8] {
        let file = SecretBytes(Array((source.request.credentials?.text ?? "").utf8))
        guard let credentials: BucketCredentials = try? BucketCredentials(file, of: key) else {
            throw Problem(
                .badRequest, "`credentials` does not contain AWS access keys",
                hint: "use an AWS credentials file, or the key id and secret key on separate lines")
        }
        let content: [UInt8] = Array(JSONValue.object(["SecretId": .text(source.request.path ?? "")]).jsonText.utf8)
        let signature = RequestSignature(
            credentials: credentials, region: source.request.region ?? "", time: Clock.now())
        let fields: [RequestSignature.Field] = signature.headers(
            "POST", "/", query: "", authority: source.authority,
            [("content-type", "application/x-amz-json-1.1"), ("x-amz-target", "secretsmanager.GetSecretValue")],
            digest: RequestSignature.digest(content), service: "secretsmanager")
        var request = HTTPRequest(method: "POST", url: source.url + "/", body: .bytes(content))
        for field in fields { request.headers[field.name] = field.value }
        // libcurl would leave out a default port, which the signature contains.
        request.headers["Host"] = source.authority
        var response: HTTPResponse = try await send(request)
        let reply: JSONValue = Self.json(response.body) ?? .null
        // AWS reports most errors with status 400 and a type.
        if response.status == 400, let type: String = reply["__type"]?.text {
            if type.hasSuffix("ResourceNotFoundException") { throw absent }
            let denials: [String] = ["AccessDenied", "UnrecognizedClient", "InvalidSignature", "ExpiredToken"]
            if denials.contains(where: { type.hasSuffix($0 + "Exception") }) { response.status = 403 }
        }
        _ = try body(of: response)
        if let text: String = reply["SecretString"]?.text { return Array(text.utf8) }
        guard let binary: SecretBytes = reply["SecretBinary"]?.text.flatMap({ SecretBytes(base64: Secret($0)) }) else {
            throw fault("did not return an AWS secret", hint: "check the address of the server")
        }
        return binary.bytes
    }

    // MARK: - Requests and replies

    private func send(_ plain: HTTPRequest) async throws -> HTTPResponse {
        var request: HTTPRequest = plain
        // A redirect would take the credentials to another server.
        request.followsRedirects = false
        request.limits = HTTPLimits(
            connect: .seconds(5), total: .seconds(Self.secondsMax), bodyBytesMax: 4 * Validation.secretBytesMax)
        if let authorities: String = source.request.ca { request.trust = .authorities(authorities) }
        let client: HTTPClient = source.owner == nil ? Self.unrestricted : Self.restricted
        do throws(HTTPError) {
            return try await client.counted(in: share).send(request)
        } catch {
            let hint: String = "check that the store is running, and that every voter can reach it"
            switch error.code {
            case .cancelled: throw CancellationError()
            case .tooLarge: throw tooLarge
            case .timeout: throw fault("did not respond in time", .busy, hint: hint)
            case .couldNotConnect:
                throw fault(error.isHostUnknown ? "has an unknown host name" : "is unreachable", .busy, hint: hint)
            case .connectionLost: throw fault("closed the connection, or does not speak HTTP", .busy, hint: hint)
            case .tls:
                throw fault(
                    "has no trusted TLS certificate", hint: "check the host name, or give its CA with --ca-file")
            case .badRequest, .libraryMissing, .tooManyRedirects, .status:
                let text: String = error.message.replacing(request.url, with: source.shownURL)
                throw Problem(error.code == .badRequest ? .badRequest : .internal, text, hint: error.hint)
            }
        }
    }

    private func body(of response: HTTPResponse) throws(Problem) -> [UInt8] {
        switch response.status {
        case 200: return response.body
        case 401, 403:
            let more: String = source.request.kind == .vault ? "; HCP Vault needs --vault-namespace admin" : ""
            throw fault("denied access", hint: "check that the credentials are valid and may read the secret" + more)
        case 404: throw absent
        case 300..<400: throw fault("returned a redirect, which is not followed", hint: "use the final address")
        default: throw fault("returned HTTP status \(response.status)", .busy, hint: "check the store's own log")
        }
    }

    /// The whole document, unless the source names a field.
    private func field(of document: [UInt8]) throws(Problem) -> [UInt8] {
        guard source.request.field != nil else { return document }
        guard let json: JSONValue = Self.json(document) else {
            throw fault("did not return JSON", hint: "omit --field to use the whole value")
        }
        return try member(of: json)
    }

    private func member(of json: JSONValue) throws(Problem) -> [UInt8] {
        let name: String = source.request.field ?? ""
        let value: JSONValue = json[name] ?? json.member(name.split(separator: ".").map { String($0) })
        guard value != .null, value != json else {
            throw fault("has no field \(Validation.shown(name)) in this secret", hint: "check --field")
        }
        return Array(value.plainText.utf8)
    }

    private static func json(_ bytes: [UInt8]) -> JSONValue? {
        JSONValue(parsing: String(utf8: bytes))
    }

    private var absent: Problem { fault("does not have this secret", hint: "check its path") }
    private var tooLarge: Problem { fault("returned more than \(Validation.secretBytesMax) bytes") }

    private func fault(_ text: String, _ code: Problem.Code = .invalidSpec, hint: String? = nil) -> Problem {
        Problem(code, "the store at \(source.authority) \(text)", hint: hint ?? "check the value in the store")
    }
}
