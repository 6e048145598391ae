// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport
package import Logging
package import Model
package import Replication
internal import ServiceLifecycle
package import Store

/// Gives containers that use the API another token well before theirs ends.
package struct IdentityRenewer: Service {
    private static let interval = Duration.seconds(60)

    package let node: NodeID
    package let state: StateMachine
    package let runtime: any Runtime
    package let identities: TaskIdentities
    package let log: Logger
    private let proposals: Proposals

    package init(
        node: NodeID, state: StateMachine, proposals: Proposals, runtime: any Runtime, identities: TaskIdentities,
        log: Logger
    ) {
        self.node = node
        self.state = state
        self.proposals = proposals
        self.runtime = runtime
        self.identities = identities
        self.log = log
    }

    package func run() async throws {
        await cancelWhenGracefulShutdown {
            var renewed: [ContainerID: Timestamp] = [:]
            while !Task.isCancelled {
                let mark: StateMark = StateMark(proposals, milliseconds: TaskIdentities.renewalMilliseconds)
                if await hasWork() {
                    renewed = await renew(renewed, now: Clock.now())
                } else {
                    await mark.waitForChange()
                }
                do { try await Task.sleep(for: Self.interval) } catch { return }
            }
        }
    }

    /// An error counts as work, so that `renew` reports it.
    private func hasWork() async -> Bool {
        do {
            return try await state.read { view in
                try view.livingTasks(node: node).contains { $0.spec.identity != nil }
            }
        } catch { return true }
    }

    /// - Parameter last: when each container got one; those of an earlier life of the daemon get one at once.
    /// - Returns: the same for those that run now.
    package func renew(_ last: [ContainerID: Timestamp], now: Timestamp) async -> [ContainerID: Timestamp] {
        let running: [(task: TaskID, container: ContainerID)]
        do {
            running = try await state.read { view in
                try view.livingTasks(node: node).compactMap { task in
                    guard task.spec.identity != nil, task.status.pid != nil else { return nil }
                    return task.status.container.map { (task.id, $0) }
                }
            }
        } catch {
            log.warning("cannot renew container API tokens yet", metadata: ["error": "\(error)"])
            return last
        }
        var renewed: [ContainerID: Timestamp] = [:]
        for (task, container) in running {
            // A clock that was set back makes all of them due.
            if let at = last[container], (0..<TaskIdentities.renewalMilliseconds).contains(now - at) {
                renewed[container] = at
                continue
            }
            do {
                try await runtime.rewrite(
                    file: GivenFiles.tokenPlace, of: container, identities.token(for: task, now: now))
                renewed[container] = now
            } catch {
                // It may have ended meanwhile; else the next round is in time.
                log.debug(
                    "cannot renew a container API token", metadata: ["container": "\(container)", "error": "\(error)"])
            }
        }
        return renewed
    }
}
