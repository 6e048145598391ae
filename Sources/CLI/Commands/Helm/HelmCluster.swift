// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import CommandSupport
internal import Console
internal import Deploys
internal import FeatureAPI
internal import Model
internal import ResourceAPI

/// Reads a release, and the objects that its chart sees.
struct HelmCluster: Sendable {
    private(set) var key: ObjectKey
    let output: Output
    let client: @Sendable (_ namespace: String?) -> Client

    init(_ name: String, _ global: GlobalOptions, _ scope: NamespaceOption) throws {
        let standard: String = global.client(scope).namespace ?? ObjectKey.defaultNamespace
        key = ObjectKey(namespace: standard, name: name)
        output = try global.result(scope)
        client = global.clients(standard: scope.namespace)
        do throws(Problem) { try Validation.key(key, kind: "release") } catch { throw CLIError(error) }
    }

    var terminal: Terminal { output.terminal }
    var host: ManifestHost { ManifestHost(output: output.status, client: client) }
    var objects: ReleaseObjects { ReleaseObjects(key, host) }

    /// The same with the namespace that the daemon will use: a token that is limited to one implies it.
    func resolved() async throws -> HelmCluster {
        guard client(nil).namespace == nil else { return self }
        let own: String? = try await client(nil).call(TokenAPI.whoAmI).value.namespace
        var copy: HelmCluster = self
        copy.key = ObjectKey(namespace: own ?? key.namespace, name: key.name)
        return copy
    }

    var takeOverCommand: String { "hivemind auth grant take helm/\(key.name)\(output.context)" }

    // MARK: - Releases

    func release() async throws -> HelmRelease { try await client(nil).call(HelmAPI.get, key.name).value }

    /// Waits while the daemon finishes the operation of a command that was killed, or until an abandoned lock expires.
    /// - Parameters:
    ///   - timeout: limits the wait for the daemon.
    ///   - mayStop: decides whether to stop the daemon's operation if it takes longer than a lock lasts.
    /// - Returns: nil if there is no such release.
    /// - Throws: a conflict if a running command holds the lock.
    func unlockedRelease(timeout: Duration, mayStop: (HelmRelease.Operation) throws -> Bool = { _ in false })
        async throws -> HelmRelease?
    {
        let start = terminal.elapsed(), lockTime = Duration.milliseconds(HelmRelease.lockMilliseconds)
        var seen: HelmRelease.Operation?
        var isDetached = false, isDecided = false
        var end = start + lockTime * 2
        while true {
            guard let release: HelmRelease = try await ifFound({ try await self.release() }) else { return nil }
            guard let operation: HelmRelease.Operation = release.operation else { return release }
            if !isDetached, operation.detached == true {
                isDetached = true
                end = max(end, start + timeout)
                output.note("waiting for the daemon to finish the \(operation.action.rawValue) of an earlier command")
            }
            guard isDetached || operation == seen ?? operation, terminal.elapsed() < end else {
                throw CLIError(release.busy(operation))
            }
            if operation.detached == true, !isDecided, terminal.elapsed() - start > lockTime {
                isDecided = true
                if try mayStop(operation) {
                    try await stop(operation)
                    end = terminal.elapsed() + lockTime * 2
                }
            }
            if seen == nil, !isDetached {
                output.note("release `\(key.name)` is locked; checking whether its command still runs")
            }
            seen = operation
            try await terminal.sleep(.milliseconds(250))
        }
    }

    /// The same for a rollback or an uninstall, which must be able to replace an operation that hangs.
    func unlockedRelease(timeout: Duration, isDryRun: Bool, yes: Bool) async throws -> HelmRelease? {
        try await unlockedRelease(timeout: timeout) { operation in
            guard !isDryRun else { return false }
            if terminal.canAsk { try terminal.confirm("stop the unfinished \(operation.action.rawValue)", yes: yes) }
            return true
        }
    }

    /// The daemon loses its lock, and stops at its next renewal. The lock then expires.
    private func stop(_ operation: HelmRelease.Operation) async throws {
        output.note("stopping the unfinished \(operation.action.rawValue)")
        do {
            _ = try await client(nil).send(HelmAPI.renew, key.name, body: HelmRenew(id: operation.id, revoke: true))
        } catch  where error.hasExit(.conflict) {
            // The operation has just ended.
        }
    }

    func revision(_ number: Int, of release: HelmRelease) throws -> HelmRelease.Revision {
        guard let found = release.history.first(where: { $0.revision == number }) else {
            throw CLIError(
                .notFound, "release `\(key.name)` has no revision \(number)",
                hint: "run `hivemind helm history \(key.name)\(output.context)` to see its revisions")
        }
        return found
    }

    func content(_ revision: Int) async throws -> HelmContent {
        try await client(nil).call(HelmAPI.content, key.name, query: [("revision", String(revision))]).value
    }

    // MARK: - What a chart sees

    func definitions() async throws -> [ResourceDefinition] {
        do { return try await client(nil).call(ResourceAPI.definitions).value.items } catch
            where error.hasExit(.notFound, .permission)
        {
            // Such a caller cannot create custom resources.
            return []
        }
    }

    /// The previous revision answers for the release's own objects.
    func stored(besides owned: [HelmObject]) async throws -> HelmLookup.Stored {
        let client: Client = client(key.namespace), ids: Set<String> = Set(owned.map(\.id))
        var stored: HelmLookup.Stored = HelmLookup.Stored()
        stored.secrets = try await client.call(SecretAPI.list).value.items.map(\.name).filter {
            !ids.contains(HelmObject(.secret, key.namespace, $0).id)
        }
        for config in try await client.call(ConfigAPI.list).value.items
        where !ids.contains(HelmObject(.config, key.namespace, config.name).id) {
            stored.configs[config.name] = config.data
        }
        return stored
    }

    func reportReplaced(in release: HelmRelease) {
        for object in release.replaced ?? [] {
            output.note("note: \(ReleaseObjects.text(object)) is kept; it was replaced outside release `\(key.name)`")
        }
    }
}
