// SPDX-License-Identifier: Apache-2.0
package import Model
internal import Sessions
internal import Synchronization

/// Work of a node on a volume, as a session: it says now and then how many bytes were copied, a line each, at last what came of it
/// where there is more to say, and how it ended. Whoever closes it before breaks the work off.
final class VolumeWork: ReadOnlySession {
    private static let interval = Duration.seconds(2)

    private struct Work {
        var bytes = 0
        var isOver = false
        var outcome: Result<String?, any Error>?
    }

    private final class Progress: Sendable { let work = Mutex(Work()) }

    private let progress: Progress
    private let task: Task<Void, Never>

    /// - Parameter body: gives its last line, or nil.
    init(_ body: @escaping @Sendable (_ count: @escaping @Sendable (Int) -> Void) async throws -> String?) {
        let progress = Progress()
        self.progress = progress
        task = Task {
            let outcome: Result<String?, any Error> = await Result.catching {
                try await body { count in progress.work.withLock { $0.bytes += count } }
            }
            progress.work.withLock { $0.outcome = outcome }
        }
    }

    func read() async throws -> SessionOutput? {
        let end = ContinuousClock.now + Self.interval
        while true {
            let (outcome, bytes, isOver) = progress.work.withLock { ($0.outcome, $0.bytes, $0.isOver) }
            if isOver { return nil }
            switch outcome {
            case .success(let line?):
                progress.work.withLock { $0.outcome = .success(nil) }
                return .output(Array("\(line)\n".utf8))
            case .success(nil):
                progress.work.withLock { $0.isOver = true }
                return .ended(code: 0)
            case .failure(let error):
                progress.work.withLock { $0.isOver = true }
                let reason = VolumeCopy.fault(error)
                throw Problem(.conflict, reason.message, advice: reason.advice)
            case nil: break
            }
            if ContinuousClock.now >= end { return .output(Array("\(bytes)\n".utf8)) }
            try await Task.sleep(for: .milliseconds(50))
        }
    }

    func close() async {
        task.cancel()
        await task.value
    }
}

extension Result where Failure == any Error {
    /// The outcome of `body`, for a caller that cleans up before it throws.
    package static func catching(_ body: () async throws -> Success) async -> Result<Success, any Error> {
        do { return .success(try await body()) } catch { return .failure(error) }
    }
}

extension ContainerSession {
    /// Runs `body` and then closes the session, also after an error.
    package func closing<Value>(_ body: () async throws -> Value) async throws -> Value {
        let result: Result<Value, any Error> = await Result.catching(body)
        await close()
        return try result.get()
    }

    /// Waits for the end of a `VolumeWork`, or of a session around one, and closes it.
    /// - Parameter stallLimit: how long it may report the same number of bytes.
    /// - Returns: its last line.
    @discardableResult
    package func complete(stallLimit: Duration? = nil) async throws -> [UInt8] {
        try await closing { () -> [UInt8] in
            var (last, since): ([UInt8], ContinuousClock.Instant) = ([], .now)
            while let output = try await read(), stallLimit.map({ .now - since < $0 }) ?? true {
                if case .output(let line) = output, line != last { (last, since) = (line, .now) }
                if output == .ended(code: 0) { return last }
            }
            throw Problem(.timeout, "the copy was interrupted or made no progress", hint: "check the disk of its node")
        }
    }
}

/// A new volume that goes again when its files do not come.
package final class NewVolumeSession: ReadOnlySession {
    private let session: any ContainerSession
    private let remove: @Sendable () async -> Void
    private let isThere = Atomic(false)

    package init(_ session: any ContainerSession, remove: @escaping @Sendable () async -> Void) {
        (self.session, self.remove) = (session, remove)
    }

    package func read() async throws -> SessionOutput? {
        let output = try await session.read()
        if output == .ended(code: 0) { isThere.store(true, ordering: .relaxed) }
        return output
    }

    package func close() async {
        await session.close()
        if !isThere.exchange(true, ordering: .relaxed) { await remove() }
    }
}

/// Tells somebody once how a work ended, before anybody else hears of it.
package final class NotedSession: ReadOnlySession {
    private let session: any ContainerSession
    private let note: @Sendable ([UInt8]?) async -> Void
    private let last = Mutex<[UInt8]>([])
    private let isNoted = Atomic(false)

    /// - Parameter note: gets its last line; nil when it failed or was broken off.
    package init(_ session: any ContainerSession, note: @escaping @Sendable ([UInt8]?) async -> Void) {
        (self.session, self.note) = (session, note)
    }

    private func end(_ line: [UInt8]?) async {
        if !isNoted.exchange(true, ordering: .relaxed) { await note(line) }
    }

    package func read() async throws -> SessionOutput? {
        let output: SessionOutput?
        do { output = try await session.read() } catch {
            await end(nil)
            throw error
        }
        switch output {
        case .output(let bytes): last.withLock { $0 = bytes }
        case .ended(code: 0): await end(last.withLock { $0 })
        case .errorOutput, .ended, nil: break
        }
        return output
    }

    package func close() async {
        await session.close()
        await end(nil)
    }
}
