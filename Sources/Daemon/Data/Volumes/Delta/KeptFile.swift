// SPDX-License-Identifier: Apache-2.0
internal import CLinux
internal import Glibc
internal import Model
internal import Synchronization

/// The content that one regular file had when a snapshot last examined it. Any thread may use it. All calls block.
final class KeptFile: Sendable {
    /// An open file stays readable after the app has renamed or deleted it.
    enum Place {
        case open(OpenFile)
        /// A descriptor of another process, because one process can have only so many.
        case held(by: OpenFile, number: Int32)
        case path([UInt8], below: OpenFile)
    }

    private enum Protection {
        /// A writer must wait until `preserve` has made a copy.
        case guarded
        case copied
        /// Its ctime must stay the same until it has been read.
        case watched
    }

    private struct State {
        var place: Place
        var status: FileStatus
        var protection: Protection = .watched
        /// A ctime that every later write changes; zero if there is none.
        var stamp: Int = 0
        var isCurrent: Bool = false
        var hasCopy: Bool = false
        /// A writer has had to wait for it, so it is copied ahead from then on.
        var isBusy: Bool = false
        var leaseNumber: Int32 = -1
        /// Why `preserve` has made no copy.
        var cause: Reason?
    }

    /// A writer waits this long for the copy of its file.
    private static let waitLimit: Duration = .seconds(10)

    let inode: Inode
    /// The name of its copy.
    let number: Int
    private let scratch: OpenFile
    private let state: Mutex<State>

    init(_ status: FileStatus, number: Int, at place: Place, scratch: OpenFile) {
        (inode, self.number, self.scratch) = (status.inode, number, scratch)
        state = Mutex(State(place: place, status: status))
    }

    private var copyName: String { "\(number)" }
    var hasStamp: Bool { state.withLock { $0.stamp != 0 } }
    var isAtRest: Bool { state.withLock { $0.stamp != 0 && $0.protection == .guarded } }

    /// Whether a writer waits for its lease. The signal has only the descriptor's number, which several files have had.
    func isAwaited(lease number: Int32) -> Bool {
        state.withLock { $0.leaseNumber == number && (try? open($0.place)).map { hm_has_lease($0.raw) } == 0 }
    }

    func isCurrent(_ status: FileStatus) -> Bool {
        state.withLock { $0.isCurrent && $0.stamp == status.stamp && $0.status.size == status.size }
    }

    /// Relies on the ctime alone, without opening the file.
    func watch() { state.withLock { ($0.stamp, $0.isCurrent) = ($0.status.stamp, true) } }

    /// Does nothing if it has been opened again since `file`.
    func move(_ file: OpenFile, to place: Place) {
        state.withLock { if case .open(let own) = $0.place, own === file { $0.place = place } }
    }

    /// Guards the file, or copies it if a program has it open for writing.
    /// - Parameters:
    ///   - writes: nil copies it in any case, like `isBusy`.
    ///   - check: throws to cancel the work.
    /// - Returns: the time that a freeze would have saved.
    func examine(
        _ file: OpenFile, _ status: FileStatus, with writes: WriteGuard?, isBusy: Bool, isFrozen: Bool,
        check: @escaping () throws -> Void
    ) throws -> Duration {
        try state.withLock { state in
            try unguard(&state, writes)
            (state.place, state.status, state.isCurrent, state.cause) = (.open(file), status, false, nil)
            state.stamp = status.settledStamp
            let isBusy: Bool = isBusy || state.isBusy || writes == nil
            var writeback: Duration = .zero
            if !isBusy, writes?.begin(file) == true {
                (state.protection, state.leaseNumber) = (.guarded, file.raw)
            } else {
                // Writes to a mapped page that is already dirty leave the ctime as it is, until a writeback.
                writeback = ContinuousClock().measure {
                    if isFrozen || state.stamp == 0 || hm_track_writes(file.raw) != 0 { state.stamp = 0 }
                }
                // A file that is open but at rest leaves the space to those that change.
                let isIdle: Bool = state.stamp != 0 && !isBusy && !state.hasCopy
                do {
                    try copy(file, &state, spaceFactor: isIdle ? 2 : 1, check: check)
                } catch let error as DeltaError where isIdle && error.reason.code == .noSpace {
                    try dropCopy(&state)
                    state.cause = error.reason
                }
            }
            state.isCurrent = state.stamp != 0
            return writeback
        }
    }

