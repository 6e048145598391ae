// SPDX-License-Identifier: Apache-2.0
import APIClient
import APIModel
import ArgumentParser
import Expectations
import FoundationEssentials
import Model
import TestSupport
import Testing

/// Verbs that connect to a running container.
@Suite struct SessionTests {
    /// One task of `web` whose sessions put out `frames`.
    private func daemon(_ frames: SessionFrame...) -> FakeDaemon {
        var bytes: [UInt8] = []
        for frame in frames { frame.append(to: &bytes) }
        return FakeDaemon().on("GET /v1/tasks?app=web", .ok(TaskListView(items: [Sample.task("t1")], index: 5)))
            .on("POST /v1/sessions", .ok(SessionView(id: "s1", task: "t1", node: "alpha"), status: 201))
            .on("GET /v1/sessions/s1/output", APIReply(status: 200, body: bytes))
            .on("POST /v1/sessions/s1/input", .ok(SessionInputView(taken: 4)))
            .on("POST /v1/sessions/s1/input?end=true", .ok(SessionInputView(taken: 0)))
    }

    private func purpose(_ daemon: FakeDaemon) throws -> SessionPurpose {
        let request = try #require(daemon.requests.first { $0.method == "POST" && $0.path == "/v1/sessions" })
        guard case .bytes(let bytes) = request.body else { throw CLIError(.general, "no body was sent") }
        return try JSON.decode(SessionRequest.self, from: Data(bytes)).purpose
    }

    @Test func `exec puts out what the program does and ends as it does`() async throws {
        let daemon = daemon(.output(Array("out\n".utf8)), .errorOutput(Array("err\n".utf8)), .ended(code: 5))
        let result = await hivemind("exec", "web", "--", "ls", "-l", daemon: daemon)
        #expect(result.status == 5 && result.out == "out\n" && result.err == "err\n", "\(result)")
        try expectEqual(purpose(daemon), .run(ProgramSpec(command: ["ls", "-l"])))
    }

    /// Flags of exec come before its target or behind it, those of the program behind `--` or its name.
    @Test(arguments: [
        "exec -u ada -w /srv -e A=1 web -- cat -u", "exec web -u ada -w /srv -e A=1 -- cat -u",
        "exec --user ada --workdir /srv --env A=1 web cat -u",
    ])
    func `words of exec and those of the program are told apart`(line: String) async throws {
        let daemon = daemon(.ended(code: 0))
        let result = await hivemind(line.split(separator: " ").map(String.init), daemon: daemon)
        expectEqual(result.status, 0, "\(result)")
        let program = ProgramSpec(
            command: ["cat", "-u"], environment: ["A": "1"], user: "ada", workingDirectory: "/srv")
        try expectEqual(purpose(daemon), .run(program))
    }

    @Test func `a program can be left to itself`() async throws {
        let daemon = daemon(.ended(code: 0))
        let result = await hivemind("exec", "-dit", "web", "backup", daemon: daemon, options: .init(isTTY: true))
        #expect(result.status == 0 && result.err.isEmpty, "\(result)")
        try expectEqual(purpose(daemon), .run(ProgramSpec(command: ["backup"], isDetached: true)))
    }

    @Test func `a terminal is given only where there is one`() async throws {
        let there = daemon(.ended(code: 0))
        _ = await hivemind("exec", "-it", "web", "top", daemon: there, options: .init(isTTY: true))
        let size = TerminalSize(columns: 100, rows: 30)
        try expectEqual(
            purpose(there),
            .run(
                ProgramSpec(command: ["top"], terminal: size, hasInput: true, environment: ["TERM": "xterm"])))
        let script = daemon(.ended(code: 0))
        let result = await hivemind("exec", "-it", "web", "top", daemon: script)
        expectEqual(result.status, 0)
        #expect(result.err.contains("not a terminal"))
        try expectEqual(purpose(script), .run(ProgramSpec(command: ["top"], hasInput: true)))
    }

    /// `docker compose exec -T db psql < dump.sql` restores a dump.
    @Test func `compose exec gives the input to the service of the file here, whoever else is called so`() async throws
    {
        let directory = try TemporaryDirectory("exec")
        defer { directory.remove() }
        try directory.write("{name: shop, services: {db: {image: postgres}}}", to: "compose.yaml")
        var task = Sample.task("t1")
        (task.app, task.service) = ("shop", "db")
        for (words, isTTY, hasTerminal) in [
            (["compose", "exec", "-T", "db", "psql"], true, false), (["compose", "exec", "db", "psql"], true, true),
            (["compose", "exec", "db", "psql"], false, false), (["exec", "-T", "db", "psql"], false, false),
        ] {
            let daemon = daemon(.ended(code: 0)).on(
                "GET /v1/tasks?app=shop", .ok(TaskListView(items: [task], index: 5))
            )
            .on("GET /v1/tasks?app=db", .ok(TaskListView(items: [], index: 5)))
            .on("GET /v1/tasks/db", .ok(Sample.task("dbaaaaaaaaaa")))
            let options = FakeTerminal.Options(
                isTTY: isTTY, environment: ["PWD": directory.path], input: "select 1")
            let result = await hivemind(words, daemon: daemon, options: options)
            expectEqual(result.status, 0, "\(result)")
            guard case .run(let program) = try purpose(daemon) else {
                Issue.record("\(words) runs nothing")
                continue
            }
            expectEqual(program.command, ["psql"])
            #expect(program.hasInput)
            expectEqual((program.terminal != nil), hasTerminal)
            let body = try #require(daemon.requests.first { $0.path == "/v1/sessions" }?.body)
            guard case .bytes(let bytes) = body else { continue }
            try expectEqual(JSON.decode(SessionRequest.self, from: Data(bytes)).task, "t1")
        }
    }

