// SPDX-License-Identifier: Apache-2.0
import APIModel
import Expectations
import Model
import Orchestrator
import Store
import TaskInspection
import Testing

@testable import Findings

/// One task, which a case changes before the rules look at it.
private struct Scene {
    var spec = ServiceSpec(name: "web", image: "web:1")
    var status = TaskStatus(state: .running, ready: true, pid: 7)
    var incident: Reason?
    var service: String = "web"
    var inspected = InspectedTask()
    var usage = InspectedTask.Usage()
    /// With their age in seconds.
    var lines: [(String, Int64)] = []

    init() {
        inspected.user = InspectedTask.User(uid: 0, gid: 0)
        inspected.capabilities = ["CAP_DAC_OVERRIDE"]
        inspected.variables = ["PATH"]
        inspected.architecture = "amd64"
    }

    mutating func crash(_ code: Int, _ log: String..., outOfMemory: Bool = false) {
        incident = Model.ExitStatus(code: code, outOfMemory: outOfMemory, at: Timestamp(milliseconds: 0)).reason
        status = TaskStatus(state: .running, restarts: 1, exitCode: code, reason: incident)
        lines = log.map { ($0, 1) }
    }

    mutating func repeating(_ line: String) { lines = [(line, 3), (line, 1)] }

    mutating func failCheck(_ probe: HealthCheck.Probe, _ output: String, fault: ProbeResult.Fault = .other) {
        spec.health = HealthCheck(probe)
        let message: String = "\(HealthCheck.unansweredText): \(output)"
        status.ready = false
        status.reason = Reason(.waiting, message, cause: .notYetHealthy, subject: fault.rawValue)
    }

    mutating func exitEarly(_ command: String...) {
        status = TaskStatus(state: .running, restarts: 20, exitCode: 0, reason: Reason(.completed, "finished"))
        inspected.command = command
    }

    mutating func volumeOfRoot() {
        spec.mounts = [MountSpec(source: .volume("data"), target: "/data")]
        let entries: [InspectedTask.Entry] = [.init("/", mode: 0o040755), .init("/data", mode: 0o040755)]
        inspected.files["/data"] = .init("/data", exists: true, entries: entries, mount: "/data")
        inspected.files["/data/x"] = .init("/data/x", exists: false, entries: entries, mount: "/data")
        inspected.programs["chown"] = .init("/bin/chown", exists: true)
    }

    mutating func program(mode: UInt32 = 0o755, _ change: (inout InspectedTask.File) -> Void) {
        var file = InspectedTask.File("/app/run", exists: true, entries: [.init("/app/run", mode: 0o100000 | mode)])
        file.isProgram = true
        change(&file)
        (inspected.command, inspected.programs["/app/run"]) = (["/app/run"], file)
    }

    func findings() throws -> [Finding] {
        var ground = try Ground(nodes: 1)
        let key = ObjectKey(namespace: "default", name: "web")
        try ground.deploy(key, [ServiceSpec(name: "web", image: "web:1")])
        _ = try ground.settle(key)
        let now: Timestamp = ground.now + 60_000
        return try ground.state.read { state in
            guard var app = try AppPicture(state, key) else { return [] }
            var row: TaskRow = app.tasks[0]
            (row.spec, row.status, app.services[0].spec) = (spec, status, spec)
            (row.service, row.status.startedAt) = (service, now + -60_000)
            var (node, task) = (NodeObservation(), inspected)
            task.usage = status.pid == nil ? nil : usage
            node.containers = ContainerObservation()
            node.containers?.tasks[row.id] = task
            node.logs[row.id] = lines.map { TaskLogLine(at: now + $0.1 * -1000, stream: .stderr, text: $0.0) }
            var observed = Observations()
            observed.nodes[row.node] = node
            let facts = try Facts(state: state, apps: [app], observed: observed, now: now)
            let incidents: [TaskIncident] =
                incident.map { [TaskIncident(at: now, exitCode: status.exitCode, reason: $0)] } ?? []
            return ContainerRules.find(ExaminedTask(row, of: app, incidents: incidents, facts))
        }
    }
}

struct ContainerRulesTests {
    /// - Parameter fix: the end of the command; nil if there must be none.
    private func expect(
        _ code: String?, _ fix: String? = nil, sourceLocation: SourceLocation = #_sourceLocation,
        _ change: (inout Scene) -> Void
    ) throws {
        var scene = Scene()
        change(&scene)
        let found: [Finding] = try scene.findings()
        let command: String? = found.first?.command
        let isRight: Bool =
            found.map(\.code) == (code.map { [$0] } ?? [])
            && fix.map { command?.hasSuffix($0) == true } ?? (command == nil)
        if !isRight { Issue.record("found \(found)", sourceLocation: sourceLocation) }
    }

