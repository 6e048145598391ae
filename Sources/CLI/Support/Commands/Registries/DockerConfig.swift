// SPDX-License-Identifier: Apache-2.0
internal import FoundationEssentials
internal import Model

/// Docker's `config.json`, as far as it is about logins.
struct DockerConfig: Decodable, Sendable {
    struct Entry: Decodable, Sendable {
        /// Base64 of `user:password`.
        var auth: Secret?
        var username: String?
        var password: Secret?
        var identitytoken: Secret?
    }

    /// By the name used at `docker login`, an address or a host. Empty where a helper keeps the secret.
    var auths: [String: Entry]?
    /// Name of the helper for a registry.
    var credHelpers: [String: String]?
    /// Name of the helper for all others.
    var credsStore: String?

    /// Where the secret of a registry is.
    enum Source: Hashable, Sendable {
        case login(RegistryLogin)
        /// `docker-credential-NAME`, and what it may know the registry as, the likeliest first.
        case helper(name: String, servers: [String])
    }

    /// - Throws: what JSON throws.
    init(_ bytes: [UInt8]) throws { self = try JSON.decodeExact(Self.self, from: Data(bytes)) }

    /// Places to look in, as Docker does: the registry's own helper or the one for all, then the file itself.
    /// - Parameter registry: canonical name.
    func sources(of registry: String) -> [Source] {
        func isMeant(_ name: String) -> Bool { RegistryName.canonical(RegistryName.host(of: name)) == registry }
        let keys = (auths ?? [:]).keys.filter(isMeant).sorted()
        let own = (credHelpers ?? [:]).filter { isMeant($0.key) }.min { $0.key < $1.key }?.value
        var sources: [Source] = []
        if let helper = own ?? credsStore, !helper.isEmpty {
            let standard = registry == RegistryName.hub ? "https://index.docker.io/v1/" : registry
            sources.append(.helper(name: helper, servers: [standard] + keys.filter { $0 != standard }))
        }
        return sources + keys.compactMap { auths?[$0]?.login }.prefix(1).map { Source.login($0) }
    }
}

extension DockerConfig.Entry {
    /// Nil when there is no secret in it.
    var login: RegistryLogin? {
        if let identitytoken, !identitytoken.text.isEmpty {
            return RegistryLogin(username: RegistryLogin.tokenUser, secret: identitytoken)
        }
        if let username, let password, !username.isEmpty, !password.text.isEmpty {
            return RegistryLogin(username: username, secret: password)
        }
        guard let auth, let data = Data(base64Encoded: auth.text) else { return nil }
        let text = String(decoding: data, as: UTF8.self)
        guard let colon = text.firstIndex(of: ":") else { return nil }
        // Some versions of Docker append zero bytes.
        let secret = text[text.index(after: colon)...].prefix { $0 != "\0" }
        guard colon > text.startIndex, !secret.isEmpty else { return nil }
        return RegistryLogin(username: String(text[..<colon]), secret: Secret(String(secret)))
    }
}
