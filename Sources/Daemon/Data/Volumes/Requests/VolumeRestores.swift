// SPDX-License-Identifier: Apache-2.0
package import APIModel
internal import Backend
internal import DaemonSupport
internal import FoundationEssentials
package import Model
internal import Orchestrator
internal import Replication
internal import Sessions
internal import Store

/// Restores: in place on the volume's node, or on a new node if the volume is lost or does not exist.
extension VolumeTransfers {
    /// A session that restores a backup or tests one. It prints how many bytes it has read, and at last the outcome.
    package func restoreVolume(
        _ key: ObjectKey, _ request: VolumeRestoreRequest
    ) async throws -> (any ContainerSession, node: String) {
        try await backend.catchUp()
        if request.test != true { try await backend.permit(toOverwrite: key) }
        return try await startRestore(key, request)
    }

    /// Runs a restore for the cluster itself, which may also restore the volume of a database.
    /// - Parameters:
    ///   - chosen: a backup that the caller has found in the request's place.
    ///   - progress: gets the number of bytes that have been read.
    /// - Returns: nil for an empty volume.
    package func completeRestore(
        _ key: ObjectKey, _ request: VolumeRestoreRequest, chosen: BackupSource?,
        progress: @Sendable (Int64) async -> Void
    ) async throws -> VolumeRestoreOutcome? {
        try await backend.catchUp()
        let session: any ContainerSession = try await startRestore(key, request, chosen: chosen).0
        var (rest, outcome): ([UInt8], VolumeRestoreOutcome?) = ([], nil)
        try await session.closing { () -> Void in
            while let output = try await session.read() {
                if output == .ended(code: 0) { return }
                guard case .output(let bytes) = output else { continue }
                rest += bytes
                while let end = rest.firstIndex(of: UInt8(ascii: "\n")) {
                    if let count = Int64(String(utf8: rest[..<end])) {
                        await progress(count)
                    } else {
                        outcome = try JSON.decode(VolumeRestoreOutcome.self, from: Data(rest[..<end]))
                    }
                    rest.removeSubrange(...end)
                }
            }
            throw Problem(.conflict, "the restore of volume `\(key)` was interrupted", hint: "run it again")
        }
        try await backend.catchUp()
        return outcome
    }

    private func startRestore(
        _ key: ObjectKey, _ request: VolumeRestoreRequest, chosen: BackupSource? = nil
    ) async throws -> (any ContainerSession, node: String) {
        let isTest = request.test == true
        let (needsHome, exists) = try await backend.state.read { (try $0.needsHome(key), try $0.volume(key) != nil) }
        let node = try await needsHome ? newHome(of: key, request) : presentHome(of: key, request)
        let begin = Change.restoreVolume(RestoreVolume(volume: key, node: node.id, step: .begin))
        if needsHome { try await backend.write(begin) }
        guard request.namesPlace || request.from == VolumeRestoreRequest.latest else {
            let source: RecoverySource = request.from == VolumeRestoreRequest.input ? .input : .empty
            return (try await open(.recover(key, source), of: key, on: node, BucketUse()), node.name)
        }
        var source: BackupSource
        let use: BucketUse
        do {
            if let chosen {
                (source, use) = (chosen, try await backups.bucketUse(of: request.from, request.bucket, for: key))
                source.bucket = use.access
            } else {
                (source, use) = try await backupSource(of: request, for: key, on: node, exists: exists)
            }
            source.continues = try await backend.state.read { [file = source.file] in
                try VolumeRecovery.continuedData(of: file, into: key, in: $0)
            }
        } catch {
            let abandon = Change.restoreVolume(RestoreVolume(volume: key, node: node.id, step: .abandon))
            await backups.note(needsHome ? abandon : nil, of: key)
            throw error
        }
        if let skipped = source.skipped, !needsHome {
            // The volume's files are at stake, so an older backup is the user's choice.
            throw Problem(
                .conflict, "cannot read the latest backup of volume `\(key)`, `\(skipped.path)`",
                hint: "run `hivemind volume backup ls \(key.argument)` to see the cause, or restore the previous "
                    + "backup with --from \(source.file.path)"
            )
        }
        let call: VolumeBackupCall =
            isTest ? .prove(key, source) : needsHome ? .recover(key, .backup(source)) : .restore(key, source)
        let noted = NotedSession(try await open(call, of: key, on: node, use)) { [self] line in
            guard let line else { return await backups.note(use.undo, of: key) }
            guard isTest else {
                let resume = Change.restoreVolume(RestoreVolume(volume: key, node: node.id, step: .resumeBackups))
                return await backups.note(needsHome ? nil : resume, of: key)
            }
            guard let proof = try? JSON.decode(VolumeProof.self, from: Data(line)) else { return }
            if proof.reason != nil { await backups.note(use.undo, of: key) }
            if exists { await backups.note(.putVolumeProof(PutVolumeProof(volume: key, proof: proof)), of: key) }
        }
        return (noted, node.name)
    }

