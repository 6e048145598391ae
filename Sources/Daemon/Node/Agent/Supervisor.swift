// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport
package import Logging
package import Model
package import Programs
package import Replication
internal import ServiceLifecycle
internal import Store

/// Replaces the programs of this node that hang, and restarts those that were updated. Each step is an event of the node.
package struct Supervisor: Service {
    private static let interval: Duration = .seconds(3)
    private static let eventAttempts: Int = 3

    private let node: NodeID
    private let core: CoreOwner
    private let programs: [any SupervisedProgram]
    private let log: Logger

    package init(node: NodeID, core: CoreOwner, programs: [any SupervisedProgram] = [], log: Logger) {
        (self.node, self.core, self.programs, self.log) = (node, core, programs, log)
    }

    package func run() async throws {
        await cancelWhenGracefulShutdown {
            await withDiscardingTaskGroup { group in
                for program in programs { group.addTask { await watch(program) } }
                if Watchdog.takeCrash() { record("replaced", "the daemon hung or crashed, and systemd restarted it") }
                // A service that returns would stop the node.
                while (try? await Timeout.sleep(for: .seconds(86_400))) != nil {}
            }
        }
    }

    /// Runs until its task is cancelled.
    package func watch(_ program: any SupervisedProgram) async {
        var watch: ProgramWatch = ProgramWatch()
        var announced: ProcessIdentity?
        while await Clock.tick(every: Self.interval) {
            guard let process = await program.process() else {
                watch = ProgramWatch()
                continue
            }
            let probe = ProgramWatch.Probe(
                process, answers: await program.answers(), cpuTicks: process.cpuTicks,
                isOutdated: program.isOutdated(process))
            if !probe.isOutdated { announced = nil }
            guard !Task.isCancelled, let step = watch.next(probe, at: Clock.monotonic()) else { continue }
            if step == .replace {
                await program.replace(process)
                record("replaced", "\(program.name) was not responding")
                continue
            }
            do {
                try await program.waitUntilIdle()
                // Beforehand, because the daemon does not return from its own restart.
                if announced != process { record("restarted", "\(program.name) or one of its libraries was updated") }
                announced = process
                try await program.refresh(process)
            } catch {
                guard !Task.isCancelled else { return }
                log.error(
                    "cannot restart an updated program", metadata: ["name": "\(program.name)", "error": "\(error)"])
            }
        }
    }

    private func record(_ what: String, _ detail: String) {
        log.warning("the supervisor \(what) a program", metadata: ["reason": "\(detail)"])
        let change: Change = .recordNodeEvent(NodeEvent(node: node, what: what, detail: detail))
        let request: String = newID()
        // Not in the caller's task: without a leader, it would delay the next probe. It ends within 20 seconds.
        Task { [core] in
            for _ in 0..<Self.eventAttempts {
                let result = try? await core.propose(
                    change, as: .duty("supervisor"), request: request, deadline: .seconds(4))
                if result != nil { return }
                try? await Task.sleep(for: .seconds(2))
            }
        }
    }
}
