// SPDX-License-Identifier: Apache-2.0
public import HopsCluster
internal import HopsFiles
public import HopsModel
public import HopsStorage
internal import Synchronization

/// Forwards operations to another server. If both share an online store, it answers online reads itself, from a
/// copy of the catalog's records, and so keeps answering them while the other server is down.
public final class ReplicaBackend: StoreBackend {
    private static let projectsMax = 64

    private let upstream: RemoteClient
    private let directory: String
    private let extensions: StoreExtensions
    private let onlineReads: Set<String>
    private let copies = Mutex<[String: (store: FeatureStore, revision: String)]>([:])

    /// - Parameters:
    ///   - directory: an empty directory for the copies and for uploads.
    ///   - onlineReads: the IDs of the operations that need only records and the online store.
    public init(upstream: RemoteClient, directory: String, extensions: StoreExtensions, onlineReads: Set<String>) throws
    {
        let isShared = try extensions.online(directory, FeatureStore.defaultProject) != nil
        (self.upstream, self.directory, self.onlineReads) = (upstream, directory, isShared ? onlineReads : [])
        var wrapped = extensions
        wrapped.online = { try extensions.online($0, $1).map(SharedOnlineStore.init) }
        self.extensions = wrapped
        // A wrong host or key is an error at the start.
        if isShared { try refresh() } else { _ = try projects() }
    }

    public func run(_ handler: Handler, _ request: Value, for caller: Caller, observe: @escaping (JobRun) -> Void)
        throws -> Value
    {
        guard onlineReads.contains(handler.info.id), let store = copies.withLock({ $0[caller.project]?.store }) else {
            return try client(caller.project).call(handler.info, request)
        }
        do { return try handler.run(request, on: store, creator: caller.user) } catch let local {
            // The copy may not have the newest view or dataset yet.
            do { return try client(caller.project).call(handler.info, request, timeout: .seconds(10)) } catch {
                throw HopsError(wrapping: error).isTransient ? local : error
            }
        }
    }

    public func beginUpload(name: String, for caller: Caller) -> (path: String, finish: () throws -> FileReference) {
        let (path, client) = ("\(directory)/\(Files.randomName())", client(caller.project))
        return (
            path,
            {
                defer { Files.remove(path) }
                return try client.upload(path, name: name)
            }
        )
    }

    public func download(_ file: FileReference, for caller: Caller, to receive: ([UInt8]) throws -> Void) throws {
        try client(caller.project).stream(file, to: receive)
    }

    public func projects() throws -> [String] {
        try upstream.call(ServerOperations.projects.info, .object([]), timeout: .seconds(10)).decode()
    }

    /// While the other server is down, the last copy stays in use.
    public func maintain() { try? refresh() }

    /// Copies the records of each project whose catalog has changed.
    private func refresh() throws {
        guard !onlineReads.isEmpty else { return }
        for project in try projects().prefix(Self.projectsMax) {
            let copy = copies.withLock { $0[project] }
            let request = try Value(encoding: RecordsRequest(revision: copy?.revision))
            let reply: RecordsReply = try client(project)
                .call(ServerOperations.records.info, request, timeout: .seconds(10)).decode()
            guard let records = reply.records else { continue }
            let store = try copy?.store ?? FeatureStore(root: directory, project: project, extensions: extensions)
            try store.replaceRecords(records)
            copies.withLock { $0[project] = (store, reply.revision) }
        }
    }

    private func client(_ project: String) -> RemoteClient {
        var client = upstream
        client.project = project
        return client
    }
}

/// An online store that only the other server writes. The copy has no commits, so it must never look behind or ahead.
private struct SharedOnlineStore: OnlineStore {
    private static let readOnly = HopsError(.denied, "a replica cannot write to the online store")

    let base: any OnlineStore

    func lastCommit(of group: FeatureGroup) -> Int64 { 0 }
    func readWithCommit(_ group: FeatureGroup, keys: [String]) throws -> (commit: Int64?, rows: [OnlineRow?]) {
        let (commit, rows) = try base.readWithCommit(group, keys: keys)
        guard !rows.contains(where: { $0 == nil }) || commit ?? 0 > 0 else {
            // It may have lost its data. The other server loads it again when it receives the read.
            throw HopsError(.unreachable, "the online store has not loaded feature group `\(group.name)`")
        }
        return (0, rows)
    }
    func scan(_ group: FeatureGroup, each receive: (OnlineRow) throws -> Void) throws {
        try base.scan(group, each: receive)
    }
    func drop(_ group: FeatureGroup) throws { throw Self.readOnly }
    func load(_ group: FeatureGroup, commit: Int64?, replacing: Bool, rows: ((OnlineRow) throws -> Void) throws -> Void)
        throws
    { throw Self.readOnly }
}
