// SPDX-License-Identifier: Apache-2.0
internal import Glibc
internal import HopsFiles
public import HopsModel
internal import Programs
internal import Synchronization

/// The resources of one operation: scratch files, the engine and the job run. Only one thread may use it.
public final class StoreContext {
    public let store: FeatureStore
    /// Notes on the input, and steps that failed after a commit and are repeated later. Pass them on in the reply.
    public internal(set) var warnings: [String] = []
    public private(set) var job: JobRun?
    private lazy var scratchName = Files.randomName()
    private let session = EngineSession()
    private var scratchLock: FileLock?
    private var readerLock: FileLock?
    private var allowedFiles: [String] = []
    private var confinement: (setup: String, seconds: Int64)?
    private var usedUploads: [String] = []
    private var stagedFiles: [String: String] = [:]
    private var observe: (JobRun) -> Void = { _ in }

    /// Scratch files and locks last until the context is released.
    public init(_ store: FeatureStore) { self.store = store }

    deinit { release() }

    /// An engine that can use the store's data, the scratch files, and the files that were allowed so far.
    public var engine: Engine {
        // On a full disk there is no scratch directory, but a query that does not spill still works.
        try? ensureScratch()
        if let (setup, seconds) = confinement {
            return Engine(
                directories: [scratch], setup: setup + "\n", session: session, spillDirectory: scratch + "/spill",
                secondsMax: seconds)
        }
        let folders = RecordFolder.allCases.map { "\(store.directory)/\($0.rawValue)" }
        return Engine(
            directories: folders + [scratch], files: allowedFiles, session: session, spillDirectory: scratch + "/spill")
    }

    /// Prepares the engine for a user's SQL: from now on it can use only this operation's scratch files.
    /// - Parameter setup: statements that run before each call.
    public func confineEngine(setup: String, seconds: Int64) { confinement = (setup, seconds) }

    /// A new path for a temporary file or directory, on the file system of the store.
    public func scratchPath(_ suffix: String = "") throws -> String {
        try ensureScratch()
        return "\(scratch)/\(Files.randomName())\(suffix)"
    }

    public func warn(_ text: String) {
        // A write that is repeated finds the same things again.
        if !warnings.contains(text) { warnings.append(text) }
    }

    /// Lets the engine use a file outside the store.
    public func allow(_ path: String) { allowedFiles.append(path) }

    /// The path of an uploaded file. It may be the user's own file, so never change or move it.
    public func path(of upload: FileReference) throws -> String {
        if let path = stagedFiles[upload.id] { return path }
        let lent = store.lentFiles.withLock { $0[upload.id] }
        let path = try lent ?? store.transferPath(upload)
        if lent == nil { usedUploads.append(path) }
        allow(path)
        return path
    }

    /// Lets `readInput` and `readTable` read a scratch file like an upload.
    public func stage(_ path: String, named name: String) -> FileReference {
        let file = FileReference(id: Files.randomName(), name: name)
        stagedFiles[file.id] = path
        return file
    }

    /// Reports the progress of a job, from 0 to 1. Each call writes to the catalog. It does nothing outside a job.
    public func progress(_ fraction: Double, _ step: String? = nil) {
        updateJob { ($0.progress, $0.message) = (fraction.isNaN ? 0 : min(max(fraction, 0), 1), step) }
    }

    func startJob(_ run: JobRun, observe: @escaping (JobRun) -> Void) throws {
        try ensureScratch()
        var run = run
        run.id = try store.startJob(run, scratch: scratchName)
        (job, self.observe) = (run, observe)
        observe(run)
    }

    func updateJob(_ change: (inout JobRun) -> Void) {
        guard var run = job else { return }
        change(&run)
        run.duration = (Timestamp.now.microseconds - run.submissionTime.microseconds) / 1000
        job = run
        // The outcome of the work must not depend on whether its status can be saved.
        try? store.saveJob(run)
        observe(run)
    }

    /// Keeps sweeps and erasures away from the files that this operation may read. Take it before any other lock.
    /// - Returns: false if `waits` is false and an erasure runs.
    @discardableResult
    public func ensureReaderLock(waits: Bool = true) throws -> Bool {
        if readerLock == nil { readerLock = try Files.lock(store.directory + "/groups", shared: true, waits: waits) }
        return readerLock != nil
    }

    /// Waits until no other operation uses the files of any group, and holds new ones until `readerLock` is replaced.
    func excludeReaders() throws {
        readerLock = nil
        let deadline = ContinuousClock.now + .seconds(600)
        while true {
            readerLock = try Files.lock(store.directory + "/groups", waits: false)
            if readerLock != nil { return }
            guard .now < deadline else {
                throw HopsError(
                    .timedOut, "other operations have used the store for 10 minutes without a pause",
                    hint: "try again when `hops job list` shows no running job")
            }
            usleep(10000)
        }
    }

    func admitReaders() { readerLock = nil }

    func release() {
        session.close()
        if scratchLock != nil { Files.remove(scratch) }
        usedUploads.forEach(Files.remove)
        (scratchLock, readerLock, usedUploads) = (nil, nil, [])
    }

    private var scratch: String { "\(store.directory)/scratch/\(scratchName)" }

    private func ensureScratch() throws {
        // A sweep can remove the directory between its creation and the lock.
        while scratchLock == nil {
            try Files.ensureDirectory(scratch)
            do {
                let lock = try Files.lock(scratch)
                if Files.exists(scratch) { scratchLock = lock }
            } catch let error as HopsError where error.code == .notFound { continue }
        }
    }
}
