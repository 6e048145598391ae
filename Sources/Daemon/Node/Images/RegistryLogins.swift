// SPDX-License-Identifier: Apache-2.0
package import Model
package import Secrets
internal import Store
internal import Synchronization

/// Logins of registries for this node: encrypted in the state, in clear in its memory for some minutes.
///
/// A node that votes decrypts them itself; any other gets the one it needs from a voter.
package final class RegistryLogins: Sendable {
    static let life = Duration.seconds(300)
    private static let heldMax = 1000

    private struct Held {
        var login: RegistryLogin
        /// Of the row it came from.
        var version: UInt64
        var until: ContinuousClock.Instant
    }

    private let state: StateMachine
    private let seal: ClusterSeal
    private let helpers: CredentialPrograms?
    private let held = Mutex<[String: Held]>([:])

    package init(seal: ClusterSeal, helpers: CredentialPrograms? = nil) {
        self.helpers = helpers
        state = seal.state
        self.seal = seal
    }

    /// For the runtime: see `LoginSource`.
    /// The order is a namespace's own login, the node's credential helper, and the cluster's login.
    /// - Throws: when there is one and no node opens it now, or when the helper fails and no login is stored.
    package func find(_ registry: String, refused: RegistryLogin?) async throws -> RegistryLogin? {
        if RegistryLogin.isExact { return try await stored(registry) }
        let scoped = ScopedName(registry)
        if scoped.owner != nil, let own = try await stored(registry, refused: refused) { return own }
        do {
            // The node's identity is only for pulls.
            if !RegistryLogin.isForPush, let login = try await helpers?.login(for: registry, refused: refused) {
                return login
            }
        } catch let fault as LoginFault {
            guard let shared = try await stored(scoped.name, refused: refused) else { throw fault }
            return shared
        }
        return try await stored(scoped.name, refused: refused)
    }

    /// The login that is stored under exactly this name.
    package func stored(_ registry: String, refused: RegistryLogin? = nil) async throws -> RegistryLogin? {
        guard let row = try await state.read({ try $0.registryLogin(registry) }) else {
            held.withLock { $0[registry] = nil }
            return nil
        }
        let known = held.withLock { $0[registry] }
        if let known, refused == nil, known.version == row.version, known.until > .now { return known.login }
        let login = try await open(row)
        held.withLock { held in
            if held.count >= Self.heldMax { held = [:] }
            held[registry] = Held(login: login, version: row.version, until: .now + Self.life)
        }
        return login
    }

    private func open(_ row: RegistryLoginRow) async throws -> RegistryLogin {
        let responder = LoginResponder(state: state, files: seal.files)
        do {
            return try await seal.open(
                SealCall.login(.open(registry: row.registry, version: row.version)), result: \.login,
                here: { try responder.open(row) })
        } catch let fault as ClusterSeal.Fault {
            throw LoginFault(
                "no node can decrypt the login for registry \(row.registry)\(fault.text)",
                hint:
                    "if the cluster key is lost, log in again: hivemind registry login \(ScopedName(row.registry).name) "
                    + "-u \(row.username)"
            )
        }
    }
}

/// There is a login, but no node can decrypt it now.
struct LoginFault: ReasonError {
    var reason: Reason
    init(_ message: String, hint: String) { reason = Reason(.registryUnreachable, message, hint: hint) }
}