    // MARK: - The node

    private func presentHome(of key: ObjectKey, _ request: VolumeRestoreRequest) async throws -> NodeRow {
        let node = try await backups.backupHome(of: key)
        if let name = request.node, try await backend.nodeRow(name).id != node.id {
            let move: FixAction = FixAction(.volumeMove, key, options: [("to", name)])
            throw Problem(
                .conflict, "volume `\(key)` is on node `\(node.name)`, which is up",
                advice: "omit --node, or move the volume first: \(move)")
        }
        guard request.namesPlace || request.from == VolumeRestoreRequest.latest else {
            throw Problem(
                .conflict, "volume `\(key)` is not lost: node `\(node.name)` is up",
                advice: "to replace its files: \(FixAction.fileRestore(ofVolume: key, options: [("stop", "")]))")
        }
        if request.test != true { try await backend.state.read { try $0.checkUnused(key) } }
        return node
    }

    private func newHome(of key: ObjectKey, _ request: VolumeRestoreRequest) async throws -> NodeRow {
        if let name = request.node {
            let node = try await backend.nodeRow(name)
            guard node.liveness == .ready, node.availability == .active else {
                throw Problem(
                    .conflict, "node `\(node.name)` is \(node.state), so no app could use volume `\(key)` there",
                    hint: "choose another node, or omit --node")
            }
            return node
        }
        let (own, now) = (backend.identity.id, Clock.now())
        let node = try await backend.state.read { view in
            // A path is one of the node that answers, and a new volume is created there.
            let isLost = try view.volume(key)?.home != nil
            let preferred = isLost && !request.from.hasPrefix("/") ? nil : own
            return try VolumeRecovery.target(for: key, preferred: preferred, in: view, now: now) ?? view.node(own)
        }
        guard let node else {
            throw Problem(.conflict, "no node is available for volume `\(key)`", hint: "hivemind node ls")
        }
        return node
    }

    // MARK: - The backup

