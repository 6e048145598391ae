// SPDX-License-Identifier: Apache-2.0
internal import ContainerRuntime
internal import DaemonSupport
internal import FoundationEssentials
internal import Glibc
package import Logging
internal import Model
package import Replication
internal import ServiceLifecycle
internal import Store
internal import Synchronization

/// Has what this node's tasks write sent to the cluster's log targets, each by itself: one that is away holds up no other.
package final class LogShipping: Service {
    private let desk: LogTargetDesk
    private let proposals: Proposals
    private let runtime: any LogPaging
    private let directory: String
    private let log: Logger
    /// Targets that something is sent to, or was until a moment ago.
    private let running = Mutex<Set<String>>([])

    package init(
        desk: LogTargetDesk, proposals: Proposals, runtime: any LogPaging, dataDirectory: String, log: Logger
    ) {
        self.desk = desk
        self.proposals = proposals
        self.runtime = runtime
        directory = "\(dataDirectory)/log-targets"
        self.log = log
    }

    package func run() async throws {
        if mkdir(directory, 0o700) != 0, errno != EEXIST {
            log.warning(
                "cannot save the positions of log targets: lines will be sent twice after a restart",
                metadata: ["directory": "\(directory)", "error": "\(errorText(errno))"])
        }
        await cancelWhenGracefulShutdown { [self] in
            await withDiscardingTaskGroup { group in
                await Pace.state(every: .seconds(1), proposals).run {
                    let found: [LogTargetRow]? = await targets()
                    let targets: [LogTargetRow] = found ?? []
                    desk.traces.want(targets.contains(where: \.isForTraces))
                    for name in targets.map(\.name) where running.withLock({ $0.insert(name).inserted }) {
                        group.addTask { [self] in
                            var shipment = LogShipment(name: name, means: means(of: name))
                            await shipment.run()
                            _ = running.withLock { $0.remove(name) }
                        }
                    }
                    return found?.isEmpty == true ? .onWrite : .onTimer
                }
            }
        }
    }

    /// Nil if the state cannot be read.
    private func targets() async -> [LogTargetRow]? {
        do { return try await desk.state.read { try $0.logTargets().filter { !$0.isForAudit } } } catch {
            log.debug("cannot read log targets", metadata: ["error": "\(error)"])
            return nil
        }
    }

    private func means(of name: String) -> LogShipment.Means {
        let (desk, runtime, node) = (desk, runtime, desk.node)
        return LogShipment.Means(
            look: {
                try await desk.state.read { view in
                    guard let target = try view.logTargets().first(where: { $0.name == name }), !target.isForAudit
                    else { return nil }
                    return LogShipment.Picture(
                        target: target, node: try view.node(node)?.name ?? node.raw,
                        tasks: try view.loggedTasks(node: node))
                }
            },
            client: { try await desk.client(for: $0) },
            pages: { runtime.logPages(of: $0, after: $1, since: $2) }, traces: desk.traces, progress: desk.progress,
            file: "\(directory)/\(name).json", log: log)
    }
}
