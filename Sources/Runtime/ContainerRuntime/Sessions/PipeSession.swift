// SPDX-License-Identifier: Apache-2.0
internal import CoreFoundation
internal import Glibc
internal import Model
internal import Programs
internal import Synchronization

/// A session over descriptors: the pipes of a program, or a socket. What would block does so on a thread of its own.
///
/// The descriptors are closed with the last reference, so that nobody reads or writes a number that is another's by then; the
/// input alone may be closed before, by whoever writes it.
final class PipeSession: ContainerSession {
    struct Ends: Sendable {
        /// Written to; -1 without one. May be the same as `output`.
        var input: Int32 = -1
        /// Read from. Where there is no process, the end of both outputs is the end of the session.
        var output: Int32
        var errors: Int32 = -1
        /// Readable once the other side has ended, also when somebody it started still holds the outputs; -1 without one.
        var process: Int32 = -1
        var isSocket = false
    }

    /// What the other side can be told, and how it ends.
    struct Peer: Sendable {
        var endInput: @Sendable () async throws -> Void = {}
        var resize: @Sendable (TerminalSize) async throws -> Void = { _ in }
        var signal: @Sendable (String) async throws -> Void = { _ in }
        /// Asked once, when nothing comes any more.
        var exitCode: @Sendable () async throws -> Int = { 0 }
        /// Called when the session is closed before its end.
        var end: @Sendable () async -> Void = {}
    }

    private struct State {
        var input: Int32
        var isOutputOpen = true
        var areErrorsOpen: Bool
        var isOver = false
        var isClosed = false
    }

    private enum Step: Sendable {
        case output(SessionOutput)
        case nothing
        case over
        case closed
    }

    private static let chunkBytes = 256 << 10
    /// What still holds the outputs after the program has ended has so long to write something: on a busy machine the rest of
    /// its own takes a while, too.
    private static let lastWords: Int32 = 1_000

    private let ends: Ends
    private let peer: Peer
    /// Two sockets: what is written to the second can be read from the first, by whoever waits.
    private let bell: [Int32]
    private let state: Mutex<State>

    /// Takes the descriptors over.
    init(_ ends: Ends, _ peer: Peer) {
        self.ends = ends
        self.peer = peer
        var pair: [Int32] = [-1, -1]
        // Without a bell a session ends only with its program.
        socketpair(AF_UNIX, Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0, &pair)
        bell = pair
        state = Mutex(State(input: ends.input, areErrorsOpen: ends.errors >= 0))
        for descriptor in [ends.input, ends.output, ends.errors] where descriptor >= 0 {
            _ = fcntl(descriptor, F_SETFL, fcntl(descriptor, F_GETFL) | O_NONBLOCK)
        }
    }

    deinit {
        let input = state.withLock { $0.input }
        for descriptor in Set([input, ends.output, ends.errors, ends.process] + bell) where descriptor >= 0 {
            Glibc.close(descriptor)
        }
    }

    // MARK: - Output

    func read() async throws -> SessionOutput? {
        while true {
            if state.withLock({ $0.isOver }) { return nil }
            var step = next(wait: 0)
            if case .nothing = step { step = try await aside { self.next(wait: -1) } }
            switch step {
            case .output(let output): return output
            case .nothing: continue
            case .closed: throw CancellationError()
            case .over:
                state.withLock { $0.isOver = true }
                return .ended(code: try await peer.exitCode())
            }
        }
    }

