// SPDX-License-Identifier: Apache-2.0
package import APIModel
package import Backend
internal import DaemonSupport
package import Logging
internal import Logs
internal import Model
package import Orchestrator
internal import Replication
internal import ServiceLifecycle
internal import Store

/// Has canaries judged by what they answer to web requests, while this member leads.
package struct CanaryWatcher: Service {
    static let interval = Duration.seconds(30)
    /// The latest ones, of both releases together.
    static let requestsMax = 5_000

    private struct Subject: Sendable {
        var canary: CanaryAnswers
        var service: ServiceRow
    }

    let backend: NodeBackend
    package let log: Logger

    package init(backend: NodeBackend, log: Logger) {
        self.backend = backend
        self.log = log
    }

    package func run() async throws {
        await Authority.duty("canary releases").performUntilShutdown {
            while true {
                do { try await Task.sleep(for: Self.interval) } catch { return }
                guard backend.core.consensus.status.isReady else { continue }
                do { try await look() } catch {
                    log.warning(
                        "cannot read canary metrics", metadata: ["error": "\(failureText(error))"])
                }
            }
        }
    }

    private func look() async throws {
        let now = Clock.now()
        let subjects = try await backend.state.read { view in try Self.subjects(view, now: now) }
        for subject in subjects {
            let answers = try await answers(of: subject.service, since: subject.canary.since)
            guard let change = subject.canary.change(after: answers, of: subject.service) else { continue }
            try await backend.write(change)
            log.notice(
                "canary performs worse than the previous release",
                metadata: ["app": "\(subject.service.app)", "service": "\(subject.service.name)"])
        }
    }

    private static func subjects(_ view: StateView, now: Timestamp) throws -> [Subject] {
        var subjects: [Subject] = []
        for key in try view.appsWithCanary() {
            guard let picture = try AppPicture(view, key), let canary = CanaryAnswers(picture, now: now) else {
                continue
            }
            for service in canary.services {
                // Nobody writes down what comes to the others.
                guard try WebPlan.hasRoute(to: service, view) else { continue }
                subjects.append(Subject(canary: canary, service: service))
            }
        }
        return subjects
    }

    private func answers(of service: ServiceRow, since: Timestamp) async throws -> [CanaryAnswers.Answer] {
        var selection = LogSelection(namespace: service.app.namespace, targets: [])
        selection.requests = LogSelection.Requests(address: nil)
        selection.since = since
        selection.tail = Self.requestsMax
        selection.pattern = try Self.pattern(app: service.app.name, service: service.name)
        var found: [CanaryAnswers.Answer] = []
        for try await lines in try await backend.logs(selection) { found += lines.compactMap(Self.answer) }
        return found
    }

    /// Finds what replicas of a service answered, as `RequestRecord` shows them.
    static func pattern(app: String, service: String) throws(LinePattern.Flaw) -> LinePattern {
        let name = service == app ? service : "\(app)/\(service)"
        return try LinePattern(" \(name)\\.[0-9]+")
    }

    /// Nil for what says nothing of how well somebody answers.
    package static func answer(_ line: AppLogLine) -> CanaryAnswers.Answer? {
        // A WebSocket takes as long as it is open.
        guard let request = line.request, let status = request.status, status != 101 else { return nil }
        guard request.fault != .clientLeft, request.fault != .clientSilent else { return nil }
        return CanaryAnswers.Answer(task: line.task, status: status, milliseconds: request.milliseconds)
    }
}
