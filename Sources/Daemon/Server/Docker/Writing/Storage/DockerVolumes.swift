// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Backend
internal import BaseText
internal import DaemonSupport
package import DockerReading
internal import HTTPAPI
internal import Model
internal import Store

/// Creates, finds and removes volumes by their Docker names.
package struct DockerVolumes: Sendable {
    private static let recordBytesMax: Int = 16 << 10
    /// For a caller that is bound to a namespace.
    private static let limitedCountMax: Int = 500

    let catalog: ContainerCatalog

    package init(_ catalog: ContainerCatalog) { self.catalog = catalog }

    func all(_ request: DockerRequest) async throws -> [DockerVolume] {
        try await catalog.snapshot().volumes.values.filter { request.isVisible($0.key.namespace) }.sorted(on: \.key)
    }

    package func find(_ name: String, _ request: DockerRequest) async throws -> DockerVolume {
        let named: [DockerVolume] = try await all(request).filter {
            request.shownName($0.name, in: $0.key.namespace) == name
        }
        guard let volume = named.first(where: { $0.key.namespace == request.namespace }) ?? named.first else {
            throw DockerError(404, "get \(name.prefix(300)): no such volume")
        }
        return volume
    }

    /// Returns the volume in the caller's namespace, and creates it on this node if it is missing.
    /// - Parameter given: nil for a new anonymous volume.
    package func ensure(
        _ given: String?, labels: [String: String] = [:], options: [String: String] = [:], _ request: DockerRequest
    ) async throws
        -> DockerVolume
    {
        let name: String = given ?? DockerID.random()
        try Self.check(name)
        if !options.isEmpty {
            // Another user may mount the volume later, so its creator needs the permission for the bind mount.
            var user: ServiceSpec = ServiceSpec(name: "volume", image: "volume")
            user.mounts = [MountSpec(source: .bind(try BoundDirectory(options: options).path), target: "/volume")]
            let app: ObjectKey = ObjectKey(namespace: request.namespace, name: user.name)
            try Authorization.judge(request.caller, AppSpec(key: app, services: [user]))
        }
        let key: ObjectKey = ObjectKey(namespace: request.namespace, name: DockerVolume.storedName(name))
        let existing: [ObjectKey: DockerVolume] = try await catalog.snapshot().volumes
        if let volume = existing[key] { return volume }
        guard
            request.caller.namespace == nil
                || existing.keys.count(where: { $0.namespace == key.namespace }) < Self.limitedCountMax
        else { throw DockerError(409, "the namespace already has \(Self.limitedCountMax) volumes; remove some first") }
        let all: [String: String] = given == nil ? labels.merging([DockerVolume.anonymousLabel: ""]) { $1 } : labels
        let pending: JSONValue = DockerVolume.record(name: name, labels: all, options: options, createdAt: nil)
        guard pending.jsonText.utf8.count <= Self.recordBytesMax else {
            throw DockerError(400, "the volume's labels are larger than 16 KiB")
        }
        try Authorization.judge(request.caller, .write, .volume, namespace: key.namespace)
        // The record comes first, so that no client sees the volume without its name and labels.
        let records = DockerVolume.records
        try await write(
            try await orphans().filter { $0 != key }.map { records.delete($0) } + [try records.put(key, pending)],
            request)
        let view: VolumeView
        do { view = try await request.call(VolumeAPI.put, key.name, query: ["namespace": key.namespace]) } catch {
            try? await write([records.delete(key)], request)
            throw error
        }
        let complete = DockerVolume.record(name: name, labels: all, options: options, createdAt: view.createdAt)
        try await write([try records.put(key, complete)], request)
        return try await find(name, request)
    }

    package func remove(_ volume: DockerVolume, _ request: DockerRequest) async throws {
        do {
            try await request.call(VolumeAPI.delete, volume.key.name, query: ["namespace": volume.key.namespace])
        } catch let
            problem as Problem where problem.code == .volumeInUse
        {
            throw DockerError(409, "remove \(volume.name): volume is in use: \(problem.detail)")
        }
        if volume.isStandalone {
            try await write([DockerVolume.records.delete(volume.key)], request)
        }
    }

    private static func check(_ name: String) throws {
        guard (1...255).contains(name.utf8.count), name.first?.isPunctuation == false,
            name.allSatisfy({ $0.isASCIIAlphanumeric(or: "_.-") })
        else { throw DockerError(400, "invalid volume name \(Validation.shown(name)): use [a-zA-Z0-9][a-zA-Z0-9_.-]*") }
    }

    /// The keys of the records whose volumes were removed through Hivemind's own API.
    private func orphans() async throws -> [ObjectKey] {
        let old: Timestamp = Clock.now() + -60_000
        return try await catalog.backend.state.read { view in
            let volumes: Set<ObjectKey> = Set(try view.volumes().map(\.key))
            return try view.list(DockerVolume.records).filter { !volumes.contains($0.key) && $0.updatedAt < old }
                .prefix(50).map(\.key)
        }
    }

    /// Not audited: the endpoint that creates or deletes the volume records the request.
    private func write(_ items: [ChangeRecords.Item], _ request: DockerRequest) async throws {
        let act = Act(by: request.caller, what: "label", kind: .volume, namespace: request.namespace, name: "")
        try await RequestContext(caller: request.caller, act: act, isAudited: false).perform {
            _ = try await catalog.backend.write(.records(items))
        }
    }
}
