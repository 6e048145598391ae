// SPDX-License-Identifier: Apache-2.0
package import Logging
internal import Model
package import Replication
internal import ServiceLifecycle
package import Store
internal import Synchronization

/// Writes into the log who asked for what, a second's acts at a time: a thousand writes of one program are one line.
package final class ActRecorder: Service {
    /// In one entry, and waiting for it.
    static let actsMax = 200
    /// From so many on, those that differ in nothing but the name are one.
    static let namesMax = 20
    package static let interval = Duration.seconds(1)

    private let core: CoreOwner
    private let log: Logger
    private let waiting = Mutex<[Act]>([])
    private let hasLeft = Mutex<Bool>(false)

    package init(core: CoreOwner, log: Logger) {
        self.core = core
        self.log = log
    }

    package func record(_ act: Act) { waiting.withLock { Self.add(act, to: &$0) } }

    /// The node has left its cluster: there is no log any more that its acts belong in.
    package func end() { hasLeft.withLock { $0 = true } }

    /// Pure.
    package static func add(_ act: Act, to acts: inout [Act]) {
        func isLike(_ other: Act) -> Bool {
            (other.actor, other.what, other.kind, other.namespace) == (act.actor, act.what, act.kind, act.namespace)
        }
        if let same = acts.lastIndex(where: { isLike($0) && ($0.name == act.name || $0.name == "*") }) {
            acts[same].add(act)
            return
        }
        let alike = acts.indices.filter { isLike(acts[$0]) }
        guard alike.count >= namesMax || acts.count >= actsMax else { return acts.append(act) }
        // Who writes a thousand objects a second is told by their number.
        guard let first = alike.first else { return }
        for index in alike.dropFirst() { acts[first].add(acts[index]) }
        acts[first].add(act)
        (acts[first].name, acts[first].app) = ("*", nil)
        for index in alike.dropFirst().reversed() { acts.remove(at: index) }
    }

    package func run() async throws {
        await cancelWhenGracefulShutdown { [self] in
            while true {
                // The last ones are written when the node stops, too, if somebody still takes them.
                do { try await Task.sleep(for: Self.interval) } catch { return await flush() }
                await flush()
            }
        }
    }

    private func flush() async {
        let acts = waiting.withLock { acts in
            defer { acts = [] }
            return acts
        }
        guard !acts.isEmpty, !hasLeft.withLock({ $0 }) else { return }
        // An older cluster keeps none.
        do { try await core.require(.level5) } catch { return }
        do { try await core.propose(.recordActs(RecordActs(acts: acts)), deadline: .seconds(5)) } catch {
            log.warning(
                "who changed what could not be recorded", metadata: ["acts": "\(acts.count)", "error": "\(error)"])
        }
    }
}