    @Test func `a container at a limit gets the command for a higher one`() throws {
        try expect("cpu_throttled", "--service web --cpu 1.0") {
            $0.spec.resources.cpuMillis = 50
            ($0.usage.periods, $0.usage.throttledPeriods, $0.usage.throttledPeriodsEver) = (5, 5, 600)
        }
        try expect("memory_at_limit", "--memory 128m") {
            ($0.spec.resources.memoryBytes, $0.usage.memoryBytes) = (64 << 20, 63 << 20)
        }
        try expect("out_of_memory", "--memory 128m") {
            $0.spec.resources.memoryBytes = 64 << 20
            $0.crash(137, outOfMemory: true)
        }
        try expect("out_of_memory") { $0.crash(137, outOfMemory: true) }
        try expect("heap_exhausted") { $0.crash(134, "FATAL ERROR: Allocation failed - JavaScript heap out of memory") }
        try expect("process_limit", "--pids 4096") {
            ($0.spec.resources.pidsMax, $0.usage.threads, $0.usage.refusedForks) = (20, 20, 3)
        }
        try expect("open_files_limit", "--ulimit nofile=65536") {
            ($0.usage.openFiles, $0.usage.openFilesLimit) = (64, 64)
        }
        try expect("zombie_processes", "--init") { ($0.usage.zombies, $0.usage.hasOrphanZombies) = (40, true) }
        try expect("process_stopped", "") { $0.usage.isStopped = true }
    }

    @Test func `a served model that was killed for memory is told to change its definition`() throws {
        for limit in [Int64?.none, 64 << 20] {
            var scene = Scene()
            scene.spec.labels[ServedModelLabel.key] = #"{"runtime":"llama.cpp","port":8080}"#
            scene.spec.resources.memoryBytes = limit
            scene.crash(137, outOfMemory: true)
            let finding: Finding = try #require(try scene.findings().first)
            let fix: String = finding.advice?.text ?? ""
            #expect(fix.contains("`resources`") && !fix.contains("leak") && !fix.contains("--memory"), "\(finding)")
        }
    }

    @Test func `a mount that is full, read-only or of another user is named`() throws {
        try expect("mount_full", "--tmpfs /dev/shm:size=256m") {
            $0.inspected.spaces = [.init(target: "/dev/shm", bytes: 64 << 20, freeBytes: 0, inodes: 9, freeInodes: 1)]
        }
        try expect("mount_full") {
            $0.inspected.spaces = [.init(target: "/data", bytes: 1000, freeBytes: 900, inodes: 9, freeInodes: 0)]
        }
        try expect("permission_denied", "--volume data:/data web:1 -- -R 1234 /data") {
            $0.volumeOfRoot()
            $0.inspected.user?.uid = 1234
            $0.crash(1, "PermissionError: [Errno 13] Permission denied: '/data/x'")
        }
        try expect("read_only", "--volume data:/data") {
            $0.volumeOfRoot()
            $0.spec.mounts[0].readOnly = true
            $0.repeating("sh: can't create /data/x: Read-only file system")
        }
        try expect("read_only", "--tmpfs /tmp") {
            ($0.spec.readOnlyRoot, $0.inspected.files["/tmp/x"]) = (true, .init("/tmp/x", exists: false))
            $0.crash(1, "Error: EROFS: read-only file system, open '/tmp/x'")
        }
        try expect("directory_mounted_as_file") {
            $0.volumeOfRoot()
            $0.crash(1, "cat: /data: Is a directory")
        }
        try expect("hidden_by_mount", "--volume-rm /data") {
            $0.volumeOfRoot()
            $0.inspected.files["/data/x"]?.isHidden = true
            $0.crash(1, "Error: Cannot find module '/data/x'")
        }
        try expect("missing_file") {
            $0.volumeOfRoot()
            $0.crash(1, "open /data/x: no such file or directory")
        }
    }

