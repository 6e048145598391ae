// SPDX-License-Identifier: Apache-2.0
package import APIModel
package import Model

/// Turns the end of a rollout into messages, and into an error with its exit code.
package struct RolloutVerdict: Sendable {
    let client: Client
    let output: StatusOutput
    let app: String
    /// `deploy`, `scale` or `restart`.
    private let verb: String
    /// The user asked for the previous release.
    private let isWayBack: Bool

    private static let tailLines: Int = 20
    private var terminal: any Reporter { output.terminal }

    package init(client: Client, output: StatusOutput, app: String, verb: String, isWayBack: Bool = false) {
        self.client = client
        self.output = output
        self.app = app
        self.verb = verb
        self.isWayBack = isWayBack
    }

    /// Prints the routes and declarations of a finished operation.
    /// - Parameter isStrict: a failed declaration is an error. Any other failure always is.
    package func report(_ operation: OperationView, isStrict: Bool) throws {
        for line in operation.notes ?? [] where verb == "deploy" { output.note(line.printable) }
        let failures: [Reason] = operation.failures ?? []
        let fatal: Reason? = failures.first { isStrict || $0.code != .waiting }
        show((operation.warnings ?? []) + failures.filter { $0 != fatal })
        guard let fatal else { return }
        throw CLIError(.deployFailed, "app `\(app)` is deployed, but \(fatal.message)", hint: fatal.hint)
    }

    package func show(_ warnings: [Reason]) {
        // Services of one image say the same.
        var said: Set<String> = []
        for warning in warnings where said.insert(warning.message).inserted {
            output.note("warning: \(warning.message.printable)")
            if let hint = warning.hint { output.note("hint: \(hint.printable)") }
        }
    }

    /// Nothing when it went well, else the error with its exit code, after the log of the task that failed.
    package func check(_ rollout: RolloutView) async throws {
        do { try await judge(rollout) } catch var error as CLIError {
            // The hint of a final reason tells how to fix the spec. Others point to the app's status or a task's log.
            let isAboutTask = rollout.failedTask != nil && rollout.reason?.code.isFinal != true
            if isAboutTask || rollout.reason?.hint == nil || rollout.rest == .paused { error.cause = .inspectApp }
            let hasFailed: Bool = rollout.state == .failed || rollout.state == .rolledBack && !rollout.isTakenBack
            throw hasFailed ? await explained(error, release: rollout.release) : error
        }
    }

    private func judge(_ rollout: RolloutView) async throws {
        let cause = rollout.reason?.message ?? "reason unknown"
        let hint = rollout.reason?.hint
        switch rollout.state {
        case .running where rollout.rest == .paused && rollout.reason != nil:
            await showLog(of: rollout.failedTask)
            throw CLIError(
                .deployFailed, "the \(verb) of `\(app)` is paused: \(cause)",
                hint: rollout.standing(
                    of: ObjectKey(namespace: ObjectKey.defaultNamespace, name: app), flags: output.context)?.hint
                    ?? hint)
        case .succeeded, .running: return
        case .rolledBack where isWayBack: return
        case .superseded:
            let now = try await client.call(AppAPI.get, app)
            guard now.value.status != .stopped else {
                throw CLIError(
                    .conflict, "the \(verb) of `\(app)` was interrupted: the app was stopped",
                    hint: "run `hivemind app start \(app)\(output.context)` to continue it")
            }
            throw CLIError(
                .conflict, "the \(verb) of `\(app)` was superseded by a newer change",
                hint: "run `hivemind app info \(app)\(output.context)` to see the current release")
        case .rolledBack where rollout.isTakenBack:
            throw CLIError(
                .rolledBack, "the \(verb) of `\(app)` was aborted: the previous release is running", hint: hint)
        case .rolledBack:
            await showLog(of: rollout.failedTask)
            throw CLIError(
                .rolledBack, "the \(verb) of `\(app)` failed and was rolled back: \(cause)",
                hint: hint ?? "the previous release is running; fix the cause and deploy again")
        case .failed:
            await showLog(of: rollout.failedTask)
            throw CLIError(
                .deployFailed, "the \(verb) of `\(app)` failed: \(cause)",
                hint: hint
                    ?? "run `hivemind app info \(app)\(output.context)` for details, fix the cause and deploy again")
        }
    }

    private func showLog(of task: TaskID?) async {
        guard let task else { return }
        let known = try? await client.call(TaskAPI.list, query: [("app", app), ("all", "true")]).value.items
        let name: String =
            known?.first { $0.id == task }.map {
                AppLogLine.name(app: $0.app, service: $0.service, replica: $0.replica, task: task)
            } ?? task.raw
        let failed: String = name == task.raw ? "task \(task) of app `\(app)`" : "task \(name) (\(task))"
        var lines: [String] = []
        do {
            try await client.logs(
                app: app, [("task", task.raw), ("tail", String(Self.tailLines))], timeout: .seconds(5)
            ) { line, _ in lines.append("  | \(line.text.printable)") }
        } catch  where error.hasExit(.notFound) {
            // A task that never had a container has no log.
        } catch {
            let text = (error as? CLIError)?.message ?? "\(error)"
            return terminal.note("cannot read the log of failed \(failed): \(text)")
        }
        if lines.isEmpty { return terminal.note("failed \(failed) wrote no log") }
        terminal.note("last log lines of failed \(failed):")
        for line in Self.withoutRepeats(Array(lines.suffix(Self.tailLines))) { terminal.note(line) }
    }

    /// A task that keeps crashing logs the same lines in each run. Returns them once, or all lines if any differs.
    package static func withoutRepeats(_ lines: [String]) -> [String] {
        let lengths = stride(from: 1, through: lines.count / 2, by: 1)
        let period = lengths.first { lines.dropFirst($0).elementsEqual(lines.dropLast($0)) }
        return Array(lines.suffix(period ?? lines.count))
    }
}

extension Problem.Cause {
    /// A rollout failed, and the error's hint is of use only while the failed app exists.
    package static let inspectApp = Self(rawValue: "inspect_app")
}

/// Problems of the image: the daemon refuses them before anything changes.
package enum ImageProblem {
    package static let codes: Set<String> = Set(
        [Problem.Code.imageNotFound, .imageInvalid, .registryUnreachable, .registryDenied].map(\.rawValue))

    /// A deploy refused for its image leaves an app that existed as it was.
    package static func deployError(_ refusal: CLIError, app: String, client: Client) async -> CLIError {
        guard let code = refusal.code, codes.contains(code) else { return refusal }
        var rejection = CLIError(
            .deployFailed, "the deploy of `\(app)` was rejected: \(refusal.message)", hint: refusal.hint, code: code)
        rejection.subject = refusal.subject
        // If the app is absent or cannot be read, no earlier release can be promised.
        if (try? await client.call(AppAPI.get, app)) != nil {
            rejection.exit = .rolledBack
            rejection.message =
                "the deploy of `\(app)` was rejected, and the previous release keeps running: \(refusal.message)"
        }
        return rejection
    }
}