    @Test(.timeLimit(.minutes(1))) func `port-forward fails before it listens if the token may not forward`() async {
        let denial = PermissionView(allowed: false, reason: "the token may not forward ports")
        let denying = daemon().on("GET /v1/can-i?verb=write&kind=forward", .ok(denial))
        let result = await hivemind("port-forward", "web", ":80", daemon: denying)
        #expect(result.status == 5 && result.err.contains("may not forward ports"), "\(result)")
        #expect(!result.err.contains("forwarding") && !denying.log.contains("POST /v1/sessions"), "\(result)")
    }

    @Test(arguments: [true, false])
    func `exec reports a token that is revoked while it runs`(isRevoked: Bool) async {
        let problem = Problem(isRevoked ? .unauthenticated : .notFound, "rejected")
        let closing = FakeDaemon().on("GET /v1/tasks?app=web", .ok(TaskListView(items: [Sample.task("t1")], index: 5)))
            .on("POST /v1/sessions", .ok(SessionView(id: "s1", task: "t1", node: "alpha"), status: 201))
            .fail("GET /v1/sessions/s1/output", CLIError(.connection, "lost the connection"))
            .on("GET /v1/whoami", .problem(problem))
        let result = await hivemind("exec", "web", "ls", daemon: closing)
        expectEqual(result.status, (isRevoked ? 4 : 3), "\(result)")
        expectEqual(result.err.contains("the token is no longer valid"), isRevoked, "\(result)")
    }

    @Test func `a session that breaks off is no success`() async {
        let result = await hivemind("exec", "web", "ls", daemon: daemon(.output([65])))
        #expect(result.status == 3 && result.err.contains("lost the connection"), "\(result)")
    }

    @Test(arguments: [
        (["exec"], "no app specified"), (["exec", "web"], "no command specified"),
        (["exec", "web.", "ls"], "invalid replica number"),
        (["exec", "--privileged", "web", "ls"], "unknown option `--privileged`"),
        (["cp", "a", "b"], "neither the source nor the destination"),
        (["cp", "web:/a", "db:/b"], "between two containers"),
        (["port-forward", "web", "80:x"], "invalid port mapping"),
        (["port-forward", "web", "0"], "invalid port mapping"),
        (["port-forward", "web", "80", "--address", "here"], "expected an IPv4 address"),
        (["run"], "no image specified"),
        (["run", "--rm", "--restart", "always", "busybox:1"], "would never be removed"),
    ])
    func `what is no order is refused before anything happens`(words: [String], says: String) async {
        let daemon = FakeDaemon()
        let result = await hivemind(words, daemon: daemon)
        #expect(result.status == 2 && result.err.contains(says) && result.err.contains("hint: "), "\(result)")
        #expect(daemon.log.isEmpty)
    }

    @Test func `cp takes paths as cp does, and gives a tar stream where it is asked for one`() async throws {
        for (source, target, expected) in [
            ("-", "web:/srv", SessionPurpose.writeFiles(FileTarget(path: "/srv"))),
            ("-", "web:srv/.", .writeFiles(FileTarget(path: "/srv/."))),
            ("web:/etc/", "-", .readFiles("/etc/")),
        ] {
            let daemon = daemon(.output([1, 2]), .ended(code: 0))
            let result = await hivemind("cp", source, target, daemon: daemon, options: .init(input: "tar."))
            expectEqual(result.status, 0, "\(result)")
            try expectEqual(purpose(daemon), expected)
        }
        let failing = daemon(.errorOutput(Array("no room\n".utf8)), .ended(code: 1))
        let result = await hivemind("cp", "-", "web:/srv", daemon: failing)
        #expect(result.status == 1 && result.err.contains("error: no room"), "\(result)")
    }