    private func backupSource(
        of request: VolumeRestoreRequest, for key: ObjectKey, on node: NodeRow, exists: Bool
    ) async throws -> (BackupSource, BucketUse) {
        let (ready, own, all) = try await backend.state.read { view in
            let rules = try view.volumeBackups().filter { $0.volume.namespace == key.namespace }
            let all: [VolumeBackupFile] =
                try rules.flatMap(\.files) + view.backupPlaces(namespace: key.namespace).flatMap(\.files)
            return (try view.nodes().filter { $0.liveness == .ready }, try view.knownBackups(of: key), all)
        }
        func source(
            _ file: VolumeBackupFile, _ use: BucketUse, skipped: VolumeBackupFile? = nil, among: [VolumeBackupFile] = []
        ) -> BackupSource {
            // A directory of a node that is gone may be a share that this node has, too.
            let owner = file.isRemote ? nil : ready.first { $0.name == file.node && $0.id != node.id }
            var source = BackupSource(file: file, bucket: use.access, node: owner?.id, skipped: skipped)
            let others: [VolumeBackupFile] = VolumeRecovery.others(than: file, among: among)
            if !others.isEmpty { source.others = others }
            return source
        }
        let (data, rules) = try await backend.state.read { (try $0.volume(key)?.data, try $0.volumeBackups(of: key)) }
        // A user who sets a schedule by hand has accepted the new data.
        let isAccepted: Bool = rules.contains { $0.nextAt != nil && $0.rule.declared != true && !$0.rule.isOfCluster }
        let search = BackupSearch(
            volume: key, node: node.name, ready: Set(ready.map(\.name)), data: data?.id,
            isFresh: data?.isFresh == true && request.test != true,
            isWaiting: !isAccepted && rules.contains { $0.nextAt == nil })
        if request.from == VolumeRestoreRequest.latest {
            var seen = try await backups.listed(.look(key), on: node)
            // The request brings other credentials, which may open what the remembered ones did not.
            for index in seen.indices where request.bucket != nil && seen[index].fault != nil {
                let place = seen[index].place
                guard VolumeBackupOrder.isSealed(place) else { continue }
                (seen[index].files, seen[index].fault) = (own.filter { $0.place == place }, nil)
            }
            let (known, unreadable) = await backups.confirmed(own, of: key, besides: seen, on: node, among: ready)
            let (file, newer) = try search.latest(known: known, seen)
            let present = search.present(known: known, seen)
            let wanted = search.candidates(among: present + unreadable)
            let skipped = newer ?? unreadable.first { $0.at > file.at && wanted.contains($0) }
            let use = try await backups.bucketUse(of: file.place, request.bucket, for: key)
            return (source(file, use, skipped: skipped, among: present), use)
        }
        // Of another volume, perhaps: then what was written is known as well.
        let known = all.first { $0.path == request.from }
        if known == nil, !BackupSearch.isArchive(request.from) {
            let use = try await backups.bucketUse(of: request.from, request.bucket, for: key)
            do {
                let seen = try await backups.listed(.search(key, place: request.from, use.access), on: node)
                if seen.first?.isFile != true {
                    let (file, skipped) = try search.latest(
                        in: request.from, own: own, all: all, seen, takesOtherName: !exists)
                    let present = search.present(known: all.filter { $0.place == request.from }, seen).filter { file in
                        seen.contains { $0.files.contains { $0.path == file.path } }
                    }
                    return (source(file, use, skipped: skipped, among: present), use)
                }
            } catch {
                await backups.note(use.undo, of: key)
                throw error
            }
            await backups.note(use.undo, of: key)
        }
        let file =
            known ?? VolumeBackupPlan.file(at: request.from)?.file
            ?? VolumeBackupFile(at: Timestamp(milliseconds: 0), path: request.from, node: "", bytes: 0)
        let use = try await backups.bucketUse(of: file.place, request.bucket, for: key)
        return (source(file, use, among: own.filter { $0.place == file.place }), use)
    }
}

/// Chooses a backup from what a node has listed, or explains why there is none.
struct BackupSearch {
    let volume: ObjectKey
    /// The node that listed them.
    let node: String
    let ready: Set<String>
    var data: DataID?
    /// See `VolumeDataRow.isFresh`.
    var isFresh: Bool = false
    /// A schedule of the volume waits for a restore.
    var isWaiting: Bool = false

    /// The archive of a directory without files: its header, with extended fields, and the end marker.
    private static let emptyBytes: ClosedRange<Int64> = 1...2_560

    func present(known: [VolumeBackupFile], _ seen: [SeenBackups]) -> [VolumeBackupFile] {
        VolumeBackupPlan.present(known, seen: VolumeBackups.byPlace(seen), on: node)
    }

