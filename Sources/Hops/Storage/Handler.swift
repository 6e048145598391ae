// SPDX-License-Identifier: Apache-2.0
internal import HopsFiles
public import HopsModel
internal import Synchronization

/// The implementation of an operation. Several threads may run it concurrently, each with its own context.
public struct Handler: Sendable {
    public let info: OperationInfo
    private let jobName: @Sendable (Value, FeatureStore) throws -> String?
    fileprivate let perform: @Sendable (Value, StoreContext) throws -> Value

    /// - Parameter jobName: names the run of an operation that is a job. If it returns nil, no run is recorded.
    public init<Request, Reply>(
        _ operation: Operation<Request, Reply>, jobName: (@Sendable (Request, FeatureStore) throws -> String?)? = nil,
        perform: @escaping @Sendable (Request, StoreContext) throws -> Reply
    ) {
        info = operation.info
        self.jobName = { request, store in
            guard let jobName else { return operation.info.jobType?.lowercased() }
            return try jobName(request.decode(), store)
        }
        self.perform = { try Value(encoding: perform($0.decode(), $1)) }
    }

    /// Runs the operation on the calling thread.
    /// - Parameter observe: receives the job run when it starts, makes progress and ends.
    public func run(
        _ request: Value, on store: FeatureStore, creator: String, observe: @escaping (JobRun) -> Void = { _ in }
    ) throws(HopsError) -> Value {
        // A newer hops can change the format while a server has the store open.
        do { try FeatureStore.requireKnownFormat(store.catalog.version(), of: store.directory) } catch {
            throw HopsError(wrapping: error)
        }
        let context = StoreContext(store)
        defer {
            context.release()
            // The next write sweeps again, so a failure here loses nothing.
            if info.access == .write { try? store.sweep() }
        }
        do {
            if let type = info.jobType, let name = try jobName(request, store) {
                // What a killed job left behind may be the reason for a full disk.
                try? store.sweep()
                try context.startJob(
                    JobRun(name: name, type: type, creator: creator, submissionTime: .now), observe: observe)
            }
            let reply = try perform(request, context)
            // A killed process can leave an erasure unfinished. If this fails too, the next write tries again.
            if info.access == .write { try? context.finishErasures() }
            context.updateJob { ($0.state, $0.finalStatus, $0.progress, $0.message) = (.finished, .succeeded, 1, nil) }
            return reply
        } catch {
            let failure = HopsError(wrapping: error)
            context.updateJob { ($0.state, $0.finalStatus, $0.message) = (.failed, .failed, failure.message) }
            throw failure
        }
    }
}

extension [Handler] {
    /// Runs an operation as a step of another one.
    public func call<Request, Reply>(
        _ operation: Operation<Request, Reply>, _ request: Request, in context: StoreContext
    ) throws -> Reply {
        try handler(for: operation.info).perform(Value(encoding: request), context).decode()
    }

    fileprivate func handler(for operation: OperationInfo) throws -> Handler {
        guard let found = first(where: { $0.info.id == operation.id }) else {
            throw HopsError(.failed, "this store does not support \(operation.id)")
        }
        return found
    }
}

/// Runs operations in this process.
public final class LocalClient: StoreClient {
    private let store: FeatureStore
    private let handlers: [Handler]
    private let copies = Mutex<[String]>([])

    public init(store: FeatureStore, handlers: [Handler]) {
        self.store = store
        self.handlers = handlers
    }

    deinit { copies.withLock { $0.forEach(Files.remove) } }

    public func call<Request, Reply>(_ operation: Operation<Request, Reply>, _ request: Request) throws -> Reply {
        let handler = try handlers.handler(for: operation.info)
        return try handler.run(Value(encoding: request), on: store, creator: environmentValue("USER") ?? "local")
            .decode()
    }

    public func upload(_ path: String?) throws -> FileReference {
        let transfer = store.newTransfer(name: path ?? "standard input")
        // The engine reads a file more than once, and takes some characters in its path for a pattern.
        if let path, Files.isRegular(path), let resolved = try? Files.resolve(path),
            !resolved.utf8.contains(where: "*?[\\".utf8.contains)
        {
            store.lentFiles.withLock { $0[transfer.file.id] = resolved }
        } else {
            copies.withLock { $0.append(transfer.path) }
            try Files.write(transfer.path) { writer in try Files.read(path) { try writer.write($0) } }
        }
        return transfer.file
    }

    public func stream(_ file: FileReference, to receive: ([UInt8]) throws -> Void) throws {
        try Files.read(store.transferPath(file), removing: true, each: receive)
    }
}
