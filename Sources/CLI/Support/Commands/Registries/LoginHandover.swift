// SPDX-License-Identifier: Apache-2.0
package import APIClient
internal import APIModel
package import Console
package import Model

/// Gives the namespace the login that Docker has here for a registry that wants one or rejects the stored one, and tries
/// again.
package struct LoginHandover: LoginOffer {
    package let client: Client
    package let terminal: Terminal
    /// Docker config files from Kubernetes manifests, by the name of their Secret. They are tried first.
    package var pullSecrets: [String: SecretBytes] = [:]

    package init(client: Client, terminal: Terminal) {
        self.client = client
        self.terminal = terminal
    }

    private struct Found {
        var login: RegistryLogin
        var file: String
        var isFromHelper: Bool = false

        var description: String { "the login of `\(login.username)` from \(file)" }
    }

    private struct Saved {
        var login: RegistryLoginView
        /// It has replaced no other login.
        var isNew: Bool
    }

    /// - Parameters:
    ///   - request: is made again for each registry for which there was a login to hand over.
    ///   - clearing: takes away what stands in the way of lines on the terminal.
    /// - Throws: what the request throws; a login that could not be handed over is said beside it.
    package func retrying<Value: Sendable>(
        _ request: () async throws -> Value, clearing: () -> Void = {}
    ) async throws -> Value {
        var last: Saved?
        var tried: Set<String> = []
        while true {
            do { return try await request() } catch var refusal as CLIError {
                let registry = refusal.registry ?? (refusal.cause == .registryLogin ? refusal.subject?.name : nil)
                let isMissing = refusal.code == Problem.Code.imageNotFound.rawValue
                let isLimited = refusal.code == Problem.Code.registryUnreachable.rawValue
                if let last, last.isNew, registry == last.login.registry && !isLimited || isMissing {
                    try await remove(last)
                }
                // Work that another caller stored must not get this user's logins.
                guard let registry, client.limits == nil, tried.insert(registry).inserted else { throw refusal }
                // Only `registry login` shares a login.
                guard client.imageOwner != ScopedName.cluster else { throw refusal }
                clearing()
                guard let found = find(registry) else { throw refusal }
                do { last = try await save(found, for: registry, after: refusal) } catch let error as CLIError {
                    if error.code != Problem.Code.conflict.rawValue {
                        refusal.hint = "cannot use \(found.description): \(error.message)"
                    }
                    throw refusal
                }
            }
        }
    }

    private func save(_ found: Found, for registry: String, after refusal: CLIError) async throws -> Saved {
        var client = client
        var old: RegistryLoginView?
        if refusal.cause == .registryLogin, let namespace = refusal.subject?.namespace {
            let logins = try await client.call(RegistryAPI.list).value.items
            old = logins.first { $0.registry == registry && $0.namespace == namespace }
            if let old { client.imageOwner = old.namespace }
        }
        var body = RegistryLoginRequest(username: found.login.username, password: found.login.secret)
        // A mistyped image name is denied too. That must not replace a valid login with this user's personal one.
        if old != nil, !found.isFromHelper || old?.username != body.username { body.keepsValid = true }
        let saved = try await client.call(RegistryAPI.put, registry, body: body).value
        let place = saved.namespace.map { "namespace `\($0)`" } ?? "the cluster"
        let need = refusal.code == Problem.Code.registryDenied.rawValue ? "requires a login" : "limits anonymous pulls"
        let note =
            old == nil
            ? "\(registry) \(need): saved \(found.description) in \(place); to remove it: hivemind registry "
                + "logout \(registry)\(saved.namespace.map { ObjectKey.flag(namespace: $0) } ?? "")"
            : "\(registry) rejected the stored login: replaced it with \(found.description)"
        terminal.note(note.printable)
        return Saved(login: saved, isNew: old == nil)
    }

    /// Some registries answer "denied" for an image that does not exist, so the login is not needed after all.
    private func remove(_ saved: Saved) async throws {
        var client = client
        client.imageOwner = saved.login.namespace
        do {
            _ = try await client.send(RegistryAPI.delete, saved.login.registry)
            terminal.note("the login did not grant access to the image and was removed from the cluster")
        } catch let kept as CLIError {
            terminal.note(
                "warning: the login did not grant access to the image and cannot be removed from the "
                    + "cluster: \(kept.message.printable)")
        }
    }

    /// Whether there is any place to look for a login.
    package var hasSources: Bool {
        !pullSecrets.isEmpty || DockerFile.all(terminal).contains { (try? terminal.readFile(.file($0.path))) != nil }
    }

    func login(for registry: String) -> RegistryLogin? { find(registry)?.login }

    /// The first one that Docker would use here.
    private func find(_ registry: String) -> Found? {
        for (name, content) in pullSecrets.sorted(on: \.key) {
            for case .login(let login) in (try? DockerConfig(content.bytes))?.sources(of: registry) ?? [] {
                return Found(login: login, file: "Secret `\(name)`")
            }
        }
        for file in DockerFile.all(terminal) {
            // Absent, or not ours to read: then there is nothing to hand over.
            guard let bytes = try? terminal.readFile(.file(file.path)) else { continue }
            guard let config = try? DockerConfig(bytes) else {
                terminal.note("warning: ignoring \(file.path.printable): not a valid Docker config file")
                continue
            }
            for source in config.sources(of: registry) {
                guard let login = login(source, file) else { continue }
                return Found(login: login, file: file.path, isFromHelper: source != .login(login))
            }
        }
        return nil
    }

    private func login(_ source: DockerConfig.Source, _ file: DockerFile) -> RegistryLogin? {
        switch source {
        case .login(let login): return login
        case .helper(let name, let servers):
            guard file.isOwn else { return nil }
            for server in servers {
                do {
                    if let login = try terminal.askCredentialHelper(name, server) { return login }
                } catch {
                    terminal.note("warning: \(error.message.printable)")
                    return nil
                }
            }
            return nil
        }
    }
}

/// A `config.json` of Docker.
struct DockerFile: Hashable, Sendable {
    var path: String
    /// It belongs to the user who runs this program, so its credential helpers may be run.
    var isOwn: Bool

    /// `$DOCKER_CONFIG`, else the one in the home directory, then that of the user who called sudo.
    static func all(_ terminal: Terminal) -> [DockerFile] {
        if let directory = terminal.setting("DOCKER_CONFIG") {
            return [DockerFile(path: "\(directory)/config.json", isOwn: true)]
        }
        var files: [DockerFile] = []
        if let home = terminal.setting("HOME") {
            files.append(DockerFile(path: "\(home)/.docker/config.json", isOwn: true))
        }
        if let user = terminal.setting("SUDO_USER"), let home = terminal.homeDirectory(user) {
            let path = "\(home)/.docker/config.json"
            if !files.contains(where: { $0.path == path }) { files.append(DockerFile(path: path, isOwn: false)) }
        }
        return files
    }
}
