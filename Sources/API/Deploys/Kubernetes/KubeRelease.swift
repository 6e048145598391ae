// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import Kubernetes
internal import Model

/// What a Helm release adds to the steps of an import.
struct KubeReleaseSteps: Sendable {
    /// Nil runs no hooks.
    let action: KubeHook.Action?
    /// Apps that the release is about to delete. They may still hold a port or name that a new app needs.
    let leaving: [String]
    /// Secrets that the release is about to delete.
    let leavingSecrets: Set<String>
    /// Runs after the pre hooks, with those of `leaving` that must go first.
    let beforeChanges: @Sendable (_ blocking: Set<String>) async throws -> Void
    /// Runs when all objects are applied, before the post hooks.
    let beforeLastHooks: @Sendable () async throws -> Void
}

/// The jobs that a Kubernetes Job of one name has become.
struct KubeJobRuns: Sendable {
    private let name: String
    private let release: String?
    private let client: Client

    /// - Parameter release: leaves out the jobs that this Helm release did not start.
    init(name: String, release: String?, client: Client) {
        self.name = name
        self.release = release
        self.client = client
    }

    init(_ job: KubePlan.Job, _ client: Client) {
        self.init(name: job.name, release: job.spec.service.labels[KubePlan.Job.releaseLabel], client: client)
    }

    /// The newest first.
    func all() async throws -> [JobView] {
        let query: Client.Query = [("name", name), ("consistency", "linearizable")]
        return try await client.call(JobAPI.list, query: query).value.items.filter { job in
            guard release == nil || job.spec.service.labels[KubePlan.Job.releaseLabel] == release else { return false }
            return job.cron == nil && job.namespace == client.namespace ?? job.namespace
        }
    }

    /// Cancels those that have not ended, and waits until they have.
    func cancel(_ terminal: any Reporter) async throws {
        for job in try await all() where !job.state.isEnded {
            do { _ = try await client.call(JobAPI.cancel, job.id) } catch  where error.hasExit(.conflict) {
                continue
            }
            terminal.note("waiting for cancelled job `\(job.id)` to stop")
            _ = try await RolloutWatch(
                client: client, app: job.id, terminal: terminal, timeout: .exactly(.seconds(120)),
                started: terminal.elapsed()
            ).job(job.id)
        }
    }

    func delete(_ terminal: any Reporter) async throws {
        try await cancel(terminal)
        for job in try await all() {
            do { _ = try await client.send(JobAPI.delete, job.id) } catch  where error.hasExit(.notFound) {}
        }
        // A job is listed until its containers are gone. A node that is down must not hold up the release.
        let end: Duration = terminal.elapsed() + .seconds(30)
        while try await !all().isEmpty, terminal.elapsed() < end { try await terminal.sleep(.milliseconds(200)) }
    }

    /// A hook must not continue on a release that has been rolled back.
    static func cancelHooks(
        of plan: KubePlan, _ client: (String?) -> Client, _ terminal: any Reporter
    ) async throws {
        for job in plan.jobs where job.hook != nil {
            try await KubeJobRuns(job, client(job.namespace ?? plan.namespace)).cancel(terminal)
        }
    }

    /// Prints the end of a failed job's log.
    static func showLog(of id: String, _ client: Client, _ terminal: any Reporter) async {
        var lines: [String] = []
        do {
            try await client.logs(app: id, [("tail", "20")], timeout: .seconds(10)) { line, _ in
                lines.append("  | \(line.text.printable)")
            }
        } catch {
            return terminal.note("cannot read the log of job `\(id)`: \(error)")
        }
        if !lines.isEmpty { terminal.note("last log lines of job `\(id)`:") }
        for line in lines.suffix(20) { terminal.note(line) }
    }
}
