// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import CPredictor
internal import Glibc
internal import HTTPClient
internal import HopsCluster
internal import HopsFeatures
internal import HopsFiles
internal import HopsModel
internal import HopsTerminal
internal import Programs

/// Runs a deployment under supervisor.py. The supervisor holds the lock file for as long as it lives.
struct LocalProcesses: Runtime {
    private struct Desired: Encodable {
        var attempt: String
        var revision: Int
        var instances: Int
        var port: UInt16?
        var python: String
        var environment: [String: String]
        var storeCommand: [String]?
        var timeoutSeconds: Int64
        var release: Release
    }

    private struct Reported: Codable {
        var attempt: String?
        var isRolling: Bool?
        var error: String?
        var revision: Int?
        var port: UInt16?
        var ready: Int?
    }

    private let name: String
    private let project: String
    private let settings: Settings
    private let directory: String

    init(_ deployment: Deployment, settings: Settings, project: String) throws {
        (name, self.settings, self.project) = (deployment.name, settings, project)
        let root =
            if case .directory(let path) = settings.location { try Files.resolve(path) } else {
                try Settings.directory()
            }
        directory = "\(root)/deployments/\(deployment.deploymentId)-\(deployment.deploymentCreated.microseconds)"
    }

    func state() throws -> LiveState {
        let isAlive = try isAlive()
        guard let reported = try reported() else { return LiveState(status: .created) }
        guard isAlive else {
            let status: DeploymentStatus = reported.error != nil && reported.revision == nil ? .failed : .stopped
            return LiveState(status: status, message: status == .failed ? reported.error : nil)
        }
        let ready = reported.ready ?? 0
        return LiveState(
            status: ready == 0 ? .starting : reported.isRolling == true ? .updating : .running,
            revision: reported.revision, ready: ready, address: reported.port.map { "http://127.0.0.1:\($0)" },
            message: reported.error.map { "the last update was rolled back: \($0)" })
    }

    func apply(_ deployment: Deployment, replacing previous: DeploymentSpec?, timeoutSeconds: Int64) throws {
        let spec = deployment.spec
        if spec.resources != nil { Output.warn("--resources has no effect on local processes") }
        var desired = Desired(
            attempt: Files.randomName(), revision: deployment.version, instances: spec.instances, port: spec.port,
            python: try findPython(spec.python), environment: spec.environment ?? [:], timeoutSeconds: timeoutSeconds,
            release: Release(deployment, project: project, replacing: previous))
        switch settings.location {
        case .directory(let root):
            desired.storeCommand = [try Files.resolve("/proc/self/exe"), "serve", "--store", try Files.resolve(root)]
        case .host(let host):
            desired.environment["HOPS_HOST"] = try RemoteClient.baseURL(host)
            desired.environment["HOPS_API_KEY"] = settings.apiKey
            if settings.project == nil { desired.release.project = nil }
        }
        try Files.ensureDirectory(directory)
        let turn = try Files.lock(directory)
        defer { withExtendedLifetime(turn) {} }
        // A supervisor without instructions is about to exit.
        if !Files.exists(directory + "/desired.json") { try waitForExit() }
        try write("model_runner.py", String(cString: hops_runner_source()))
        try write("desired.json", Value(encoding: desired).json)
        if try !isAlive() { try startSupervisor(python: desired.python) }

        var outcome: Reported?
        try wait(seconds: timeoutSeconds + 180) {
            let isAlive = try isAlive()
            outcome = try reported().flatMap { $0.attempt == desired.attempt && $0.isRolling == false ? $0 : nil }
            return !isAlive || outcome?.revision != nil
        }
        guard outcome == nil || outcome?.error != nil else { return }
        let reason = try outcome?.error ?? logs(tail: 1).last?.text ?? "the supervisor exited"
        throw HopsError(
            .failed,
            "deployment `\(name)` \(outcome?.revision == nil ? "failed to start" : "was rolled back"): \(reason)",
            hint: "see `hops deployment logs \(name)`")
    }

    func start(_ deployment: Deployment, timeoutSeconds: Int64) throws {
        guard try state().status != .running else { return }
        try apply(deployment, replacing: nil, timeoutSeconds: timeoutSeconds)
    }

    func stop() throws {
        Files.remove(directory + "/desired.json")
        try waitForExit()
    }

    func delete() throws {
        try stop()
        Files.remove(directory)
    }

    func send(_ request: HTTPRequest) throws -> HTTPResponse {
        guard let address = try state().address else { throw notRunning(name) }
        var local = request
        local.url = address + request.url
        return try blocking { [local] in try await HTTPClient(userAgent: "hops/\(hopsVersion)").send(local) }
    }

    func logs(tail: Int) throws -> [LogLine] {
        var (lines, splitter) = ([String](), LineSplitter())
        for path in [directory + "/log.1", directory + "/log"] where Files.exists(path) {
            try Files.read(path) { chunk in
                try splitter.feed(chunk) { lines.append(String(decoding: $0, as: UTF8.self)) }
                if lines.count / 2 > tail { lines = lines.suffix(tail) }
            }
        }
        return lines.suffix(tail).map { LogLine(text: $0) }
    }

    private func startSupervisor(python: String) throws {
        try write("supervisor.py", String(cString: hops_supervisor_source()))
        try write("state.json", Value(encoding: Reported(port: reported()?.port)).json)
        // The child inherits the lock, so there is no moment in which it runs without it.
        let lock = open(directory + "/lock", O_RDONLY | O_CREAT | O_CLOEXEC, 0o600)
        defer { close(lock) }
        guard lock >= 0, FileLock.acquire(lock, within: nil) else { throw Files.error("lock `\(directory)`") }
        let files: [Int32: ProgramStart.File] = [
            1: .path(directory + "/log", flags: O_WRONLY | O_CREAT | O_APPEND, mode: 0o600), 2: .same(as: 1),
            3: .open(lock),
        ]
        let arguments = ["-B", directory + "/supervisor.py", directory]
        do { _ = try ProgramStart(python, arguments, environment: nil, files: files, company: .session).begin() } catch
        {
            throw Files.error("start `\(python)`", number: error.number)
        }
    }

    private func isAlive() throws -> Bool {
        try Files.exists(directory + "/lock") && Files.lock(directory + "/lock", shared: true, waits: false) == nil
    }

    private func reported() throws -> Reported? {
        Files.exists(directory + "/state.json") ? try Value(json: Files.text(directory + "/state.json")).decode() : nil
    }

    private func write(_ file: String, _ text: String) throws {
        try Files.write("\(directory)/\(file)", mode: 0o600) { try $0.write(text) }
    }

    private func waitForExit() throws { try wait(seconds: 180) { try !isAlive() } }

    private func wait(seconds: Int64, until isMet: () throws -> Bool) throws {
        let deadline = ContinuousClock.now + .seconds(seconds)
        while try !isMet() {
            guard .now < deadline else {
                throw HopsError(
                    .timedOut, "timed out waiting for deployment `\(name)`", hint: "see `hops deployment logs \(name)`")
            }
            usleep(50_000)
        }
    }
}

/// The absolute path of a Python. Links are not resolved, because a virtual environment is found through them.
public func findPython(_ given: String?) throws -> String {
    let name = given ?? environmentValue("HOPS_PYTHON") ?? "python3"
    guard let path = Host.program(name) else {
        throw HopsError(
            .notFound, "cannot find Python at `\(name)`", hint: "install Python 3, or name it with --python")
    }
    return path.hasBytePrefix("/") ? path : try Files.resolve(".") + "/" + path
}