    /// Copies a guarded file for which a writer is waiting, and lets the writer go on.
    func preserve(_ writes: WriteGuard) {
        let end: ContinuousClock.Instant = .now + Self.waitLimit
        state.withLock { state in
            guard state.protection == .guarded, let file = try? open(state.place) else { return }
            do {
                try copy(file, &state, spaceFactor: 1) {
                    guard ContinuousClock.now > end else { return }
                    throw DeltaError(.volumeFailed, "it is too large to copy while the app waits", hint: "try again")
                }
                if try !isUnchanged(file, guardedAs: state.status) { (state.protection, state.stamp) = (.watched, 0) }
            } catch {
                (state.protection, state.cause) = (.watched, (error as? DeltaError)?.reason)
                if hm_is_in_memory(file.raw) == 1 { state.stamp = 0 }
                try? dropCopy(&state)
            }
            (state.isCurrent, state.isBusy, state.leaseNumber) = (false, true, -1)
            writes.end(file)
        }
    }

    /// Ends the protection of a file that has been read, or that is not worth a descriptor.
    func release(_ writes: WriteGuard?) throws {
        try state.withLock { state in
            try unguard(&state, writes)
            try dropCopy(&state)
        }
    }

    /// Passes a file with the content to `body`.
    /// - Throws: if the content is no longer that of the snapshot.
    func read<Value: Sendable>(_ body: (OpenFile) throws -> Value) throws -> Value {
        try state.withLock { state in
            if state.protection == .copied, let copy = try scratch.open(copyName) { return try body(copy) }
            if let file = try open(state.place) {
                let value: Value = try body(file)
                let isIntact: Bool =
                    try state.protection == .guarded
                    ? isUnchanged(file, guardedAs: state.status) : file.status().stamp == state.stamp
                if isIntact { return value }
            }
            throw DeltaError(state.cause ?? Reason(.volumeFailed, "it had no copy", hint: "try again"))
        }
    }

    /// A lease also counts as gone while a writer waits for it. The ctime is no help: renaming and deleting change it.
    private func isUnchanged(_ file: OpenFile, guardedAs old: FileStatus) throws -> Bool {
        if hm_has_lease(file.raw) == 1 { return true }
        let new: FileStatus = try file.status()
        return (new.size, new.raw.st_mtim.tv_sec, new.raw.st_mtim.tv_nsec)
            == (old.size, old.raw.st_mtim.tv_sec, old.raw.st_mtim.tv_nsec)
    }

    private func open(_ place: Place) throws -> OpenFile? {
        switch place {
        case .open(let file): return file
        case .held(let holder, let number):
            return OpenFile(owning: try checked(hm_held_file(holder.raw, number), "open a file"))
        case .path(let path, let root):
            var cursor: PathCursor = PathCursor(root)
            return try cursor.parent(of: path).flatMap { try $0.directory.openRegular($0.name, inode) }
        }
    }

    private func copy(_ file: OpenFile, _ state: inout State, spaceFactor: Int, check: @escaping () throws -> Void)
        throws
    {
        let mirror: FileMirror = FileMirror(
            expectedBytes: state.hasCopy ? 0 : state.status.raw.st_blocks * 512 * spaceFactor, check: check)
        state.hasCopy = true
        try mirror.update(try scratch.create(copyName, 0), from: file)
        state.protection = .copied
    }

    private func unguard(_ state: inout State, _ writes: WriteGuard?) throws {
        if state.protection == .guarded, let file = try open(state.place) { writes?.end(file) }
        (state.protection, state.leaseNumber) = (.watched, -1)
    }

    private func dropCopy(_ state: inout State) throws {
        if state.hasCopy { try scratch.remove(copyName) }
        state.hasCopy = false
    }
}