    /// A new volume prefers the earlier data under its name while it waits for a restore, or has never backed up a file.
    func candidates(among files: [VolumeBackupFile]) -> [VolumeBackupFile] {
        let isEmpty: Bool = files.allSatisfy { $0.dataId != data || Self.emptyBytes.contains($0.bytes) }
        let wanted: [VolumeBackupFile] = VolumeRecovery.candidates(
            among: files, for: data, isWaiting: isFresh && (isWaiting || isEmpty))
        // The name may have had several new volumes since its last real data.
        let filled: Set<DataID?> = Set(wanted.filter { !Self.emptyBytes.contains($0.bytes) }.map(\.dataId))
        return data != nil && !isFresh || filled.isEmpty ? wanted : wanted.filter { filled.contains($0.dataId) }
    }

    /// Whether the name alone shows that a path is a file.
    static func isArchive(_ path: String) -> Bool {
        [".tar", ".tgz", ".tar.gz", ".tar.zst"].contains(where: path.hasSuffix)
    }

    func latest(
        known: [VolumeBackupFile], _ seen: [SeenBackups]
    ) throws(Problem) -> (file: VolumeBackupFile, skipped: VolumeBackupFile?) {
        let wanted: Set<String> = Set(candidates(among: present(known: known, seen)).map(\.path))
        let (file, skipped) = VolumeRecovery.latest(
            known: known.filter { wanted.contains($0.path) },
            seen: VolumeBackups.byPlace(seen).mapValues { $0.filter { wanted.contains($0.path) } }, on: node,
            ready: ready
        )
        if let file { return (file, skipped) }
        let other =
            "specify another source with --from or a FILE, or use --empty to recreate a lost volume without data"
        // Also a file that the state places on a lost node, in a directory that this node has listed without it.
        if let skipped, !skipped.isRemote, skipped.node != node {
            throw Problem(
                .conflict,
                "the latest backup, `\(skipped.path)`, is on node `\(skipped.node)`, which is not responding",
                hint: "start that node, or \(other)")
        }
        if let fault = seen.lazy.compactMap(\.fault).first {
            throw Problem(
                .conflict, "cannot list the backups of volume `\(volume)`: \(fault.message)", advice: fault.advice)
        }
        let places: [String] = seen.map { "`\($0.place)`" }
        throw Problem(
            .notFound,
            "no backup of volume `\(volume)` found"
                + (places.isEmpty ? "" : " in \(places.joined(separator: ", "))"),
            hint: other)
    }

    /// - Parameters:
    ///   - own: the volume's backups in the state.
    ///   - all: those of its namespace.
    ///   - takesOtherName: the backups of another volume will do, if the place holds those of one volume only.
    func latest(
        in place: String, own: [VolumeBackupFile], all: [VolumeBackupFile], _ seen: [SeenBackups], takesOtherName: Bool
    ) throws(Problem) -> (file: VolumeBackupFile, skipped: VolumeBackupFile?) {
        let own = own.filter { $0.place == place }, files = seen.flatMap(\.files)
        func owner(_ file: VolumeBackupFile) -> String? {
            VolumeBackupPlan.volume(ofFile: String(file.path.dropFirst(place.count + 1)))?.name
        }
        let isOwn = files.contains { file in owner(file) == volume.name || own.contains { $0.path == file.path } }
        guard !files.isEmpty, !isOwn else { return try latest(known: own, seen) }
        let names = Set(files.compactMap(owner)).sorted()
        guard takesOtherName, names.count == 1 else {
            let newest: [String] = names.prefix(5).compactMap { name in files.first { owner($0) == name }?.path }
            throw Problem(
                .notFound, "`\(place)` has no backup of volume `\(volume)`, only of \(names.joined(separator: ", "))",
                hint: "select a backup with --from: \(newest.joined(separator: ", "))")
        }
        return try latest(known: all.filter { known in files.contains { $0.path == known.path } }, seen)
    }
}
