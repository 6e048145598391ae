// SPDX-License-Identifier: Apache-2.0
internal import APIModel
package import Backend
internal import DaemonSupport
package import HTTPAPI
internal import HTTPTypes
internal import Model
internal import Programs
package import VolumeData

package enum VolumeRoutes {
    package static func routes(
        _ backend: NodeBackend, volumes: ClusterVolumes, transfers: VolumeTransfers, sessions: OpenSessions
    ) -> [Route] {
        var putFile = Route(VolumeAPI.putFile, isImageWork: true, takesCondition: true) { request in
            let (key, path) = try await file(of: request, backend)
            request.audit(action: "put-file")
            try await transfers.putVolumeFile(key, path, from: request.archive, if: try request.condition())
            return APIReply(.noContent)
        }
        putFile.takesFile = true
        let backups = VolumeBackups(backend)
        let relay = SessionRelay(backend, sessions: sessions)
        let fileReads = FairSlots(of: "reads of files in volumes", slots: 32, perShare: 2)
        return [
            putFile,
            Route(VolumeAPI.readFile, reads: .linearizable) { request in
                let (key, path) = try await file(of: request, backend)
                let slot = try await CPUShare.takeSlot(of: fileReads)
                defer { slot?.release() }
                let content: VolumeFileContent = try await transfers.volumeFile(key, path)
                return try JSONReply.json(content, version: content.version).uncached
            },
            Route(VolumeAPI.deleteFile) { request in
                let (key, path) = try await file(of: request, backend)
                request.audit(action: "delete-file")
                try await transfers.deleteVolumeFile(key, path)
                return APIReply(.noContent)
            },
            .list(VolumeAPI.list) { try await volumes.volumes(namespace: $0.namespaceFilter()) },
            .get(VolumeAPI.get) { request in
                let key = try request.key("volume")
                return try await CPUShare.scan { try await volumes.volume(key) }
            },
            Route(VolumeAPI.put, dryRun: .supported) { request in
                let key = try request.key("volume")
                let written = try await volumes.putVolume(key)
                let reply = try JSONReply.json(written.value, written.created ? .created : .ok, index: written.index)
                return reply.location(written.created ? "/v1/volumes/\(key.name)" : nil)
            },
            .delete(VolumeAPI.delete) { try await VolumeDeletion(backend).deleteVolume($0.key("volume")) },
            Route(VolumeAPI.rename, dryRun: .supported) { request in
                let key = try request.key("volume"), name = try request.json(for: VolumeAPI.rename).name
                try Problem.at("name", Validation.name(name, kind: "volume"))
                let written = try await volumes.renameVolume(key, to: name)
                return try .json(written.value, index: written.index)
            },
            Route(VolumeAPI.move, dryRun: .supported) { request in
                let key = try request.key("volume")
                let written = try await volumes.moveVolume(key, try request.json(for: VolumeAPI.move))
                return try .json(written.value, .accepted, index: written.index)
            },
            .get(VolumeAPI.getMove) { try await volumes.volumeMove($0.key("volume")) },
            .perform(VolumeAPI.cancelMove, dryRun: .supported) { try await volumes.cancelVolumeMove($0.key("volume")) },
            Route(VolumeAPI.clone) { request in
                let key = try request.key("volume")
                try await backend.permit(request.caller, toUseContentOf: key)
                let wanted = try request.json(for: VolumeAPI.clone)
                let copy = ObjectKey(namespace: key.namespace, name: wanted.name)
                try Problem.at("name", Validation.key(copy, kind: "volume"))
                try await backend.permit(request.caller, toUseContentOf: copy)
                try await backend.permit(toOverwrite: copy)
                return try await relay.openVolume(key, stops: request.flag("stop"), for: request) {
                    try await transfers.cloneVolume(key, wanted)
                }
            },
            .get(VolumeAPI.files) { request in
                try Authorization.require(.secret, of: request.caller, to: "list the files of volumes")
                let key = try request.key("volume"), path = request.query["path"] ?? "/"
                try await backend.permit(request.caller, toUseContentOf: key)
                guard path.utf8.count < 4_096, !path.utf8.contains(0) else {
                    throw Problem(
                        .badRequest, "\(Validation.shown(path)) is not a valid path",
                        hint: "specify the path from the root of the volume")
                }
                return try await CPUShare.scan { try await transfers.volumeFiles(key, path) }
            },
            .get(VolumeAPI.backups) { request in
                let looks = try request.flag("look")
                return try await backups.volumeBackups(request.key("volume"), looks: looks)
            },
            .put(VolumeAPI.putBackupRule, dryRun: .unsupported) { request in
                let key = try request.key("volume")
                try await backend.permit(request.caller, toUseContentOf: key)
                let rule = try request.json(for: VolumeAPI.putBackupRule).validated()
                try judge(request, rule.order)
                return try await backups.putVolumeBackups(key, rule, isFirstNow: request.flag("now"))
            },
            .delete(VolumeAPI.deleteBackupRule) { request in
                let key = try request.key("volume")
                let place = try request.query["to"].map { try VolumeBackupOrder.place($0, nil) }
                return try await backups.endVolumeBackups(key, to: place, forgets: request.flag("forget"))
            },
            Route(VolumeAPI.backUp) { request in
                let key = try request.key("volume")
                try await backend.permit(request.caller, toUseContentOf: key)
                let order = try request.json(for: VolumeAPI.backUp).validated()
                try judge(request, order)
                return try await relay.openVolume(key, stops: request.flag("stop"), for: request) {
                    try await transfers.backUpVolume(key, order)
                }
            },
            Route(VolumeAPI.restore, isImageWork: true) { request in
                let key = try request.key("volume")
                try await backend.permit(request.caller, toUseContentOf: key)
                let wanted = try request.json(for: VolumeAPI.restore).validated()
                if wanted.test == true { request.audit(action: "test") }
                // Which one is the latest is known to the cluster, and a backup of that very volume. Who is asked for it may not be.
                let isOwn = try await backups.isClusterBackup(wanted.from, of: key)
                try Authorization.judge(
                    request.caller,
                    backupsIn: wanted.namesPlace && !isOwn ? wanted.from : BucketPlace.scheme,
                    wanted.bucket)
                let stops: Bool = wanted.stop == true && wanted.test != true
                return try await relay.openVolume(key, stops: stops, toOverwrite: true, for: request) {
                    try await transfers.restoreVolume(key, wanted)
                }
            },
        ]
    }

    /// One file needs the same permissions as a copy of all files.
    private static func file(of request: APIRequest, _ backend: NodeBackend) async throws -> (ObjectKey, path: String) {
        let key: ObjectKey = try request.key("volume")
        try request.permit(.write, .volume)
        try Authorization.require(.exec, of: request.caller, to: "copy the files of volumes")
        try await backend.permit(request.caller, toUseContentOf: key)
        return (key, request.query["path"] ?? "")
    }

    private static func judge(_ request: APIRequest, _ order: VolumeBackupOrder) throws {
        if order.before != nil || order.after != nil { try request.permit(.write, .exec) }
        try Authorization.judge(request.caller, backupsIn: order.directory, order.bucket)
    }
}
