// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import AppCommands
internal import CommandSupport
internal import Console
internal import FeatureAPI
internal import Model
internal import ResourceAPI

/// Reads releases, and finds and deletes their objects.
struct HelmCluster: Sendable {
    private(set) var key: ObjectKey
    let output: Output
    private(set) var client: @Sendable (_ namespace: String?) -> Client

    init(_ name: String, _ global: GlobalOptions, _ scope: NamespaceOption) throws {
        let standard: String = global.client(namespace: scope.namespace).namespace ?? ObjectKey.defaultNamespace
        key = ObjectKey(namespace: standard, name: name)
        output = try global.result(namespace: scope.namespace)
        client = global.clients(standard: scope.namespace)
        do throws(Problem) { try Validation.key(key, kind: "release") } catch { throw CLIError(error) }
    }

    var terminal: Terminal { output.terminal }
    /// Marks the release's jobs.
    var label: String { "\(key.namespace).\(key.name)" }

    /// The same with the namespace that the daemon will use: a token that is limited to one implies it.
    func resolved() async throws -> HelmCluster {
        guard client(nil).namespace == nil else { return self }
        let own: String? = try await client(nil).call(TokenAPI.whoAmI).value.namespace
        var copy: HelmCluster = self
        copy.key = ObjectKey(namespace: own ?? key.namespace, name: key.name)
        return copy
    }

    /// The same for work that a less privileged caller stored. The daemon enforces the limits.
    func limited(to limits: CallerLimits?) -> HelmCluster {
        guard let limits else { return self }
        var copy: HelmCluster = self
        copy.client = { [client] (namespace: String?) -> Client in
            var limited: Client = client(namespace)
            limited.limits = limits
            return limited
        }
        return copy
    }

    var takeOverCommand: String { "hivemind auth grant take helm/\(key.name)\(output.context)" }

    // MARK: - Releases

    func release() async throws -> HelmRelease { try await client(nil).call(HelmAPI.get, key.name).value }