    @Test func `run attaches to its one container, gives its exit code and takes it away`() async throws {
        let ended = Sample.task("t1", state: "stopped")
        let daemon = daemon(.output(Array("hi\n".utf8)), .ended(code: 0))
            .on("PUT /v1/apps/job", .ok(Sample.app("job"), status: 202))
            .on("GET /v1/tasks?app=job&all=true", .ok(TaskListView(items: [Sample.task("t1")], index: 5)))
            .on(
                "GET /v1/tasks/t1?consistency=local",
                .ok(
                    {
                        var task = ended; task.exitCode = 3; return task
                    }())
            )
            .on("DELETE /v1/apps/job", .empty)
            // Should this client go, the app goes too.
            .on("POST /v1/sessions?remove=true", .ok(SessionView(id: "s1", task: "t1", node: "alpha"), status: 201))
        let result = await hivemind(
            "run", "--rm", "--name", "job", "-e", "A=1", "busybox:1", "--", "echo", "hi", daemon: daemon)
        #expect(result.status == 3 && result.out == "hi\n", "\(result)")
        let spec = try #require(try daemon.written.first?.services.first)
        expectEqual(spec.command, ["echo", "hi"])
        expectEqual(spec.attach, .pipes)
        expectEqual(spec.restart, .no)
        #expect(daemon.log.contains("DELETE /v1/apps/job"))
    }

    @Test(arguments: [("-dit", AttachMode.console), ("-dt", .console), ("-di", .console), ("-d", nil)])
    func `what runs by itself keeps a terminal where one is asked for`(flags: String, mode: AttachMode?) async throws {
        let daemon = FakeDaemon().on("PUT /v1/apps/box?", .ok(Sample.app("box"), status: 202))
            .on("GET /v1/tasks?", .ok(TaskListView(items: [Sample.task("t1")], index: 5)))
        let result = await hivemind(
            "run", flags, "--name", "box", "--namespace", "blue", "debian:12", "bash", daemon: daemon)
        #expect(result.status == 0 && result.out == "box\n", "\(result)")
        expectEqual(result.err.contains("hivemind attach box --namespace blue"), (mode != nil), "\(result)")
        try expectEqual(daemon.written.first?.services.first?.attach, mode)
    }

    @Test(arguments: ["-n 5 x", "-- -c x"])
    func `behind an image that a flag names all words are the command's`(words: String) async throws {
        let daemon = FakeDaemon().on("PUT /v1/apps/box?", .ok(Sample.app("box"), status: 202))
            .on("GET /v1/tasks?", .ok(TaskListView(items: [Sample.task("t1")], index: 5)))
        let line = "run -d --name box --image busybox:1 \(words)"
        let result = await hivemind(line.split(separator: " ").map(String.init), daemon: daemon)
        expectEqual(result.status, 0, "\(result)")
        let command = words.split(separator: " ").map(String.init).filter { $0 != "--" }
        try expectEqual(daemon.written.first?.services.first?.command, command)
    }

    @Test func `what runs by itself is removed by the cluster, and when it never began at once`() async throws {
        let gone = APIReply.problem(Problem(.notFound, "no app"))
        let daemon = FakeDaemon().on("PUT /v1/apps/box?", .ok(Sample.app("box"), status: 202))
            .on("GET /v1/tasks?", .ok(TaskListView(items: [], index: 5))).on("GET /v1/apps/box?", gone)
        let quick = await hivemind("run", "-d", "--rm", "--name", "box", "busybox:1", "true", daemon: daemon)
        #expect(quick.status == 0 && quick.out == "box\n", "\(quick)")
        let spec = try #require(try daemon.written.first?.services.first)
        #expect(RunRemoval.isAsked(of: spec))

        var failed = Sample.rollout(.failed)
        failed.reason = Reason(.commandNotFound, "the image has no command `nix`")
        let broken = FakeDaemon().on("PUT /v1/apps/box?", .ok(Sample.app("box"), status: 202))
            .on("GET /v1/tasks?", .ok(TaskListView(items: [], index: 5)))
            .on("GET /v1/apps/box?", .ok(Sample.app("box", rollout: failed))).on("DELETE /v1/apps/box", .empty)
        let missing = await hivemind("run", "-d", "--rm", "--name", "box", "busybox:1", "nix", daemon: broken)
        #expect(missing.status == 127 && broken.log.contains("DELETE /v1/apps/box"), "\(missing)")
    }

    @Test func `run warns of a volume that another app writes`() async {
        var app = Sample.app("copy")
        app.warnings = [Reason(.volumeFailed, "volume `data` is written by app `db`", hint: "mount it read-only")]
        let daemon = FakeDaemon().on("PUT /v1/apps/copy?", .ok(app, status: 202))
            .on("GET /v1/tasks?", .ok(TaskListView(items: [Sample.task("t1")], index: 5)))
        let result = await hivemind("run", "-d", "--name", "copy", "-v", "data:/data", "postgres:15", daemon: daemon)
        #expect(result.status == 0 && result.out == "copy\n", "\(result)")
        #expect(result.err.contains("warning: volume `data` is written by app `db`\nhint: mount it"), "\(result)")
    }
}
