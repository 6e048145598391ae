// SPDX-License-Identifier: Apache-2.0
package import Model
package import Orchestrator
internal import Replication
internal import Secrets
internal import Store

/// Runs the command that says how much waits for a service, in a container of its app.
package struct QueueReader: Sendable {
    /// What has not ended by then is ended.
    package static let limit = Duration.seconds(10)

    package let backend: NodeBackend

    package init(backend: NodeBackend) {
        self.backend = backend
    }

    /// - Parameter task: nil where there is none that it could run in.
    package func read(_ command: [String], in task: TaskID?, of service: String, _ app: ObjectKey) async
        -> QueueAnswer.Reading
    {
        var answer = QueueAnswer(command, in: "\(app.name)/\(service)", namespace: app.namespace)
        guard let task else { return answer.absent(service) }
        do {
            try await backend.permit(running: CoreWork(app, .autoscale(service: nil, command: command)))
        } catch {
            let problem = error as? Problem
            return .fault(Reason(.stopped, problem?.detail ?? failureText(error), advice: problem?.advice))
        }
        answer.filter = await backend.seal.filter(for: task, withVariables: true)
        do {
            let session = try await Tasks(backend).openSession(.run(ProgramSpec(command: command)), in: task)
            let reading = await read(session, answer)
            await session.close()
            return reading ?? answer.brokenOff("timed out after \(Self.limit.components.seconds) s")
        } catch { return answer.brokenOff("could not be started: \(answer.filter.hide(in: failureText(error)))") }
    }

    /// - Returns: nil when it takes too long.
    private func read(_ session: any ContainerSession, _ answer: QueueAnswer) async -> QueueAnswer.Reading? {
        let end = ContinuousClock.now + Self.limit
        return await withTaskGroup(of: QueueAnswer.Reading?.self) { group in
            defer { group.cancelAll() }
            group.addTask {
                var answer = answer, why = ""
                do {
                    while let output = try await session.read() {
                        if let reading = answer.add(output) { return reading }
                    }
                } catch { why = ": \(failureText(error))" }
                // Also when it was closed because its time is over.
                return ContinuousClock.now < end ? answer.brokenOff("was interrupted\(why)") : nil
            }
            group.addTask {
                // Cancelled, it is closed at once: whoever reads it waits for nothing else.
                try? await Task.sleep(for: Self.limit)
                await session.close()
                return nil
            }
            return await group.next() ?? nil
        }
    }
}

extension AppPicture {
    /// Where the command of a rule runs: in the first replica that answers, of the service it is to ask.
    /// - Parameter service: the one that is scaled.
    package func place(forCommandOf rule: AutoscaleRequest, _ service: String) -> TaskID? {
        let name = rule.commandService ?? service
        let fit = tasks.filter {
            $0.service == name && $0.goal == .run && $0.status.state == .running && $0.status.ready && !$0.isPaused
                && !$0.isQuiet && silent[$0.node] == nil
        }
        return fit.min { ($0.replica ?? 0, $0.sequence) < ($1.replica ?? 0, $1.sequence) }?.id
    }
}
