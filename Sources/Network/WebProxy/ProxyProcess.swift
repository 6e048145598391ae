// SPDX-License-Identifier: Apache-2.0
internal import Glibc
internal import Programs

/// The processes of one data directory's web proxy. Each has the directory's request pipe open, which proves that it is ours.
struct ProxyProcess: Sendable {
    let directory: String

    var pidFile: String { "\(directory)/haproxy.pid" }

    /// The process that was started last and leads the others.
    var master: ProcessIdentity? { readText(pidFile).flatMap { own(Int32($0.prefix { $0.isNumber })) } }

    /// Also the workers that have lost their master.
    var all: [ProcessIdentity] { WebProxy.names(in: "/proc").compactMap { own(Int32($0)) } }

    /// Returns when they have released their ports, or after two seconds.
    func killAll() {
        let processes: [ProcessIdentity] = all
        for process in processes { process.send(SIGKILL) }
        for _ in 0..<200 where processes.contains(where: \.isRunning) { usleep(10_000) }
    }

    private func own(_ pid: Int32?) -> ProcessIdentity? {
        guard let pid, pid != getpid(), let process = ProcessIdentity(pid: pid) else { return nil }
        let pipe: String = "\(directory)/\(ProxyConfiguration.requestPipe)"
        return process.holds(pipe, as: ProxyRequests.descriptor) ? process : nil
    }
}

/// The web proxy for the supervisor. The probes do not wait for `WebProxy`, which a hung process may block.
struct SupervisedProxy: SupervisedProgram {
    let name: String = "HAProxy"
    let proxy: WebProxy

    func process() async -> ProcessIdentity? { proxy.isNeeded ? proxy.processes.master : nil }

    func answers() async -> Bool {
        let questions: [(socket: String, command: String)] = [
            (ProxyConfiguration.socket, "show info\n"), (ProxyConfiguration.masterSocket, "show proc; quit\n"),
        ]
        for question in questions {
            let socket: ConnectedSocket? = try? .connect(to: "\(proxy.processes.directory)/\(question.socket)")
            guard await socket?.answers(question.command) == true else { return false }
        }
        return true
    }

    func replace(_ process: ProcessIdentity) async {
        for process in proxy.processes.all { process.send(SIGKILL) }
    }

    func refresh(_ process: ProcessIdentity) async throws { try await proxy.reload() }
}
