// SPDX-License-Identifier: Apache-2.0
internal import Dispatch
internal import Glibc
internal import Synchronization

/// One action that also runs if a closed pipe or a signal ends the process first.
enum ExitCleanup {
    private static let action = Mutex<(@Sendable () -> Void)?>(nil)

    /// Replaces the action.
    static func set(_ new: @escaping @Sendable () -> Void) {
        action.withLock { $0 = new }
        _ = signalSources
    }

    /// Runs the action once. A concurrent caller waits, so that the process cannot end in the middle of it.
    static func run() { action.withLock { $0.take()?() } }

    // It is never read or changed after its initialization, which Swift runs once.
    nonisolated(unsafe) private static let signalSources: [any DispatchSourceSignal] = {
        at_quick_exit { ExitCleanup.run() }
        return [SIGINT, SIGTERM, SIGHUP].compactMap { number in
            // A handler other than the default means that the caller ignores this signal, as nohup does.
            guard signal(number, SIG_IGN) == nil else { return nil }
            let source = DispatchSource.makeSignalSource(signal: number, queue: .global())
            source.setEventHandler { @Sendable in
                action.withLock { action in
                    action?()
                    _exit(128 + number)
                }
            }
            source.resume()
            return source
        }
    }()
}
