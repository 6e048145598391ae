// SPDX-License-Identifier: Apache-2.0
internal import CoreFoundation
internal import Glibc
internal import Programs
internal import Workers

/// Ends the containers of a data directory without its daemon and without containerd: when the machine goes down, both have
/// ended already, and containers should end while their mounts and the network are still there.
///
/// Each gets its own stop signal and its own time, all at once; then SIGKILL. The next daemon starts them again.
public struct ContainerHalt: Sendable {
    public struct Outcome: Hashable, Sendable {
        /// Ended by themselves after their signal.
        public var stopped: [String] = []
        /// Were sent SIGKILL.
        public var killed: [String] = []
        /// Run on: something hangs in the kernel.
        public var left: [String] = []
    }

    private let remains: ContainerRemains

    /// - Throws: `RuntimeError` for a path no daemon could use.
    public init(dataDirectory: String) throws {
        remains = ContainerRemains(
            dataDirectory: dataDirectory, files: try ContainerdConfigFile(dataDirectory: dataDirectory))
    }

    /// - Parameter limit: the longest time any container gets before SIGKILL, whatever its own is.
    public func run(within limit: Duration) async -> Outcome {
        let containers = remains.known().filter(\.isRunning)
        let started = ContinuousClock.now
        for container in containers { send(Self.signal(container.annotations), to: container) }
        var outcome = Outcome()
        var killedAt: [String: ContinuousClock.Instant] = [:]
        var waiting = containers
        while !waiting.isEmpty {
            let now = ContinuousClock.now
            waiting.removeAll { container in
                if !container.process.isRunning {
                    if killedAt[container.id] == nil { outcome.stopped.append(container.id) }
                    return true
                }
                if let at = killedAt[container.id] {
                    guard now - at > .seconds(5) else { return false }
                    outcome.left.append(container.id)
                    return true
                }
                if now - started >= min(limit, Self.grace(container.annotations)) {
                    send(Int32(Signal.kill), to: container)
                    killedAt[container.id] = now
                }
                return false
            }
            if !waiting.isEmpty { await Blocking.run { _ = usleep(20_000) } }
        }
        outcome.killed = killedAt.keys.filter { !outcome.left.contains($0) }.sorted()
        // Their shims would only wait for a containerd; the log writers end with them.
        remains.endShims(of: Set(remains.known().map(\.id)).subtracting(outcome.left))
        return outcome
    }

    /// Asked again right before: the number may be another process's by now.
    private func send(_ signal: Int32, to container: RuncState) {
        if container.isRunning { kill(container.process.pid, signal) }
    }

    static func signal(_ annotations: [String: String]) -> Int32 {
        Int32(annotations[ContainerLabel.stopSignal].flatMap(Signal.number) ?? Signal.terminate)
    }

    /// An old container without the annotation gets the default.
    static func grace(_ annotations: [String: String]) -> Duration {
        .milliseconds(annotations[ContainerLabel.stopTimeout].flatMap(Int.init) ?? 10_000)
    }
}
