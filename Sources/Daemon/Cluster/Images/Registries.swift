// SPDX-License-Identifier: Apache-2.0
package import APIModel
package import Backend
internal import Images
internal import Model
internal import Store

/// Logins of registries: tried here, kept in the state for every node.
package struct Registries: Sendable {
    let backend: NodeBackend

    package init(_ backend: NodeBackend) { self.backend = backend }

    static let registryUserBytesMax = 256
    /// Tokens of some clouds have several KiB.
    static let registrySecretBytesMax = 32 << 10

    /// - Parameter owner: only those of this namespace; nil for all.
    package func registryLogins(of owner: String? = nil) async throws -> ItemList<RegistryLoginView> {
        try await backend.list {
            try $0.registryLogins().map { RegistryLoginView($0) }.filter { owner == nil || $0.namespace == owner }
        }
    }

    /// Stores the login once the registry has accepted it.
    /// - Parameter registry: a canonical name, or a `ScopedName` of one.
    /// - Throws: `registryDenied` when it did not.
    package func putRegistryLogin(_ registry: String, _ request: RegistryLoginRequest) async throws -> RegistryLoginView
    {
        let login = RegistryLogin(username: request.username, secret: request.password)
        try Self.check(login)
        if request.keepsValid == true { try await requireNoValidLogin(for: registry) }
        do { try await backend.effects.runtime.check(login, for: registry) } catch { throw backend.problem(for: error) }
        var row = RegistryLoginRow(
            registry: registry, username: login.username, sealedSecret: try await backend.seal.seal(login.secret))
        row.version = try await backend.write(.putRegistryLogin(row)).index
        backend.log.notice(
            "registry login stored", metadata: ["registry": "\(registry)", "user": "\(login.username)"])
        return RegistryLoginView(row)
    }

    private func requireNoValidLogin(for registry: String) async throws {
        try await backend.catchUp()
        do {
            guard let stored = try await RegistryLogins(seal: backend.seal).stored(registry) else { return }
            try await backend.effects.runtime.check(stored, for: registry)
        } catch {
            if reason(for: error).code == .registryDenied { return }
            throw backend.problem(for: error)
        }
        throw Problem(
            .conflict, "registry \(ScopedName(registry).name) still accepts the stored login",
            hint: "to replace it, use `hivemind registry login`")
    }

    package func removeRegistryLogin(_ registry: String) async throws -> UInt64 {
        guard try await backend.state.read({ try $0.registryLogin(registry) }) != nil else {
            let scoped = ScopedName(registry), owner = scoped.owner.map { "namespace `\($0)`" } ?? "the cluster"
            throw Problem(
                .notFound, "\(owner) has no login for \(scoped.name)",
                hint: "run `hivemind registry ls` to list the registry logins")
        }
        let index = try await backend.write(.removeRegistryLogin(RegistryLoginChange(registry: registry))).index
        backend.log.notice("registry login removed", metadata: ["registry": "\(registry)"])
        return index
    }

    private static func check(_ login: RegistryLogin) throws(Problem) {
        let isUser =
            (1...registryUserBytesMax).contains(login.username.utf8.count)
            // What comes before the first colon is the user.
            && login.username.unicodeScalars.allSatisfy { $0.value >= 32 && $0.value != 127 && $0 != ":" }
        guard isUser else {
            throw Problem(
                .badRequest, "invalid registry user \(Validation.shown(login.username))",
                hint: "use one line of at most \(registryUserBytesMax) bytes without a colon"
            ).at("username")
        }
        guard (1...registrySecretBytesMax).contains(login.secret.text.utf8.count) else {
            throw Problem(
                .badRequest, "the password is empty or longer than \(registrySecretBytesMax) bytes",
                hint: "specify the password or an access token"
            ).at("password")
        }
    }
}

extension RegistryLoginView {
    init(_ row: RegistryLoginRow) {
        let scoped = ScopedName(row.registry)
        self.init(registry: scoped.name, username: row.username, version: row.version)
        namespace = scoped.owner
    }
}
