// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import DockerReading
internal import FoundationEssentials
internal import HTTPAPI
package import Model

/// The registry logins that Docker's clients send with a pull or a push. They are never stored.
package final class ClientLogins: Sendable {
    /// By registry. Only the tasks of the client's own transfer see its login.
    @TaskLocal private static var sent: [String: RegistryLogin] = [:]

    package init() {}

    /// - Parameter registry: as in `LoginSource`.
    package func find(_ registry: String) -> RegistryLogin? {
        RegistryLogin.isExact ? nil : Self.sent[ScopedName(registry).name]
    }

    static func isSent(with request: DockerRequest) throws -> Bool {
        try login(inHeader: request.header("X-Registry-Auth") ?? "") != nil
    }

    func using<Value>(_ request: DockerRequest, for image: String, _ transfer: () async throws -> Value) async throws
        -> Value
    {
        guard let login = try Self.login(inHeader: request.header("X-Registry-Auth") ?? "") else {
            return try await transfer()
        }
        return try await Self.$sent.withValue([RegistryName.of(image: image): login]) { try await transfer() }
    }

    /// Go matches the keys without regard to case, and clients rely on that.
    static func field(_ name: String, of auth: JSONValue) -> String? {
        auth.textMap.first { $0.key.lowercased() == name && !$0.value.isEmpty }?.value
    }

    static func login(_ auth: JSONValue) -> RegistryLogin? {
        if let token = field("identitytoken", of: auth) {
            return RegistryLogin(username: RegistryLogin.tokenUser, secret: Secret(token))
        }
        guard let user = field("username", of: auth), let password = field("password", of: auth) else { return nil }
        return RegistryLogin(username: user, secret: Secret(password))
    }

    private static func login(inHeader text: String) throws -> RegistryLogin? {
        guard !text.isEmpty, text != "null" else { return nil }
        var plain: String = text.replacingBytes("-", with: "+").replacingBytes("_", with: "/")
        while plain.utf8.count % 4 != 0 { plain += "=" }
        guard let data = Data(base64Encoded: plain),
            let auth = JSONValue(parsing: String(decoding: data, as: UTF8.self))
        else {
            throw DockerError(400, "invalid X-Registry-Auth header: expected JSON in Base64")
        }
        return login(auth)
    }
}
