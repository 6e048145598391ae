// SPDX-License-Identifier: Apache-2.0
internal import HopsFiles
public import HopsModel
public import HopsStorage
internal import Synchronization

/// Who sent a request, and for which project.
public struct Caller: Sendable {
    var project: String
    var user: String
    var access: OperationInfo.Access
}

/// Where a server's operations run: in a directory, or on another server.
public protocol StoreBackend: Sendable {
    func run(_ handler: Handler, _ request: Value, for caller: Caller, observe: @escaping (JobRun) -> Void) throws
        -> Value
    /// - Parameter name: the user's name for the file.
    /// - Returns: where to write an upload, and a function that turns the finished file into a reference.
    func beginUpload(name: String, for caller: Caller) throws -> (path: String, finish: () throws -> FileReference)
    func download(_ file: FileReference, for caller: Caller, to receive: ([UInt8]) throws -> Void) throws
    func projects() throws -> [String]
    /// Called every second or so.
    func maintain()
}

/// The projects of a store directory.
public final class DirectoryBackend: StoreBackend {
    private static let openMax = 64
    private static let readersUploadsMax = 16

    private let root: String
    private let extensions: StoreExtensions
    private let stores = Mutex<[String: FeatureStore]>([:])
    /// The paths and start times of the uploads with read keys.
    private let readersUploads = Mutex<[(path: String, time: ContinuousClock.Instant)]>([])
    private let lastSweep = Mutex(ContinuousClock.now)

    /// Opens the default project, so that a damaged store is reported at the start.
    public init(root: String, extensions: StoreExtensions) throws {
        let store = try FeatureStore(root: root, extensions: extensions)
        (self.root, self.extensions) = (store.directory, extensions)
        stores.withLock { $0[store.project] = store }
        // The next write reports a full disk; reads must still work.
        try? store.sweep()
    }

    public func run(_ handler: Handler, _ request: Value, for caller: Caller, observe: @escaping (JobRun) -> Void)
        throws -> Value
    {
        let store = try store(caller.project, creating: handler.info.access == .write)
        // An operation that fails early has not used its uploads.
        defer {
            for member in request.members ?? [] where member.value["id"] != nil {
                if let path = try? store.transferPath(member.value.decode()) { Files.remove(path) }
            }
        }
        return try handler.run(request, on: store, creator: caller.user, observe: observe)
    }

    public func beginUpload(name: String, for caller: Caller) throws -> (
        path: String, finish: () throws -> FileReference
    ) {
        let transfer = try store(caller.project, creating: caller.access == .write).newTransfer(name: name)
        if caller.access == .read { try countReadersUpload(transfer.path) }
        return (transfer.path, { transfer.file })
    }

    /// Read keys must not be able to fill the disk, so they have only a few unused uploads, each for an hour.
    private func countReadersUpload(_ path: String) throws {
        try readersUploads.withLock { uploads in
            for upload in uploads where upload.time + .seconds(3600) < .now { Files.remove(upload.path) }
            uploads.removeAll { !Files.exists($0.path) }
            guard uploads.count < Self.readersUploadsMax else {
                throw HopsError(
                    .unreachable, "the server holds \(uploads.count) uploads for read keys, which is its limit",
                    hint: "try again later, or use a write key")
            }
            // It counts only while it exists.
            try Files.writeScratch(path) { _ in }
            uploads.append((path, .now))
        }
    }

    public func download(_ file: FileReference, for caller: Caller, to receive: ([UInt8]) throws -> Void) throws {
        try Files.read(store(caller.project, creating: false).transferPath(file), removing: true, each: receive)
    }

    public func projects() -> [String] {
        [FeatureStore.defaultProject] + Files.list(root + "/projects").filter(exists).sorted()
    }

    /// Removes unused uploads and results, even if the server receives no writes.
    public func maintain() {
        let isDue = lastSweep.withLock { last in
            guard last + .seconds(3600) < .now else { return false }
            last = .now
            return true
        }
        // The next sweep tries again.
        if isDue { for store in stores.withLock({ $0.values }) { try? store.sweep() } }
    }

    private func exists(_ project: String) -> Bool { Files.exists("\(root)/projects/\(project)/catalog.sqlite") }

    /// Reading must not create projects, so all projects that do not exist share one empty store.
    private func store(_ project: String, creating: Bool) throws -> FeatureStore {
        if let store = stores.withLock({ $0[project] }) { return store }
        let key = creating || project == FeatureStore.defaultProject || exists(project) ? project : ""
        if let store = stores.withLock({ $0[key] }) { return store }
        let store =
            try key.isEmpty
            ? FeatureStore(root: root + "/scratch/empty")
            : FeatureStore(root: root, project: key, extensions: extensions)
        return stores.withLock { stores in
            if let first = stores[key] { return first }
            if stores.count >= Self.openMax, let other = stores.keys.randomElement() { stores[other] = nil }
            stores[key] = store
            return store
        }
    }
}
