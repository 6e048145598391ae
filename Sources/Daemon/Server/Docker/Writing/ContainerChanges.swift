// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Backend
internal import BaseText
internal import ContainerRuntime
internal import DaemonSupport
internal import DockerReading
internal import Model
internal import Store

// Rename, update, remove and prune.
extension ContainerHandle {
    func rename() async throws -> DockerReply {
        try standalone(else: "app rename")
        guard request.query("name") != container.name else {
            throw DockerError(400, "the container already has the name \(container.name)")
        }
        let name: String = try ContainerName.checked(
            request.query("name") ?? "", in: row.app.namespace, try await catalog.snapshot())
        try await edit("rename") { _, own in own.name = name }
        let app: String = try await ContainerName.app(for: name, task: row.id, in: row.app.namespace, backend)
        do {
            try await write("rename") { task, _ in .renameApp(RenameApp(app: task.app, name: app)) }
        } catch  where error.hasCode(.conflict) {
            // Another app has just taken the name. Docker's clients never see the name of the app.
        }
        return DockerReply(204)
    }

    func update() async throws -> DockerReply {
        let fields: RequestFields = RequestFields(try await request.json())
        var limits: Resources = row.spec.resources
        try await edit("update") { spec, own in
            try ContainerDraft.readLimits(fields, into: &spec, &own)
            try ContainerDraft.checkRemoval(spec, own)
            // Other members would make `inspect` show settings that an update cannot even ask for.
            let prefixes: [String] = ["Memory", "Cpu", "NanoCpus", "Blkio", "PidsLimit", "RestartPolicy"]
            for (name, value) in fields.value.members.prefix(100)
            where !RequestFields.isZero(value) && prefixes.contains(where: name.hasPrefix) {
                own["HostConfig", name] = value
            }
            limits = spec.resources
        }
        var warnings: [String] = fields.warnings
        if limits != row.spec.resources, row.status.pid != nil, let id = row.status.container {
            let isApplied: Bool? = try await (try? runtime())?.ensureLimits(of: id, limits)
            if isApplied != true || limits.pidsMax != row.spec.resources.pidsMax {
                warnings.append("some of the new limits apply only after the next start")
            }
        }
        try await publish("update")
        return .json(["Warnings": .texts(warnings)])
    }

    func remove() async throws -> DockerReply {
        guard !request.flag("link") else {
            throw DockerError(501, "Hivemind cannot remove a link; recreate the container")
        }
        let own: StandaloneSpec = try standalone(else: "app rm")
        try await delete(isForced: request.flag("force"))
        for name in request.flag("v") ? own.anonymousVolumes ?? [] : [] {
            let key: ObjectKey = row.app.sibling(name)
            guard let volume = try await catalog.snapshot().volumes[key] else { continue }
            do { try await DockerVolumes(catalog).remove(volume, request) } catch {
                // Another container still mounts it, or it is gone already.
                guard [404, 409].contains(request.failure(error).status) else { throw error }
            }
        }
        return DockerReply(204)
    }

    private func delete(isForced: Bool) async throws {
        if isForced {
            try await endRun("delete", StandaloneSpec.Stop(signal: "SIGKILL"), Change.deleteApp)
        } else {
            try await write("delete") { task, target in
                guard task.isAtRest else {
                    throw DockerError(
                        409,
                        "container \(container.name) is running: stop the container before removing it, or use force")
                }
                return .deleteApp(target)
            }
        }
        try await wait { _ in false }
    }

    /// Removes the stopped standalone containers of this node and of the caller's namespace.
    static func prune(_ request: DockerRequest, _ catalog: ContainerCatalog) async throws -> DockerReply {
        let filters: DockerFilters = try request.filters(["label", "label!", "until"])
        let until: Timestamp? = try filters.time("until", now: Clock.now())
        var deleted: [String] = []
        var bytes: Int64 = 0
        for container in try await catalog.snapshot().containers
        where container.spec.standalone != nil && container.namespace == request.namespace && !container.isUp {
            guard filters.allows(labels: container.labels), until.map({ container.createdAt < $0 }) ?? true else {
                continue
            }
            do {
                let handle: ContainerHandle = try await ContainerHandle(request, catalog, name: container.id)
                guard handle.isLocal else { continue }
                // A container whose size is unknown is removed too.
                let files: [FileChange]? = try? await CPUShare.scan {
                    try await handle.runtime().changes(of: handle.row.id, handle.row.spec)
                }
                try await handle.delete(isForced: false)
                deleted.append(container.id)
                bytes += (files ?? []).reduce(0) { $0 + min($1.bytes, 1 << 36) }
            } catch {
                // It was started or removed meanwhile, or the caller may not remove it.
                guard [403, 404, 409].contains(request.failure(error).status) else { throw error }
            }
        }
        return .json(["ContainersDeleted": .texts(deleted), "SpaceReclaimed": .number(bytes)])
    }
}