    @Test func `a crash is compared with the image and the settings`() throws {
        try expect("wrong_architecture") {
            $0.program { $0.foreignArchitecture = "arm64" }
            $0.crash(1, "exec /app/run: exec format error")
        }
        try expect("program_cannot_start") {
            $0.program { $0.hasCrlf = true }
            $0.crash(127, "sh: /app/run: not found")
        }
        try expect("program_not_executable") {
            $0.program(mode: 0o644) { _ in }
            $0.crash(126, "sh: /app/run: Permission denied")
        }
        try expect("program_not_executable", "--tmpfs /tmp:exec") {
            $0.spec.mounts = [MountSpec(source: .tmpfs(sizeBytes: nil), target: "/tmp")]
            $0.inspected.programs["/tmp/run"] = .init("/tmp/run", exists: nil, mount: "/tmp")
            $0.crash(126, "sh: /tmp/run: Permission denied")
        }
        try expect("missing_program") {
            $0.inspected.programs["psql"] = .init("/bin/psql", exists: false)
            $0.crash(127, "/start.sh: line 4: psql: command not found")
        }
        try expect("missing_library") {
            $0.crash(127, "app: error while loading shared libraries: libssl.so.3: cannot open: No such file")
        }
        try expect("missing_variable") { $0.crash(1, "Error: no password.", "  You must specify POSTGRES_PASSWORD to") }
        try expect("missing_capability", "--cap-add NET_ADMIN") {
            $0.crash(2, "RTNETLINK answers: Operation not permitted")
        }
        try expect("privileged_port", "--user 0") {
            ($0.spec.options, $0.inspected.user) = (ContainerOptions(network: .host), .init(uid: 5, gid: 5))
            $0.crash(1, "listen tcp :80: bind: permission denied")
        }
        try expect("killed_by_signal") { $0.crash(139) }
        try expect("exits_immediately", "-- httpd -p 80 -f") { $0.exitEarly("httpd", "-p", "80") }
        try expect("exits_immediately", "-- sh -c 'cd / && sshd -D'") { $0.exitEarly("sh", "-c", "cd / && sshd") }
        try expect("exits_immediately", "-- sleep infinity") { $0.exitEarly("/bin/bash") }
        try expect("exits_immediately") { $0.exitEarly("echo", "done") }
    }

    @Test func `a failed migration is not told to run the migrations`() throws {
        var scene: Scene = Scene()
        scene.service = ReleaseCommand.taskName(of: "web")
        scene.crash(1, "ERROR:  relation \"users\" does not exist")
        let finding: Finding = try #require(try scene.findings().first { $0.code == "logged_error" })
        expectEqual(finding.fix?.hasPrefix("correct the migration"), true)
    }

    @Test func `the errors of common servers and libraries have their own cause`() throws {
        try expect("logged_error") { $0.repeating("x509: certificate signed by unknown authority") }
        try expect("logged_error") { $0.repeating("FATAL:  password authentication failed for user \"shop\"") }
        try expect("logged_error") { $0.repeating("ERROR:  relation \"users\" does not exist") }
        try expect("logged_error") { $0.crash(1, "FATAL:  database files are incompatible with server") }
        try expect(nil) { $0.repeating("the key \"users\" does not exist") }
        try expect(nil) { $0.repeating("ImportError: No module named ujson") }
        try expect("read_only", "--tmpfs /tmp") {
            ($0.spec.readOnlyRoot, $0.inspected.files["/tmp"]) = (true, .init("/tmp", exists: true))
            $0.crash(1, "FileNotFoundError: [Errno 2] No usable temporary directory found in ['/tmp']")
        }
        try expect("missing_capability", "--cap-add CHOWN --cap-add SETGID --cap-add SETUID") {
            $0.crash(1, "[emerg] 1#1: chown(\"/var/cache\", 101) failed (1: Operation not permitted)")
        }
        try expect("unexpanded_variable", "-- sh -c 'exec serve $PORT'") {
            ($0.inspected.command, $0.inspected.variables) = (["serve", "$PORT"], ["PORT"])
            $0.crash(2, "invalid port: $PORT")
        }
    }

    @Test func `the unexpanded variable is found among very many`() throws {
        var scene = Scene()
        scene.inspected.command = ["serve", String(repeating: "$A", count: 60_000), "$PORT"]
        scene.crash(2, "invalid port: $PORT")
        try expectEqual(scene.findings().map(\.code), ["unexpanded_variable"])
    }

    @Test func `a health check that cannot pass gets one that can`() throws {
        let curl: HealthCheck.Probe = .command(["/bin/sh", "-c", "curl -f http://localhost:8080/up || exit 1"])
        try expect("health_check_program", "--health-http :8080/up") {
            $0.failCheck(curl, "exit code 1: /bin/sh: curl: not found")
        }
        try expect("health_check_program", "--health-http :8080/up") {
            $0.failCheck(
                curl, "cannot run the check: exec: \"/bin/sh\": stat /bin/sh: no such file or directory",
                fault: .cannotRun)
        }
        try expect("health_check_path", "--health-tcp 80") {
            $0.failCheck(.http(path: "/x", port: 80), "GET /x returned status 404", fault: .notFound)
        }
        try expect("health_check_timeout", "--health-timeout 15s") {
            $0.failCheck(curl, "no response within 5s", fault: .timeout)
        }
        try expect(nil) { $0.failCheck(curl, "exit code 7: curl: (7) Failed to connect") }
    }

