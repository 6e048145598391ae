// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport
internal import FoundationEssentials
package import Model
internal import Programs

/// A repository of restic. A snapshot has a name, and either the files of a volume (`ResticFiles.swift`) or one file of
/// that name. Before feature level 9, the backup of a volume is such a file: a tar stream.
package struct ResticRepository: Sendable {
    static let tag = "hivemind"
    /// A backup, or the clearing away after one, of another volume may take its time.
    static let lockLimit = Duration.seconds(600)
    private static let lockPause = Duration.seconds(3)
    /// For an answer without much work, before whoever has asked gives up.
    static let answerLimit = Duration.seconds(45)
    /// Of what it lists: some ten thousand snapshots.
    private static let listBytesMax = 16 << 20
    /// Each start of restic spends about half a second of CPU time on its key.
    private static let queries: FairSlots = FairSlots(of: "queries of restic repositories", slots: 64, perShare: 2)

    let place: ResticPlace
    /// Nil in the target of the cluster's backups.
    let secret: ObjectKey?
    let keys: ResticSecret
    /// The path of restic; nil for the shipped one.
    var program: String?
    /// The repository as restic spells it, if that differs from `place`.
    var location: String?
    var options: [String] = []
    var locksToRead: Bool = true
    /// A cache would hide damage from a test.
    package var usesCache: Bool = true

    package struct Snapshot: Decodable, Hashable, Sendable {
        struct Summary: Decodable, Hashable, Sendable {
            var totalBytesProcessed: Int64?
            var totalFilesProcessed: Int?
            var dirsNew: Int?, dirsChanged: Int?, dirsUnmodified: Int?
        }

        package var id: String
        var time: String
        package var tags: [String]?
        var paths: [String]
        /// From restic 0.17 on.
        var summary: Summary?
        /// From restic 0.16 on.
        var programVersion: String?

        package var name: String { value(of: "name") ?? String(paths.first?.drop { $0 == "/" } ?? "") }
        package var hasFiles: Bool { value(of: "name") != nil }
        package var bytes: Int64 { summary?.totalBytesProcessed ?? 0 }

        /// Restic also saves a snapshot when it could not read its input, as happens when the daemon dies.
        var isIncomplete: Bool {
            guard hasFiles else { return summary?.totalFilesProcessed == 0 }
            let counts = [
                summary?.totalFilesProcessed, summary?.dirsNew, summary?.dirsChanged, summary?.dirsUnmodified,
            ]
            return value(of: "entries").map { $0 != "\(counts.compactMap(\.self).reduce(0, +))" } ?? false
        }

        private func value(of key: String) -> String? {
            tags?.first { $0.hasPrefix("\(key)=") }.map { String($0.dropFirst(key.count + 1)) }
        }
    }

    // MARK: - What it is asked

    /// - Parameter creates: it is made when there is none.
    /// - Throws: `Problem` with restic's reason when it cannot be opened.
    package func check(creates: Bool = false) async throws {
        do { _ = try await run(["cat", "config", "--no-lock"]) } catch let problem as Problem
            where creates && problem.code == .notFound
        {
            do { _ = try await run(["init"]) } catch let fault {
                // Another volume may just have had it made.
                do { _ = try await run(["cat", "config", "--no-lock"]) } catch { throw fault }
            }
        }
    }

    func masterKey() async throws -> [UInt8] { try await run(["cat", "masterkey", "--no-lock"]) }

    func keyNames() async throws -> [String] {
        String(utf8: try await run(["list", "keys", "--no-lock"])).split(separator: "\n").map(
            String.init)
    }

    func removeKey(_ name: String, using other: String) async throws {
        _ = try await run(["key", "remove", name, "--key-hint", other], patience: Self.answerLimit)
    }

    /// The oldest first. A name may have several: the last one counts.
    package func snapshots() async throws -> [Snapshot] {
        let all = try await allSnapshots(), empty = await emptySnapshots(among: all)
        return all.filter { !empty.contains($0.id) }
    }

    private func emptySnapshots(among all: [Snapshot]) async -> Set<String> {
        struct Hits: Decodable { var snapshot: String }
        let empty = Set(all.filter(\.isIncomplete).map(\.id))
        // Restic 0.16 writes no summary. If the search fails they count as complete, and a restore of an empty one fails.
        let unsure = all.filter { $0.summary == nil && $0.programVersion != nil }.map(\.id)
        guard !unsure.isEmpty, let list = try? await run(["find", "--json", "--no-lock", "--tag", Self.tag, "*"]),
            let hits = try? JSON.decodeForeign([Hits].self, from: list)
        else { return empty }
        return empty.union(Set(unsure).subtracting(hits.map(\.snapshot)))
    }

    private func allSnapshots() async throws -> [Snapshot] {
        let list = try await run(["snapshots", "--json", "--no-lock", "--tag", Self.tag])
        do { return try Self.snapshots(list) } catch {
            throw Problem(
                .internal, "cannot parse the `restic` snapshot list of `\(place)`",
                hint: "inspect the list: restic snapshots --json")
        }
    }

    static func snapshots(_ list: [UInt8]) throws -> [Snapshot] {
        try (JSON.decodeForeign([Snapshot]?.self, from: list) ?? []).sorted { ($0.time, $0.id) < ($1.time, $1.id) }
    }

    /// No error for those that are gone already. What nobody else needs of them goes with them.
    func remove(_ names: Set<String>) async throws {
        let ids = try await allSnapshots().filter { names.contains($0.name) || $0.isIncomplete }.map(\.id)
        try await forget(ids, prunes: true, patience: Self.lockLimit)
    }

    /// The snapshots that interrupted backups have left.
    package func leftovers() async throws -> [String] { try await allSnapshots().filter(\.isIncomplete).map(\.id) }

    /// - Parameters:
    ///   - prunes: also deletes the data that no snapshot needs.
    ///   - patience: the time to wait for the locks of others.
    package func forget(_ ids: [String], prunes: Bool, patience: Duration) async throws {
        guard !ids.isEmpty else { return }
        // Backups wait while a prune has the lock, so each one rewrites a limited amount.
        let prune: [String] = secret == nil ? ["--prune", "--max-repack-size", "2G"] : ["--prune"]
        _ = try await run(
            ["forget"] + (prunes ? prune : []) + ids, within: ResticProcess.silenceMax, patience: patience)
    }

    /// Drops missing files from the index, so that the next backup uploads their data again.
    package func rebuildIndex() async throws {
        _ = try await run(["rebuild-index"], within: ResticProcess.silenceMax, patience: Self.lockLimit)
    }

    /// Only for a repository whose other users are known to be gone.
    package func removeAllLocks() async throws { _ = try await run(["unlock", "--remove-all"]) }

    package func addPassword(_ password: Secret) async throws {
        let process = try start(["key", "add"], takesInput: true)
        do {
            _ = try await process.write(Array("\(password.text)\n".utf8))
            process.endInput()
            try await finish(process)
        } catch {
            await process.stop()
            throw error
        }
    }

    /// Passes the file of a snapshot to `take`, piece by piece. It takes no lock.
    package func read(_ snapshot: Snapshot, _ take: ([UInt8]) async throws -> Void) async throws {
        // Restic gives a snapshot of several files as a tar stream.
        let process = try start(["dump", "--no-lock", snapshot.id, snapshot.hasFiles ? "/" : "/\(snapshot.name)"])
        do {
            while let piece = try await process.read(until: .now + ResticProcess.silenceMax) { try await take(piece) }
            try await finish(process)
        } catch {
            await process.stop()
            throw error
        }
    }

    /// - Returns: the path of the file. It exists only if it is complete.
    package func download(_ snapshot: Snapshot, into directory: String) async throws -> String {
        let file = try await VolumeFile.make(snapshot.name, in: directory)
        do {
            try await read(snapshot) { try await file.write($0) }
            try await file.finish()
        } catch {
            await file.discard()
            throw error
        }
        return file.path
    }

    func snapshot(named name: String) async throws -> Snapshot {
        guard let found = try await snapshots().last(where: { $0.name == name }) else {
            throw Problem(
                .notFound, "no backup `\(name)` in `\(place)`",
                hint: "run `hivemind volume backup ls NAME` to list the backups")
        }
        return found
    }

    /// - Parameter snapshot: the ID of its snapshot, which saves a listing.
    /// - Returns: a session that gives the one file of a snapshot.
    func open(_ name: String, snapshot: String? = nil) async throws -> any ContainerSession {
        let id: String = if let snapshot { snapshot } else { try await self.snapshot(named: name).id }
        if locksToRead { try await waitForLock() }
        let process: ResticProcess = try start(["dump", id, "/\(name)"] + (locksToRead ? [] : ["--no-lock"]))
        return PieceSession {
            if let bytes = try await process.read(until: .now + ResticProcess.silenceMax) { return bytes }
            try await finish(process)
            return nil
        } stop: {
            await process.stop()
        }
    }

    /// Throws if no backup can be written.
    func prepare(creates: Bool) async throws {
        if creates { try await check(creates: true) }
        try await waitForLock()
    }

    /// A repository that cannot be used fails a later call.
    package func upload(_ name: String, tags: [String] = []) throws(Problem) -> any BackupTarget {
        try ResticUpload(name, tags: tags, in: self)
    }

    // MARK: - How

    /// Until nobody has it for himself.
    fileprivate func waitForLock() async throws { _ = try await run(["cat", "config"], patience: Self.lockLimit) }

    /// Restic passes the host to ssh as its first argument. It finds the host inside brackets, and after a user name
    /// that contains a slash. `ResticPlace` accepts both.
    private var hostIsOption: Bool {
        guard place.location.utf8.starts(with: "sftp:".utf8) else { return false }
        let isURL: Bool = place.location.utf8.starts(with: "sftp://".utf8)
        let end: UInt8 = isURL ? UInt8(ascii: "/") : UInt8(ascii: ":")
        let rest: [UInt8] = Array(place.location.utf8.dropFirst(isURL ? 7 : 5))
        let server: ArraySlice<UInt8> = rest.prefix(while: { $0 != end })
        return zip(server, server.dropFirst()).contains { pair in
            "@[".utf8.contains(pair.0) && pair.1 == UInt8(ascii: "-")
        }
    }

    func start(
        _ arguments: [String], takesInput: Bool = false, in directory: String? = nil,
        variables extra: [String: String] = [:]
    ) throws(Problem) -> ResticProcess {
        guard !hostIsOption else {
            throw Problem(
                .badRequest, "the host of repository \(Validation.shown(place.description)) starts with `-`",
                hint: "use restic:sftp:user@host:/path")
        }
        // A copy of what is on the same machine speeds up nothing. Copies of repositories that nobody uses any more go.
        let cache = place.isLocal || !usesCache ? "--no-cache" : "--cleanup-cache"
        var variables = keys.variables(for: place).merging(extra) { $1 }
        if let location { variables["RESTIC_REPOSITORY"] = location }
        var options = options
        if let amazon = AmazonLocation(location ?? place.location) {
            variables["RESTIC_REPOSITORY"] = amazon.location
            variables["AWS_DEFAULT_REGION"] = amazon.region
            options = ["--option", "s3.bucket-lookup=\(amazon.lookup)"]
        }
        // Without a terminal restic prints no progress unless it is asked to: here once in ten seconds.
        if arguments.first == "forget" { variables["RESTIC_PROGRESS_FPS"] = "0.1" }
        return try ResticProcess(
            [cache] + options + arguments, variables, takesInput: takesInput, program: program, directory: directory)
    }

    /// - Parameter patience: for others who have locked the repository.
    private func run(
        _ arguments: [String], within limit: Duration = answerLimit, patience: Duration = .zero
    ) async throws -> [UInt8] {
        try await waitingForLocks(patience, limit: limit) { try await runOnce(arguments, within: limit) }
    }

    /// Repeats `work` while it finds the repository locked.
    func waitingForLocks<Value>(
        _ patience: Duration, limit: Duration = answerLimit, _ work: () async throws -> Value
    ) async throws -> Value {
        let end = ContinuousClock.now + patience
        while true {
            do { return try await work() } catch let problem as Problem
                where problem.code == .busy && ContinuousClock.now < end
            {
                // Those alone whose owners are dead, or have not renewed them for half an hour.
                do { _ = try await runOnce(["unlock"], within: limit) } catch  where error.hasCode(.busy) {
                    // `unlock` has met a deleted lock too. The next round repeats it.
                }
            }
            try await Task.sleep(for: Self.lockPause)
        }
    }

    private func runOnce(_ arguments: [String], within limit: Duration) async throws -> [UInt8] {
        var slot: FairSlots.Slot?
        if let secret, limit == Self.answerLimit {
            slot = try await Self.queries.take(for: secret.namespace, within: Self.answerLimit * 3)
        }
        defer { slot?.release() }
        let process = try start(arguments)
        do {
            var (output, progress, end) = ([UInt8](), ResticProgress(), ContinuousClock.now + limit)
            while let piece = try await process.read(until: end) {
                // A prune takes hours in a large repository: the limit is for the time without progress.
                if progress.advances(with: piece) { end = ContinuousClock.now + limit }
                guard ContinuousClock.now < end else { throw process.silent() }
                output += piece.prefix(Self.listBytesMax - output.count)
            }
            try await finish(process)
            return output
        } catch var problem as Problem where problem.code == .timeout && limit == Self.answerLimit {
            // Before 0.17, restic spends a minute on a lock that its owner has just deleted. A new run does not list it.
            if process.text.contains("Load(<lock/") { problem.code = .busy }
            await process.stop()
            throw problem
        } catch {
            await process.stop()
            throw error
        }
    }

    /// - Throws: its own reason when it did not end well.
    func finish(_ process: ResticProcess) async throws {
        let status = try await process.end()
        guard status != 0 else { return }
        throw ResticFault(process.text, status: status, hiding: keys.secrets).problem(place, secret)
    }
}

