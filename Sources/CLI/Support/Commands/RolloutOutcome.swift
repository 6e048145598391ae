// SPDX-License-Identifier: Apache-2.0
package import APIClient
package import APIModel
package import Console
internal import FoundationEssentials
internal import Model

/// The end of a waiting change of an app: what it says and which exit code it has.
package struct RolloutOutcome: Sendable {
    package let client: Client
    package let output: Output
    package let app: String
    /// `deploy`, `scale`, `restart`.
    package let verb: String
    /// The release before is what was asked for.
    var isWayBack: Bool
    /// Paths of services at which what was asked for mounts something itself.
    package var namedMounts: [String: Set<String>]
    /// The deploy writes a secret or a config, so it changes something even without a new release.
    package var changesFiles: Bool = false

    package init(
        client: Client, output: Output, app: String, verb: String, isWayBack: Bool = false,
        namedMounts: [String: Set<String>] = [:]
    ) {
        self.client = client
        self.output = output
        self.app = app
        self.verb = verb
        self.isWayBack = isWayBack
        self.namedMounts = namedMounts
    }

    private var terminal: Terminal { output.terminal }
    private var isRemote: Bool {
        client.transport is SSHTransport || client.transport is RemoteTransport || client.transport is RenewingTransport
    }
    package var verdict: RolloutVerdict {
        RolloutVerdict(client: client, output: output.status, app: app, verb: verb, isWayBack: isWayBack)
    }

    /// Waits as the options say and shows the result.
    /// - Parameter answer: of the write; without an operation nothing had to change, or the app is watched instead.
    package func finish(_ answer: Answer<AppView>, wait: WaitOptions, started: Duration) async throws {
        // Warnings about the request itself come before the wait.
        let codes: Set<Reason.Code> = [.registryUnreachable, .digestMismatch, .volumeFailed]
        let doubts = answer.value.warnings?.filter { codes.contains($0.code) } ?? []
        verdict.show(doubts)
        // What changed nothing itself is done when what is under way is, as a release for the new version of a secret.
        let operation =
            answer.operation
            ?? answer.value.rollout.flatMap { $0.state == .running && $0.rest == nil ? $0.id : nil }
        if wait.isNotWaiting {
            try await showOperation(operation, answer)
            return await showKept(answer.value)
        }
        let watch = RolloutWatch(
            client: client, app: app, terminal: terminal, timeout: try wait.limit(), started: started)
        let isUnchanged = answer.status == 200 && operation == nil
        // Without a new release, declarations may still be retried or resumed. The last operation reports them.
        let declares: Bool = answer.value.services.contains { $0.spec.automation != nil || $0.spec.routes != nil }
        let last: String? = answer.value.rollout.flatMap { declares && $0.state == .succeeded ? $0.id : nil }
        let ended = try await terminal.wait(
            interrupted: "stopped waiting; the \(verb) of `\(app)` continues",
            hint: "run `hivemind app info \(app)\(output.context)` to see its progress"
        ) { () -> OperationView? in
            do {
                if let operation { return try await watch.follow(operation) { await announce($0, remaining: $1) } }
                if !isUnchanged { _ = try await watch.settled() }
            } catch let error as CLIError where error.exit == .timeout {
                throw await verdict.explained(error, release: nil)
            }
            guard let last, DryRun.current == nil else { return nil }
            return try await watch.follow(last, listsTasks: false)
        }
        if let ended { try await verdict.check(ended.rollout) }
        let view: Answer<AppView> = try await watch.current()
        let summary = AppText.summary(view.value, isRemote: isRemote)
        try output.show(json: view.body, names: [app]) { summary.rendered($0) }
        if isUnchanged, doubts.isEmpty {
            output.note(
                changesFiles
                    ? "the services of `\(app)` are up to date, so no new release was created"
                    : "app `\(app)` is up to date: nothing to change")
        }
        for service in view.value.services {
            for mount in service.spec.mounts {
                guard case .volume(let name) = mount.source,
                    namedMounts[service.name]?.contains(mount.target) != true,
                    ImageVolumes.made(
                        mount, service: service.name, app: app, formerly: view.value.formerNames ?? [])
                else { continue }
                output.note(
                    "`\(mount.target)` is stored in volume `\(name)`, because the image declares a volume there")
            }
        }
        verdict.show(view.value.warnings ?? [])
        await showKept(view.value)
        if view.value.status == .stopped {
            output.note("`\(app)` is stopped: it will start with \(plural(view.value.replicas.desired, "replica"))")
            return output.next("app start \(app)")
        }
        if tellRest(view.value) { return }
        if let ended { try verdict.report(ended, isStrict: verb == "deploy") }
        output.next("logs \(app) -f", "ps \(app)")
    }

    /// Prints where the app serves, so that the user need not wait while the release is watched.
    private func announce(_ operation: OperationView, remaining: Duration) async {
        let end = terminal.elapsed() + remaining
        var addresses: [String] = operation.urls ?? []
        guard !output.format.isForPrograms else { return }
        // The summary has the addresses too, so a failed read is not reported here.
        if let view = try? await client.call(AppAPI.get, app).value {
            addresses += PublishedText.lines(of: view, isRemote: isRemote)
            if addresses.isEmpty, view.services.count == 1 {
                addresses = ["\(Format.name(view.name, view.namespace)) (inside the cluster)"]
            }
        }
        guard !Task.isCancelled else { return }
        output.note("app `\(app)` is ready\(addresses.isEmpty ? "" : " at:")")
        for address in addresses { output.note("  \(address.printable)") }
        let seconds = max(1, Int(((end - terminal.elapsed()) / .seconds(1)).rounded(.up)))
        output.note(
            "watching release \(operation.rollout.release) for \(plural(seconds, "more second")); "
                + "Ctrl-C is safe: the rollout continues in the cluster")
    }

    /// Of a release that goes no further by itself: why, and what goes on.
    /// - Returns: whether there is one.
    package func tellRest(_ view: AppView) -> Bool {
        guard
            let standing = view.rollout?.standing(
                of: ObjectKey(namespace: ObjectKey.defaultNamespace, name: app), flags: output.context)
        else { return false }
        output.note(standing.message.printable)
        if let hint = standing.hint { output.note("next: \(hint.printable)") }
        return true
    }

    /// Of a canary that begins: answers are counted where a domain leads to an app, and nowhere else.
    package func tellUnjudgedCanary(_ view: AppView) async {
        guard !output.format.isForPrograms else { return }
        do {
            let routes = try await client.call(RouteAPI.list)
            for route in routes.value.items where route.namespace == view.namespace && route.spec.redirect == nil {
                if route.spec.goals.contains(where: { $0.app == view.name }) { return }
            }
            output.note(
                "note: no domain routes to `\(app)`, so its canary is judged only by whether it runs and is healthy, "
                    + "not by errors and latency")
        } catch {
            // The change itself succeeded: this is only a note.
            let text: String = (error as? CLIError)?.message ?? "\(error)"
            output.note("cannot check whether the canary is judged by errors and latency: \(text)")
        }
    }

    /// What replicas that were scaled away leave behind.
    private func showKept(_ view: AppView) async {
        let services = CurrentApp.specs(of: view)
        guard !output.format.isForPrograms, services.contains(where: \.hasReplicaVolumes) else { return }
        do {
            let volumes = try await client.call(VolumeAPI.list)
            let kept = KeptVolumes(of: services, in: view.namespace, among: volumes.value.items)
            guard let text = kept.text else { return }
            output.note("\(text) \(kept.names.count == 1 ? "is" : "are") kept for when the app is scaled up again")
        } catch {
            // The change itself succeeded: this is only a note.
            output.note("cannot list the volumes that are kept: \((error as? CLIError)?.message ?? "\(error)")")
        }
    }

    private func showOperation(_ operation: String?, _ answer: Answer<AppView>) async throws {
        guard let operation else {
            try output.show(json: answer.body, names: [app]) { AppText.summary(answer.value).rendered($0) }
            return output.next("app info \(app)")
        }
        let view = try await client.call(OperationAPI.get, operation)
        try output.show(json: view.body, names: [operation]) { style in
            var block = Block()
            block.add("operation", view.value.id)
            block.add("kind", view.value.kind)
            block.add("app", view.value.app)
            block.add("state", view.value.rollout.state.rawValue, .state(view.value.rollout.state.rawValue))
            block.add("updated", "\(view.value.rollout.updated)/\(view.value.rollout.total)")
            return block.rendered(style)
        }
        output.next("app info \(app)", "ps \(app)")
    }
}
