// SPDX-License-Identifier: Apache-2.0
package import APIClient
package import APIModel
internal import ArgumentParser
package import Console
package import Model

/// An app of one container that runs once.
package struct SingleRun: Sendable {
    package let client: Client
    package let terminal: Terminal
    package let app: String
    /// It goes when it has ended, however that was.
    let isRemoved: Bool
    /// False where it is known that it has the files of another app.
    var warnsOfSharedVolumes: Bool
    /// Nil leaves the choice to the daemon.
    let pull: PullPolicy?
    /// Set for a service of a Compose project.
    package var volumes: VolumeClaims?

    package init(
        client: Client, terminal: Terminal, app: String, isRemoved: Bool, warnsOfSharedVolumes: Bool = true,
        pull: PullPolicy? = nil
    ) {
        self.pull = pull
        self.client = client
        self.terminal = terminal
        self.app = app
        self.isRemoved = isRemoved
        self.warnsOfSharedVolumes = warnsOfSharedVolumes
    }

    private static let pause = Duration.milliseconds(20)
    /// For a container that has ended to be known as such.
    private static let endLimit = Duration.seconds(30)

    /// `registry:5000/team/app:1.2` gives `app-x4k2p`.
    /// - Parameter ending: what stands before the letters that no other one has.
    package static func name(like text: String, ending: String = "") -> String {
        let last = text.split(separator: "@").first?.split(separator: "/").last ?? ""
        let plain = last.prefix { $0 != ":" }.lowercased().map { $0.isASCIIAlphanumeric() ? $0 : "-" }
        var stem = plain.drop { $0 == "-" }.prefix(30)
        while stem.last == "-" { stem.removeLast() }
        let letters = Array("bcdfghjkmnpqrstvwxz23456789")
        let own = String((0..<5).map { _ in letters.randomElement() ?? "x" })
        return "\(stem.isEmpty ? "run" : String(stem))\(ending)-\(own)"
    }

    /// Leaves it to itself: should it go when it has ended, the cluster sees to that.
    package func begin(_ spec: ServiceSpec) async throws {
        var spec = spec
        if isRemoved { RunRemoval.label(&spec) }
        try await deploy(spec)
    }

    private func request(for spec: ServiceSpec) -> PutAppRequest {
        var request = PutAppRequest(services: [spec])
        request.pull = pull.map { [spec.name: $0] }
        request.volumes = volumes
        return request
    }

    private func deploy(_ spec: ServiceSpec) async throws {
        do {
            let answer = try await LoginHandover(client: client, terminal: terminal).retrying {
                try await client.call(
                    AppAPI.put, app, body: request(for: spec), headers: ["If-None-Match": "*"],
                    timeout: .seconds(300))
            }
            // A second database on the volume of one that runs destroys both.
            for warning in answer.value.warnings ?? [] where warnsOfSharedVolumes && warning.code == .volumeFailed {
                terminal.note("warning: \(warning.message.printable)")
                if let hint = warning.hint { terminal.note("hint: \(hint.printable)") }
            }
        } catch let error as CLIError where error.code == Problem.Code.preconditionFailed.rawValue {
            throw CLIError(
                .conflict, "app `\(app)` already exists",
                hint: "choose another --name")
        } catch let error as CLIError {
            throw await ImageProblem.deployError(error, app: app, client: client)
        }
    }

    /// - Returns: its exit code.
    package func toItsEnd(_ spec: ServiceSpec, _ program: ProgramRun) async throws -> Int {
        try await deploy(spec)
        let signals = ProgramSignals(terminal)
        let code: Int?
        do {
            code = try await signals.whileWaiting {
                let task = try await runningTask()
                signals.begin()
                _ = try await program.connect(.attach, in: task, signals, removesApp: isRemoved)
                return try await exitCode(of: task)
            }
        } catch {
            await remove()
            throw error
        }
        guard let code else {
            // It ended with its session. Without one it would begin later, for nobody.
            await remove(evenIfKept: !signals.hasProgram)
            throw CLIError(.interrupted, "`\(app)` was terminated")
        }
        await remove()
        return code
    }

    /// Waits for the container of one that is left to itself.
    /// - Throws: an exit code like a shell's for a command that the image does not have, which is said before.
    package func started() async throws {
        do { _ = try await runningTask() } catch let error as CLIError where isRemoved && error.exit == .notFound {
            // It has ended by now, and is gone.
        } catch {
            // The cluster removes what has ended, and this never began.
            await remove()
            throw error
        }
    }

    /// The one that runs it, once it has a container.
    private func runningTask() async throws -> TaskID {
        var isTold = false
        let begun = terminal.elapsed()
        while true {
            let tasks = try await client.call(TaskAPI.list, query: [("app", app), ("all", "true")])
            if let task = tasks.value.items.first, task.containerId != nil, task.state != "starting" { return task.id }
            let view = try await client.call(AppAPI.get, app, query: [("consistency", "local")])
            // One that is being deleted is superseded.
            if let rollout = view.value.rollout, ![.running, .succeeded, .superseded].contains(rollout.state) {
                let reason = rollout.reason
                if let reason, let code = [.commandNotFound: 127, .commandNotExecutable: 126][reason.code] {
                    terminal.note("error: \(reason.message.printable)")
                    if let hint = reason.hint { terminal.note("hint: \(hint.printable)") }
                    throw ExitCode(Int32(code))
                }
                throw CLIError(
                    .deployFailed, "`\(app)` did not start: \(reason?.message.printable ?? "no reason was reported")",
                    hint: reason?.hint?.printable)
            }
            if !isTold, terminal.elapsed() - begun > .seconds(2) {
                isTold = true
                let why = tasks.value.unplaced?.first?.reason.message ?? "pulling the image or creating the container"
                terminal.note("waiting: \(why.printable)")
            }
            try await terminal.sleep(Self.pause)
        }
    }

    private func exitCode(of id: TaskID) async throws -> Int {
        let end = terminal.elapsed() + Self.endLimit
        while true {
            let task = try await client.call(TaskAPI.get, id.raw, query: [("consistency", "local")])
            if let code = task.value.exitCode { return code }
            try await terminal.pause(
                Self.pause, until: end, timeout: "the exit code of `\(app)` is not available yet",
                hint: "run `hivemind ps \(app) --all\(client.namespaceFlag)` to check its state")
        }
    }

    private func remove(evenIfKept: Bool = false) async {
        guard isRemoved || evenIfKept else { return }
        do { _ = try await client.send(AppAPI.delete, app) } catch  where error.hasExit(.notFound) {
            // The daemon saw this end first.
        } catch {
            terminal.note("warning: cannot remove app `\(app)`: \((error as? CLIError)?.message ?? "\(error)")")
        }
    }
}