/// A backup that restic is given while it is made: nothing is there before all of it is.
actor ResticUpload: BackupTarget {
    /// More than the socket holds. Restic reads nothing before it has its lock.
    private static let replayBytesMax = 4 << 20

    nonisolated let path: String
    private let repository: ResticRepository
    private let arguments: [String]
    /// From the start on: while it waits, nobody else has the repository for himself.
    private var process: ResticProcess
    private var isFresh = true
    /// All input so far, while restic may still fail to get its lock: a prune can start just before it does.
    private var replay: [UInt8]? = []

    init(_ name: String, tags: [String] = [], in repository: ResticRepository) throws(Problem) {
        path = "\(repository.place)/\(name)"
        self.repository = repository
        arguments =
            ["backup", "--quiet", "--stdin", "--stdin-filename", name]
            + ([ResticRepository.tag] + tags).flatMap { ["--tag", $0] }
        process = try repository.start(arguments, takesInput: true)
    }

    func write(_ bytes: [UInt8]) async throws {
        isFresh = false
        replay? += bytes
        var pending = bytes
        while try await !process.write(pending) {
            guard let all = try await inputAfterLockFailure() else {
                throw Problem(.internal, "`restic` exited before all data was transferred", hint: "use another backup")
            }
            pending = all
        }
        if replay?.count ?? 0 > Self.replayBytesMax { replay = nil }
    }

    /// Waits for the end of restic, and starts it again if it did not get its lock.
    /// - Returns: the input to repeat; nil if restic has succeeded.
    private func inputAfterLockFailure() async throws -> [UInt8]? {
        do { try await repository.finish(process) } catch  where error.hasCode(.busy) && replay != nil {
            try await repository.waitForLock()
            process = try repository.start(arguments, takesInput: true)
            return replay
        }
        return nil
    }

    func restart() async throws {
        if isFresh { return }
        await process.stop()
        process = try repository.start(arguments, takesInput: true)
        (isFresh, replay) = (true, [])
    }

    func finish() async throws {
        process.endInput()
        while let all = try await inputAfterLockFailure() {
            _ = try await process.write(all)
            process.endInput()
        }
    }

    func discard() async { await process.stop() }
}