    @Test func `a failed check is recognised by its cause, in any wording`() throws {
        let output = "exit code 1: /bin/sh: curl: not found"
        for cause in [Problem.Cause.notYetHealthy, .checkFailed, .livenessFailed] {
            try expect("health_check_program", "--health-http :80/") {
                $0.failCheck(.command(["curl", "http://localhost"]), "")
                $0.status.reason = Reason(.waiting, "unwell: \(output)", cause: cause)
            }
        }
        try expect(nil) {
            $0.failCheck(.command(["curl", "http://localhost"]), output)
            $0.status.reason?.cause = .initContainer
        }
    }

    @Test func `how a check failed is read from the subject, in any wording`() throws {
        let cases: [(ProbeResult.Fault, String?, String?)] = [
            (.cannotRun, "health_check_program", "--health-tcp 80"),
            (.notFound, "health_check_path", "--health-tcp 80"),
            (.timeout, "health_check_timeout", "--health-timeout 15s"), (.other, nil, nil),
        ]
        for (fault, code, fix) in cases {
            try expect(code, fix) {
                $0.failCheck(.http(path: "/x", port: 80), "")
                $0.status.reason = Reason(.waiting, "unwell", cause: .checkFailed, subject: fault.rawValue)
            }
        }
    }

    @Test func `a liveness probe that starts too early is recognised by its cause, in any wording`() throws {
        let refused: String = ProbeResult.Fault.noConnection.rawValue
        let text = "its liveness probe failed 3 times in a row: cannot connect to port 80"
        let cases: [(Reason, String?)] = [
            (Reason(.waiting, "unwell", cause: .livenessFailed, subject: refused), "health_check_early"),
            (Reason(.waiting, "unwell", cause: .livenessFailed, subject: ProbeResult.Fault.other.rawValue), nil),
            (Reason(.waiting, text, cause: .checkFailed, subject: refused), nil),
        ]
        for (reason, code) in cases {
            try expect(code) {
                $0.incident = reason
                $0.status = TaskStatus(state: .running, restarts: 20, exitCode: 137, reason: reason)
            }
        }
    }

    @Test func `old, harmless and unconfirmed errors are no findings`() throws {
        try expect(nil) { _ in }
        try expect(nil) {
            $0.spec.resources.cpuMillis = 500
            ($0.usage.periods, $0.usage.throttledPeriods, $0.usage.throttledPeriodsEver) = (5, 5, 20)
        }
        try expect(nil) { $0.lines = [("write /data/x: No space left on device", 30)] }
        try expect(nil) {
            $0.volumeOfRoot()
            $0.inspected.user?.uid = 1234
            $0.lines = [("touch: /data/x: Permission denied", 59), ("ready", 58)]
        }
        try expect(nil) {
            $0.volumeOfRoot()
            $0.repeating("2025/01/01 [error] open() \"/data/x\" failed (2: No such file or directory)")
        }
        try expect(nil) {
            $0.volumeOfRoot()
            $0.inspected.user?.uid = 1234
            $0.repeating("GET /data/x: permission denied")
        }
        try expect(nil) { $0.repeating("GET /admin: not found") }
        try expect(nil) { $0.crash(1, "WARN: LOG_LEVEL is not set", "syntax is wrong") }
        try expect(nil) { $0.crash(1, "PATH is required as an environment variable") }
    }

    @Test func `the subject of an error is found in the words of common programs`() {
        let cases: [(String, String?)] = [
            ("/start.sh: line 3: can't create /data/x: Permission denied", "/data/x"),
            ("2025/01/01 open() \"/a/b\" failed (13: Permission denied), request: \"GET /c HTTP/1.1\"", "/a/b"),
            ("/app/x.rb:3:in `initialize': Permission denied @ rb_sysopen - /data/x (Errno::EACCES)", "/data/x"),
            ("file_put_contents(/a/b): Failed to open stream: Permission denied in /www/index.php", "/a/b"),
            ("dial unix /var/run/docker.sock: connect: permission denied", "/var/run/docker.sock"),
            ("/bin/sh: can't create out.txt: Permission denied", "out.txt"),
            ("httpd: bind: Permission denied", nil), ("env: can't execute 'bash': No such file or directory", "bash"),
            ("sh: DATABASE_URL: give the address", "DATABASE_URL"), ("KeyError: 'TOKEN'", "TOKEN"),
            ("Error: Cannot find module 'express'", "node_modules/express"),
        ]
        for (line, subject) in cases where LoggedError(line, at: Timestamp(milliseconds: 0))?.subject != subject {
            Issue.record("\(line): \(String(describing: LoggedError(line, at: Timestamp(milliseconds: 0))))")
        }
    }
}
