// SPDX-License-Identifier: Apache-2.0
package import APIClient
package import APIModel
package import FeatureAPI
package import Model
internal import ResourceAPI

/// Finds and deletes the objects of a Helm release.
package struct ReleaseObjects: Sendable {
    package let key: ObjectKey
    let output: StatusOutput
    package private(set) var client: @Sendable (_ namespace: String?) -> Client

    package init(_ key: ObjectKey, _ host: ManifestHost) {
        self.key = key
        output = host.output
        client = host.client
    }

    var terminal: any Reporter { output.terminal }
    /// Marks the release's jobs.
    package var label: String { "\(key.namespace).\(key.name)" }

    /// The same for work that a less privileged caller stored. The daemon enforces the limits.
    package func limited(to limits: CallerLimits?) -> ReleaseObjects {
        guard let limits else { return self }
        var copy: ReleaseObjects = self
        copy.client = { [client] (namespace: String?) -> Client in
            var limited: Client = client(namespace)
            limited.limits = limits
            return limited
        }
        return copy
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

    package func exists(_ object: HelmObject) async throws -> Bool {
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

    /// Deletes the objects, each within its `limits`, except those to keep and those that another release has too.
    /// - Returns: the configs and secrets that are still in use.
    func remove(_ objects: [HelmObject], timeout: WaitTimeout?) async throws -> [HelmObject] {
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
                    let lister: ReleaseObjects = limited(to: object.limits)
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
                output.tell("\(Self.text(object)) deleted")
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
            let request =
                name == "egress"
                ? NetworkDefaultRequest(default: .allow, egress: true) : NetworkDefaultRequest(default: .private)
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

    package static func text(_ object: HelmObject) -> String {
        "\(object.kind.rawValue.replacing("-", with: " ")) `\(object.name)`".printable
    }

    private static func kindAndName(_ text: String) -> [String] {
        [String(text.prefix { $0 != "/" }), String(text.drop { $0 != "/" }.dropFirst())]
    }
}

package func ifFound<Value>(_ request: () async throws -> Value) async throws -> Value? {
    do { return try await request() } catch  where error.hasExit(.notFound) { return nil }
}
