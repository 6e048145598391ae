// SPDX-License-Identifier: Apache-2.0
internal import Dispatch
internal import Glibc
internal import Synchronization

/// Passes signals to listeners, through a pipe that the signal handler writes to.
///
/// A Dispatch signal source starts to listen some time after `resume`, and loses the signals that arrive in between.
enum SignalListeners {
    private struct Listener {
        var id: Int
        var number: Int32
        var notify: @Sendable () -> Void
    }

    private struct State {
        var listeners: [Listener] = []
        var nextID = 0
        /// Signals that were ignored before their first listener.
        var ignored: Set<Int32> = []
    }

    private static let state = Mutex(State())

    /// Unchecked: the source is only kept alive.
    private struct Pipe: @unchecked Sendable {
        let writer: Int32
        let source: any DispatchSourceRead
    }

    /// Nil if the process has no descriptors left. Signals then keep their default action.
    private static let pipe: Pipe? = {
        var ends: [Int32] = [-1, -1]
        let type = Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue | SOCK_NONBLOCK.rawValue)
        guard socketpair(AF_UNIX, type, 0, &ends) == 0 else { return nil }
        let reader = ends[0]
        let source = DispatchSource.makeReadSource(fileDescriptor: reader, queue: .global())
        source.setEventHandler {
            var number: UInt8 = 0
            while read(reader, &number, 1) == 1 {
                let wanted = Int32(number)
                for listener in state.withLock({ $0.listeners }) where listener.number == wanted { listener.notify() }
            }
        }
        source.resume()
        return Pipe(writer: ends[1], source: source)
    }()

    /// `notify` is called for every signal that arrives after this function returns.
    /// - Returns: a function that removes the listener. The last one to go restores the signal's previous action.
    static func add(_ number: Int32, notify: @escaping @Sendable () -> Void) -> @Sendable () -> Void {
        // This also initialises the pipe, which the handler must not do.
        guard pipe != nil else { return {} }
        let id: Int = state.withLock { state in
            if !state.listeners.contains(where: { $0.number == number }) {
                let previous = signal(number) { number in
                    let saved = errno
                    var byte = UInt8(truncatingIfNeeded: number)
                    _ = write(SignalListeners.pipe?.writer ?? -1, &byte, 1)
                    errno = saved
                }
                let wasIgnored = unsafeBitCast(previous, to: Int.self) == unsafeBitCast(SIG_IGN, to: Int.self)
                if wasIgnored { state.ignored.insert(number) }
            }
            state.nextID += 1
            state.listeners.append(Listener(id: state.nextID, number: number, notify: notify))
            return state.nextID
        }
        return {
            state.withLock { state in
                state.listeners.removeAll { $0.id == id }
                guard !state.listeners.contains(where: { $0.number == number }) else { return }
                signal(number, state.ignored.remove(number) == nil ? SIG_DFL : SIG_IGN)
            }
        }
    }
}
