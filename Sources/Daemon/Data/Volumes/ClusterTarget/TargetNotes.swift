// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport
internal import FoundationEssentials
internal import HTTPClient
package import Model
internal import Synchronization

/// Says which cluster may write to a target, or that this cluster is alive. It contains no data of users, and is not
/// encrypted: every node reads it before it writes there.
package struct TargetNote: Hashable, Codable, Sendable {
    package enum Name: String, Sendable {
        /// Written when a cluster claims the target.
        case owner
        /// Written regularly. It is a separate note, so that it never overwrites a newer claim.
        case alive
    }

    /// The ID of the cluster.
    package var cluster: String
    package var at: Timestamp

    package init(cluster: String, at: Timestamp) { (self.cluster, self.at) = (cluster, at) }
}

/// A note is a small object or file. A target that only restic can reach has them as tags of snapshots.
extension TargetConnection {
    private static let noteBytesMax: Int = 4_096
    private static let notePrefix: String = "note="
    /// When this process last saw that a cluster owns a target.
    private static let confirmed: Mutex<[[String]: ContinuousClock.Instant]> = Mutex([:])

    /// The time between two signs of life. Restic needs seconds of CPU time for each.
    package var noteInterval: Duration { target.isBucket || target.isDirectory ? .seconds(10) : .seconds(60) }

    /// - Returns: nil if there is none.
    /// - Throws: `Problem` if the target cannot be reached, or rejects the credentials.
    package func read(_ name: TargetNote.Name) async throws -> TargetNote? {
        guard let bytes = try await bytes(of: name) else { return nil }
        guard let note = try? JSON.decode(TargetNote.self, from: Data(bytes)) else {
            throw Problem(
                .conflict, "`\(target)/\(Self.file(name))` is damaged",
                hint: "delete it, then run `hivemind cluster backup` on the cluster that owns the target")
        }
        return note
    }

    /// When a bucket stored a note, and its present time. Both are HTTP dates from the bucket's own clock.
    package func serverTimes(of name: TargetNote.Name) async throws -> (written: String?, now: String?) {
        guard target.isBucket else { return (nil, nil) }
        let client: BucketClient = try bucket()
        let request = BucketClient.Request(method: "GET", name: Self.file(name), silence: .seconds(10), tries: 3)
        do {
            let headers: HTTPHeaders = try await client.send(request).headers
            return (headers["Last-Modified"], headers["Date"])
        } catch { throw client.problem(error, Self.file(name)) }
    }

    package func write(_ name: TargetNote.Name, _ note: TargetNote) async throws {
        let bytes: [UInt8] = Array(try JSON.encode(note))
        if target.isBucket || target.isDirectory {
            try await put(bytes, as: Self.file(name))
        } else {
            let notes: ResticRepository = try noteRepository()
            let tags: [String] = [Self.notePrefix + Base32.text(bytes)]
            try await notes.check(creates: name == .owner)
            let older: [String] = try await notes.snapshots().filter { $0.name == Self.file(name) }.map(\.id)
            try await Self.store(bytes, in: try notes.upload(Self.file(name), tags: tags))
            try await notes.forget(older, prunes: true, patience: .seconds(10))
        }
    }

    /// Only for a bucket or a directory.
    func put(_ bytes: [UInt8], as name: String, in folder: String? = nil) async throws {
        guard target.isBucket else {
            let directory: String = folder.map { "\(target.url)/\($0)" } ?? target.url
            return try await Self.store(bytes, in: try await VolumeFile.make(name, in: directory))
        }
        let (client, path): (BucketClient, String) = (try bucket(), folder.map { "\($0)/\(name)" } ?? name)
        let request = BucketClient.Request(method: "PUT", name: path, body: bytes, silence: .seconds(10), tries: 3)
        do { _ = try await client.send(request) } catch { throw client.problem(error, path) }
    }

    /// Call it before each write or deletion.
    /// - Throws: `conflict` if the target belongs to another cluster, or to none.
    package func requireOwner(_ cluster: String) async throws {
        let key: [String] = [cluster, target.url]
        if let last = Self.confirmed.withLock({ $0[key] }), ContinuousClock.now - last < noteInterval / 5 { return }
        let start: ContinuousClock.Instant = .now
        guard let owner = try await read(.owner) else {
            let mount: String = target.isDirectory ? "mount the same directory there on every node, or " : ""
            let start: FixAction = FixAction(.clusterBackup, options: [("to", "\(target)")])
            throw Problem(
                .notFound, "`\(target)` contains no cluster backup", advice: "\(mount)start again with `\(start)`")
        }
        guard owner.cluster == cluster else { throw takenOver(by: owner) }
        Self.confirmed.withLock { $0[key] = start }
    }

    /// It offers no action: a takeover would end the backups of the other cluster, if that still runs.
    package func takenOver(by owner: TargetNote) -> Problem {
        Problem(
            .conflict,
            "`\(target)` belongs to cluster \(Validation.shown(owner.cluster)) since \(owner.at), so this cluster "
                + "does not write or delete backups there",
            hint: "choose another target with `hivemind cluster backup --to`; if the other cluster no longer exists, "
                + "run `hivemind cluster backup --take-over`")
    }

    private static func file(_ name: TargetNote.Name) -> String { "\(name.rawValue).json" }

    private func noteRepository() throws(Problem) -> ResticRepository {
        try repository("notes", password: Secret("hivemind"))
    }

    private static func store(_ bytes: [UInt8], in file: any BackupTarget) async throws {
        do {
            try await file.write(bytes)
            try await file.finish()
        } catch {
            await file.discard()
            throw error
        }
    }

    private func bytes(of name: TargetNote.Name) async throws -> [UInt8]? {
        let file: String = Self.file(name)
        if target.isBucket {
            let client: BucketClient = try bucket()
            let request = BucketClient.Request(method: "GET", name: file, silence: .seconds(10), tries: 3)
            do { return Array(try await client.send(request).body.prefix(Self.noteBytesMax)) } catch {
                if ["NoSuchKey", "NotFound"].contains((error as? BucketFault)?.code) { return nil }
                throw client.problem(error, file)
            }
        }
        if target.isDirectory {
            guard try await VolumeFile.list(file, in: target.url).contains(where: { $0.name == file }) else {
                return nil
            }
            return try await StoredFile.open("\(target.url)/\(file)").next() ?? []
        }
        do {
            let tags: [String]? = try await noteRepository().snapshots().last { $0.name == file }?.tags
            return tags?.first { $0.hasPrefix(Self.notePrefix) }.flatMap {
                Base32.bytes($0.dropFirst(Self.notePrefix.count))
            }
        } catch  where error.hasCode(.notFound) { return nil }
    }
}