    /// Waits for the lock of a command that was killed to expire.
    /// - Returns: nil if there is no such release.
    /// - Throws: a conflict if a running command holds the lock.
    func unlockedRelease() async throws -> HelmRelease? {
        var seen: HelmRelease.Operation?
        let end: Duration = terminal.elapsed() + .milliseconds(2 * HelmRelease.lockMilliseconds)
        while true {
            guard let release: HelmRelease = try await ifFound({ try await self.release() }) else { return nil }
            guard let operation: HelmRelease.Operation = release.operation else { return release }
            guard operation == seen ?? operation, terminal.elapsed() < end else {
                throw CLIError(release.busy(operation))
            }
            if seen == nil { output.note("release `\(key.name)` is locked; checking whether its command still runs") }
            seen = operation
            try await terminal.sleep(.milliseconds(250))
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

    /// The objects of all other releases in these objects' namespaces, with the release's name, by ID.
    func owners(near objects: [HelmObject]) async throws -> [String: String] {
        var found: [String: String] = [:]
        for namespace in Set(objects.map(\.namespace)) {
            let releases = try await client(namespace).call(HelmAPI.list, query: [("consistency", "linearizable")])
            for other in releases.value.items where other.name != key.name || other.namespace != key.namespace {
                for object in other.objects { found[object.id] = other.name }
            }
        }
        return found
    }

    // MARK: - What a chart sees

    func definitions() async throws -> [ResourceDefinition] {
        do { return try await client(nil).call(ResourceAPI.definitions).value.items } catch let error as CLIError
            where error.exit == .notFound || error.exit == .permission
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

    // MARK: - Objects

    func exists(_ object: HelmObject) async throws -> Bool {
        let client: Client = client(object.namespace), name: String = object.name
        func has(_ endpoint: EndpointDescription, _ parameters: [String]) async throws -> Bool {
            try await ifFound { try await client.send(client.request(endpoint, parameters)) } != nil
        }
        switch object.kind {
        case .app: return try await has(AppAPI.get.description, [name])
        case .schedule: return try await has(CronAPI.get.description, [name])
        case .config: return try await has(ConfigAPI.get.description, [name])
        case .secret: return try await has(SecretAPI.get.description, [name])
        case .route: return try await has(RouteAPI.get.description, [name])
        case .resource: return try await has(ResourceAPI.get.description, Self.kindAndName(name))
        // They belong to their app.
        case .autoscaler, .verticalAutoscaler: return false
        case .job: return try await !KubeJobRuns(name: name, release: nil, client: client).all().isEmpty
        case .externalService:
            return try await client.call(ExternalServiceAPI.list).value.items.contains { $0.name == name }
        case .networkPolicy:
            if try await client.call(NetworkPolicyAPI.list).value.items.contains(where: { $0.name == name }) {
                return true
            }
            return try await client.call(NetworkPolicyAPI.listEgress).value.items.contains { $0.name == name }
        case .networkDefault:
            let matrix: NetworkMatrixView = try await client.call(NetworkPolicyAPI.matrix).value
            let closed: [String] = name == "egress" ? matrix.egressClosedNamespaces ?? [] : matrix.closedNamespaces
            return closed.contains(object.namespace)
        }
    }

    /// Those of the objects that exist and are not among `owned`.
    func foreign(_ objects: [HelmObject], besides owned: [HelmObject]) async throws -> [HelmObject] {
        var found: [HelmObject] = []
        for object in objects.without(owned) where try await exists(object) { found.append(object) }
        return found
    }

    func reportReplaced(in release: HelmRelease) {
        for object in release.replaced ?? [] {
            output.note("note: \(Self.text(object)) is kept; it was replaced outside release `\(key.name)`")
        }
    }

    /// Deletes the objects, each within its `limits`, except those to keep and those that another release has too.
    /// - Returns: the configs and secrets that are still in use.
    func remove(_ objects: [HelmObject], timeout: Duration?) async throws -> [HelmObject] {
        let owners: [String: String] = try await owners(near: objects)
        var remaining: [HelmObject] = []
        for kind in HelmObject.Kind.allCases {
            var deleted: [HelmObject] = []
            for object in objects where object.kind == kind && owners[object.id] == nil {
                guard !object.keep else {
                    output.note("note: \(Self.text(object)) is kept; the release no longer manages it")
                    continue
                }
                do {
                    let lister: HelmCluster = limited(to: object.limits)
                    if try await ifFound({ try await lister.delete(object) }) != nil { deleted.append(object) }
                } catch let error as CLIError where error.exit == .permission && object.limits != nil {
                    terminal.note(
                        "warning: \(Self.text(object)) is kept, because the caller that added it to the release may "
                            + "not delete it: \(error.message.printable)")
                } catch let error as CLIError where error.exit == .conflict && (kind == .config || kind == .secret) {
                    output.note("note: \(Self.text(object)) is not deleted: \(error.message.printable)")
                    remaining.append(object)
                }
            }
            for object in deleted {
                if kind == .app, let timeout {
                    try await RolloutWatch(
                        client: client(object.namespace), app: object.name, terminal: terminal, timeout: timeout,
                        started: terminal.elapsed()
                    ).gone()
                }
                if !output.format.isForPrograms { terminal.print("\(Self.text(object)) deleted") }
            }
        }
        return remaining
    }

    private func delete(_ object: HelmObject) async throws {
        let client: Client = client(object.namespace), name: String = object.name
        switch object.kind {
        case .app: _ = try await client.send(AppAPI.delete, name)
        case .schedule: _ = try await client.send(CronAPI.delete, name)
        case .config: _ = try await client.send(ConfigAPI.delete, name)
        case .secret: _ = try await client.send(SecretAPI.delete, name)
        case .route: _ = try await client.send(RouteAPI.delete, name)
        case .resource:
            _ = try await client.send(client.request(ResourceAPI.delete.description, Self.kindAndName(name)))
        case .verticalAutoscaler: _ = try await client.send(SizingAPI.delete, name)
        case .autoscaler: _ = try await client.send(AppAPI.deleteAutoscale, name)
        case .job: try await KubeJobRuns(name: name, release: label, client: client).delete(terminal)
        case .externalService: _ = try await client.send(ExternalServiceAPI.delete, name)
        case .networkPolicy: _ = try await client.send(NetworkPolicyAPI.delete, name)
        case .networkDefault:
            let request = NetworkDefaultRequest(default: .allow, egress: name == "egress" ? true : nil)
            _ = try await client.call(NetworkPolicyAPI.putDefault, body: request)
        }
    }

    /// The volumes that the apps among these objects use.
    func volumes(of objects: [HelmObject]) async throws -> Set<ObjectKey> {
        var found: Set<ObjectKey> = []
        for (namespace, apps) in Dictionary(grouping: objects.filter { $0.kind == .app }, by: \.namespace) {
            for volume in try await client(namespace).call(VolumeAPI.list).value.items
            where apps.contains(where: { volume.usedBy.contains($0.name) }) {
                found.insert(ObjectKey(namespace: namespace, name: volume.name))
            }
        }
        return found
    }

    func reportKept(_ volumes: Set<ObjectKey>) {
        for volume in volumes.sorted() {
            let scope: String = volume.namespace == key.namespace ? output.context : " --namespace \(volume.namespace)"
            terminal.note(
                "note: volume `\(volume.name)` is kept with its data; to delete it: hivemind volume rm "
                    + "\(volume.name)\(scope)")
        }
    }

    static func text(_ object: HelmObject) -> String {
        "\(object.kind.rawValue.replacing("-", with: " ")) `\(object.name)`".printable
    }

    private static func kindAndName(_ text: String) -> [String] {
        [String(text.prefix { $0 != "/" }), String(text.drop { $0 != "/" }.dropFirst())]
    }

    func ifFound<Value>(_ request: () async throws -> Value) async throws -> Value? {
        do { return try await request() } catch let error as CLIError where error.exit == .notFound { return nil }
    }
}