    /// - Parameter wait: in milliseconds, -1 for as long as it takes.
    private func next(wait: Int32) -> Step {
        while true {
            let open = state.withLock { ($0.isOutputOpen, $0.areErrorsOpen) }
            // A program that writes to a file may close both and go on.
            let isSilent = !open.0 && !open.1
            if isSilent, ends.process < 0 { return .over }
            var polled = [
                pollfd(fd: open.0 ? ends.output : -1, events: Int16(POLLIN), revents: 0),
                pollfd(fd: open.1 ? ends.errors : -1, events: Int16(POLLIN), revents: 0),
                pollfd(fd: bell[0], events: Int16(POLLIN), revents: 0),
                pollfd(fd: ends.process, events: Int16(POLLIN), revents: 0),
            ]
            let count = poll(&polled, nfds_t(polled.count), wait)
            if count < 0, errno == EINTR { continue }
            if polled[2].revents != 0 { return .closed }
            if polled[0].revents != 0 {
                if let bytes = take(ends.output) { return .output(.output(bytes)) }
                state.withLock { $0.isOutputOpen = false }
                continue
            }
            if polled[1].revents != 0 {
                if let bytes = take(ends.errors) { return .output(.errorOutput(bytes)) }
                state.withLock { $0.areErrorsOpen = false }
                continue
            }
            if polled[3].revents != 0 {
                if isSilent { return .over }
                // Those who look without time to wait are asked again with it.
                if wait == 0 { return .nothing }
                // What the program wrote is still on its way, and one output may end before the other has anything.
                var rest = Array(polled.prefix(3))
                for index in rest.indices { rest[index].revents = 0 }
                if poll(&rest, 3, Self.lastWords) == 0 { return .over }
                continue
            }
            if count == 0 { return .nothing }
        }
    }

    /// Nil at the end.
    private func take(_ descriptor: Int32) -> [UInt8]? {
        var count = 0
        let bytes = [UInt8](unsafeUninitializedCapacity: Self.chunkBytes) { buffer, initialized in
            repeat {
                count = Glibc.read(descriptor, buffer.baseAddress, buffer.count)
            } while count < 0 && errno == EINTR
            initialized = max(0, count)
        }
        return count > 0 ? bytes : nil
    }

    // MARK: - Input

    func write(_ bytes: [UInt8], within limit: Duration) async throws -> Int {
        let input = state.withLock { $0.input }
        guard input >= 0 else { return bytes.count }
        let deadline = ContinuousClock.now + limit
        var done = 0
        while done < bytes.count {
            let count = bytes.withUnsafeBytes { all in
                let (start, left) = (all.baseAddress.map { $0 + done }, all.count - done)
                return ends.isSocket ? send(input, start, left, Int32(MSG_NOSIGNAL)) : Glibc.write(input, start, left)
            }
            if count > 0 {
                done += count
                continue
            }
            if errno == EINTR { continue }
            // Whoever is gone takes everything.
            guard errno == EAGAIN else { return bytes.count }
            if done > 0 { return done }
            let left = deadline - .now
            guard left > .zero, !state.withLock({ $0.isOver || $0.isClosed }) else { return 0 }
            let milliseconds = Int32(clamping: Int64(left / .milliseconds(1)))
            let (bell, process) = (bell, ends.process)
            let isOver = try await aside {
                var polled = [
                    pollfd(fd: input, events: Int16(POLLOUT), revents: 0),
                    pollfd(fd: bell[0], events: Int16(POLLIN), revents: 0),
                    pollfd(fd: process, events: Int16(POLLIN), revents: 0),
                ]
                poll(&polled, 3, max(1, milliseconds))
                return polled[1].revents != 0 || polled[2].revents != 0
            }
            if isOver { return bytes.count }
        }
        return done
    }

    func endInput() async throws {
        let input = state.withLock { state in
            defer { if !ends.isSocket { state.input = -1 } }
            return state.input
        }
        guard input >= 0 else { return }
        if ends.isSocket { shutdown(input, Int32(SHUT_WR)) } else { Glibc.close(input) }
        try await peer.endInput()
    }

    func resize(_ size: TerminalSize) async throws { try await peer.resize(size) }
    func signal(_ signal: String) async throws { try await peer.signal(signal) }

    func close() async {
        let isOver = state.withLock { state in
            defer { state.isClosed = true }
            return state.isOver || state.isClosed
        }
        guard !isOver else { return }
        shutdown(bell[1], Int32(SHUT_RDWR))
        if ends.isSocket { shutdown(ends.output, Int32(SHUT_RDWR)) }
        await peer.end()
    }

    /// Runs what blocks on a thread of its own.
    private func aside<Value: Sendable>(_ body: @escaping @Sendable () -> Value) async throws -> Value {
        try await withCheckedThrowingContinuation { continuation in
            let status = PlainThread.start { continuation.resume(returning: body()) }
            guard status != 0 else { return }
            continuation.resume(
                throwing: RuntimeError(
                    .internal, "cannot start a thread for the session: \(String(cString: strerror(status)))",
                    hint: "close some sessions on this node"))
        }
    }
}
