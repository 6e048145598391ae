// SPDX-License-Identifier: Apache-2.0
internal import Backend
internal import DatabasePlan
internal import FeatureAPI
internal import Model
internal import Replication
internal import Secrets
internal import Store
internal import VolumeData

/// The passwords and bucket keys of databases. Only the leader uses this, because it needs the cluster key.
///
/// Replicas receive them with each heartbeat, so a change needs no restart.
struct DatabaseSecrets: Sendable {
    struct Delivery: Codable, Sendable {
        struct Keys: Codable, Sendable {
            var secret: String
            var id: String
            var key: String
            var token: String?
        }

        var replication: String
        /// Nil if the service sets its own.
        var password: String?
        /// The password of the role for apps; nil until its secret exists.
        var app: String?
        var buckets: [Keys] = []
    }

    let backend: NodeBackend

    static func newPassword() -> String { Hexadecimal.text((0..<20).map { _ in UInt8.random(in: 0...255) }) }

    func delivery(to database: Database, _ state: DatabaseState) async throws -> Delivery {
        guard let key = try await backend.calls.clusterKey(), let sealed = database.stored?.record.sealed else {
            throw Problem(.busy, "the leader does not have the cluster key yet", hint: "try again in a moment")
        }
        var delivery: Delivery = Delivery(replication: try key.open(sealed))
        if let name = database.view.passwordSecret {
            // Existing data keeps its password until a secret that was sealed with a lost key is set again.
            do { delivery.password = try await text(database.key(name)) } catch {
                if state.systemId == nil { throw error }
            }
        }
        if state.ownsAppSecret == true { delivery.app = try? await appPassword(of: database) }
        for name in state.bucketSecrets {
            // The replica reports keys that are missing or malformed. They must not cost it the lease.
            guard let content = try? await content(database.key(name)),
                let keys = try? BucketCredentials(content, of: database.key(name))
            else { continue }
            delivery.buckets.append(
                Delivery.Keys(secret: name, id: keys.id, key: keys.key.text, token: keys.token?.text))
        }
        return delivery
    }

    /// Keeps the secret with the connection URL in step with the password.
    func publishURL(of database: Database) async throws {
        if let name = database.view.passwordSecret, try await text(database.key(name)) == nil {
            _ = try await SecretStore(backend).putSecret(
                database.key(name), SecretBytes(Array(Self.newPassword().utf8)))
            return
        }
        let url: String = try await url(of: database.service.spec, database.view)
        _ = try await SecretStore(backend).putSecret(database.key(database.view.secret), SecretBytes(Array(url.utf8)))
    }

    /// The URL of the superuser.
    /// - Parameter new: the password, if its secret does not exist yet.
    func url(of spec: ServiceSpec, _ view: DatabaseView, new: String? = nil) async throws -> String {
        var password: String? = try await variable("POSTGRES_PASSWORD", of: spec, view)
        if let name = view.passwordSecret {
            password = try await text(ObjectKey(namespace: view.namespace, name: name)) ?? new
        }
        let user: String = try await variable("POSTGRES_USER", of: spec, view) ?? view.user
        let name: String = try await variable("POSTGRES_DB", of: spec, view) ?? user
        let login: String = percentEncoded(user) + (password.map { ":\(percentEncoded($0))" } ?? "")
        return "postgresql://\(login)@\(view.host):\(view.port)/\(percentEncoded(name))"
    }

    static func appSecret(of database: String) -> String { "\(database).app-url" }

    /// Keeps the secret with the URL for apps. It is also the only place of that password, so deleting it rotates the password.
    func publishAppURL(of database: Database) async throws {
        let key: ObjectKey = database.key(Self.appSecret(of: database.view.name))
        let exists: Bool = try await backend.state.read { try $0.newestSecret(key) != nil }
        guard let stored = database.stored, try await backend.calls.clusterKey() != nil else { return }
        if stored.state.ownsAppSecret != true {
            guard !exists else { return }
            var state: DatabaseState = stored.state
            state.ownsAppSecret = true
            try await backend.write(.records([try stored.replaced(by: state)]))
        }
        var password: String?
        do { password = try await appPassword(of: database) } catch {
            guard try await isUnreadable(key) else { throw error }
        }
        let (spec, view): (ServiceSpec, DatabaseView) = (database.service.spec, database.view)
        let user: String = try await variable("POSTGRES_USER", of: spec, view) ?? view.user
        let name: String = try await variable("POSTGRES_DB", of: spec, view) ?? user
        let url: String = Self.appURL(of: view, database: name, password: password)
        _ = try await SecretStore(backend).putSecret(key, SecretBytes(Array(url.utf8)))
    }

    /// - Parameter password: percent-encoded; nil for a new one.
    static func appURL(of view: DatabaseView, database: String, password: String? = nil) -> String {
        let login: String = "\(DatabaseService.appRole):\(password ?? newPassword())"
        return "postgresql://\(login)@\(view.host):\(view.port)/\(percentEncoded(database))"
    }

    /// Still percent-encoded. Nil if the secret is missing or is no URL for the role.
    private func appPassword(of database: Database) async throws -> String? {
        let start: String = "postgresql://\(DatabaseService.appRole):"
        guard let url = try await text(database.key(Self.appSecret(of: database.view.name))), url.hasPrefix(start)
        else { return nil }
        let password: Substring = url.dropFirst(start.count).prefix { $0 != "@" }
        return password.isEmpty ? nil : String(password)
    }

    private func isUnreadable(_ secret: ObjectKey) async throws -> Bool {
        guard let key = try await backend.calls.clusterKey(),
            let row = try await backend.state.read({ try $0.newestSecret(secret) })
        else { return false }
        return (try? key.open(row.sealedData)) == nil
    }

    /// Replaces a replication password that was sealed with a lost key. The primary sets the new one through its socket.
    func replaceUnreadablePassword(of database: Database) async throws {
        guard let stored = database.stored, let key = try await backend.calls.clusterKey(),
            stored.record.sealed.flatMap({ try? key.open($0) }) == nil
        else { return }
        let item: ChangeRecords.Item = try StoredState.records.put(
            stored.volume, stored.state, sealed: try key.seal(Self.newPassword()), over: stored.record)
        try await backend.write(.records([item]))
    }

    /// Reads `NAME` or `NAME_FILE`, as the official image does.
    private func variable(_ name: String, of spec: ServiceSpec, _ view: DatabaseView) async throws -> String? {
        if let value = spec.environment[name], !value.isEmpty { return value }
        let path: String = spec.environment["\(name)_FILE"] ?? ""
        guard let file = spec[.secret].first(where: { $0.variable == name || $0.target == path }) else { return nil }
        return try await text(ObjectKey(namespace: view.namespace, name: file.name))
    }

    private func text(_ key: ObjectKey) async throws -> String? {
        guard var bytes = try await content(key)?.bytes else { return nil }
        while bytes.last == UInt8(ascii: "\n") { bytes.removeLast() }
        return String(decoding: bytes, as: UTF8.self)
    }

    private func content(_ key: ObjectKey) async throws -> SecretBytes? {
        guard let row = try await backend.state.read({ try $0.newestSecret(key) }) else { return nil }
        return try SecretResponder(state: backend.state, files: backend.seal.files).open(row)
    }
}

extension DatabaseState {
    var bucketSecrets: Set<String> {
        let places: [DatabaseRepository?] = [backup?.repository, order?.repository, order?.rule?.repository]
        return Set(places.compactMap { $0?.bucket }.filter { !$0.isOfCluster }.map(\.credentials))
    }
}
