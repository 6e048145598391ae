// SPDX-License-Identifier: Apache-2.0
import APIClient
import APIModel
import ArgumentParser
import Expectations
import FoundationEssentials
import Model
import TestSupport
import Testing

@testable import Console
@testable import Projects
@testable import RootCommand

/// The program as `mllm`.
@Suite struct ManagerNameTests {
    private func words(_ text: String) -> [String] { text.split(separator: " ").map(String.init) }

    @Test(
        arguments: [
            ("status --watch", "status --watch"), ("models list -o yaml", "model status -o yaml"),
            ("models get chat", "model status chat"), ("models describe chat", "app info chat"),
            ("models history chat", "app history chat"), ("models init", "model init"),
            ("models validate -f a.yaml", "model validate -f a.yaml"),
            ("models diff -f a.yaml", "model diff -f a.yaml"),
            ("models apply -f a.yaml --watch", "model apply -f a.yaml"), ("models delete chat", "model undeploy chat"),
            ("models promote chat", "model promote chat"), ("weights list", "model list"),
            ("weights install a/b --watch --name c", "model install a/b --name c"), ("weights usage", "model usage"),
            ("weights info c", "model info c"), ("weights verify c", "model verify c"),
            ("weights delete c", "model uninstall c"),
            ("weights prune", "model prune"), ("jobs list --watch", "job list --watch"), ("jobs get a", "job info a"),
            ("jobs watch a", "job watch a"), ("jobs logs a", "job logs a"), ("jobs cancel a", "job cancel a"),
            ("jobs retry a", "job retry a"), ("runtime status", "model status"), ("runtime events", "events"),
            ("runtime logs chat -f", "logs chat -f"), ("runtime diagnose chat", "why chat"),
            ("hf search qwen", "model search qwen"), ("hf describe a/b", "model info a/b"),
            ("hf cache refresh", "model refresh --top"), ("hf describe gpt2", "model info --revision main gpt2"),
            ("hf describe gpt2 --revision v1", "model info gpt2 --revision v1"),
            ("runtime diagnose", "model status"), ("runtime diagnose -o json", "model status -o json"),
            ("help runtime diagnose", "help why"),
            ("secrets list", "secret list"), ("notify list", "notify list"),
            ("backup a.backup", "cluster backup export a.backup"),
            ("backup restore a.backup", "admin restore a.backup"),
            ("config set-context prod --address a", "context create prod --address a"),
            ("config set-context prod --namespace ai", "context set prod --namespace ai"),
            ("config use-context prod", "context use prod"), ("config current-context", "context show"),
            ("config view", "context ls"), ("config get key", "config get key"),
            ("jobs retry a --watch", "job retry a"), ("jobs get a --watch", "job watch a"),
            ("jobs watch a --watch", "job watch a"), ("jobs logs a --watch", "job logs --follow a"),
            ("runtime events --watch", "events"), ("runtime logs chat --watch", "logs --follow chat"),
            ("--context prod models list", "model status --context prod"),
            ("--context=prod -o json jobs get a", "job info --context=prod -o json a"),
            ("models --namespace ai list --watch", "model status --namespace ai --watch"),
            ("-n ai models list", "model status -n ai"), ("logs -n 5 chat", "logs -n 5 chat"),
            ("--watch jobs retry a", "job retry a"), ("--context prod", "--context prod"),
            ("--context prod status", "status --context prod"), ("exec web ls -o json", "exec web ls -o json"),
            ("backup run --to /b", "cluster backup --to /b"), ("backup restore --from /b", "cluster restore --from /b"),
            ("models get chat -o yaml", "model status --definition chat -o yaml"),
            ("models get -o yaml", "model status -o yaml"), ("models get chat -o json", "model status chat -o json"),
            ("backup run", "cluster backup snapshot create"), ("backup list", "cluster backup snapshot ls"),
            ("backups list -o json", "cluster backup snapshot ls -o json"),
            ("backup create a.backup", "cluster backup export a.backup"),
            ("backup restore /b/1.sqlite", "cluster backup snapshot restore /b/1.sqlite"),
            ("backup ./delete", "cluster backup export ./delete"),
            ("models get qwen2.5-0.5b", "model status qwen2-5-0-5b"), ("models diff a.yaml", "model diff -f a.yaml"),
            ("notify set --name a --slack-webhook=u", "notify create slack u --name a"),
            ("--namespace ai weights usage", "model usage"), ("backup run --watch", "cluster backup snapshot create"),
            ("--server s runtime exec chat -- ls --watch", "exec --server s chat -- ls --watch"),
            ("help models get", "help model status"),
            ("model activate chat", "model activate chat"),
        ] as [(String, String)])
    func `words of model managers are verbs of ours`(theirs: String, ours: String) {
        expectEqual(ManagerName.read(words(theirs)), .command(words(ours)))
    }

    @Test func `a backup is restored as one, whatever it is called`() throws {
        let directory = try TemporaryDirectory("manager")
        defer { directory.remove() }
        let path = directory.file("a.sqlite")
        for (head, ours) in [
            ("hivemind-backup\n{}", "admin restore"), ("SQLite format 3\0", "cluster backup snapshot restore"),
        ] {
            try directory.write(head, to: "a.sqlite")
            expectEqual(ManagerName.read(["backup", "restore", path]), .command(words(ours) + [path]))
        }
    }

    @Test func `every phrase leads to a command that exists`() throws {
        for phrase in ManagerName.phrases {
            var type: any ParsableCommand.Type = Hivemind.self
            for word in phrase.ours {
                let next = type.configuration.subcommands.first {
                    $0._commandName == word || $0.configuration.aliases.contains(word)
                }
                type = try #require(next, "\(phrase.ours)")
            }
            #expect(ManagerName.help.contains("mllm \(phrase.theirs.joined(separator: " "))"))
        }
    }

    @Test func `without words it says what it knows`() {
        for words in [[], ["--help"], ["help"], ["help", "help"]] {
            expectEqual(ManagerName.read(words), .text(ManagerName.help), "\(words)")
        }
        expectEqual(ManagerName.read(["--version"]), .command(["--version"]))
    }

    @Test(arguments: [
        ("help backup", "\n  run "), ("backup --help", "\n  restore "), ("help backup run", "run --to TARGET"),
        ("backup restore -h", "--from TARGET"), ("help backup restore", "restore <file>"),
        ("backup run --to /b --help", "--schedule"), ("backup restore --from /b --help", "--to-time"),
    ])
    func `the help of a backup command has all its forms`(line: String, form: String) async {
        let result = await mllm(line, FakeDaemon())
        #expect(
            result.status == 0 && result.out.contains("USAGE: mllm backup") && result.out.contains(form), "\(result)")
    }

    @Test func `every phrase has its own name in its help and its usage errors`() async {
        for phrase in ManagerName.phrases {
            let name: String = phrase.theirs.joined(separator: " ")
            for line in ["\(name) --help", "help \(name)"] {
                let result = await mllm(line, FakeDaemon())
                #expect(result.status == 0 && result.out.contains("\nUSAGE: mllm \(name) "), "\(line): \(result)")
                #expect(!result.out.contains("  hivemind ") && !result.out.contains("`hivemind "), "\(line): \(result)")
            }
            // These check their own flags, without the parser.
            guard !["notify set", "runtime exec"].contains(name) else { continue }
            let wrong = await mllm("\(name) --nonsense", FakeDaemon())
            #expect(wrong.status == 2 && wrong.err.contains("`mllm \(name) --help`"), "\(name): \(wrong)")
        }
    }

    @Test(
        arguments: [
            ("models describe --help", "\n  mllm models describe web\n"),
            ("weights list --help", "USAGE: mllm weights list "), ("status --help", "USAGE: mllm status "),
            ("cleanup --help", "USAGE: mllm cleanup orphaned-weights "),
            ("models --help", "\n  describe                Show an app"),
            ("models --help", "\n  delete, undeploy "), ("policy --help", "\n  get, info, inspect "),
            ("config --help", "\n  use-context "), ("runtime --help", "\n  diagnose "),
            ("weights rsync --help", "\n  mllm weights rsync qwen3-0-6b /mnt/backup/qwen3 --unpack\n"),
            // With the name `weights rsync` it would unpack.
            ("weights rsync --help", "\n  mllm model export qwen3-0-6b - "),
            ("completion --help", "/completions/mllm.fish"),
        ] as [(String, String)])
    func `examples and lists of subcommands work as they are shown`(line: String, text: String) async {
        let result = await mllm(line, FakeDaemon())
        #expect(result.status == 0 && result.out.contains(text), "\(result)")
    }

    @Test(arguments: ["delete", "info", "record"])
    func `no backup is written into a file that is called like a verb`(verb: String) async {
        let daemon = FakeDaemon()
        let result = await mllm("backup \(verb)", daemon)
        #expect(result.status == 2 && result.err.contains("`backup \(verb)`") && daemon.log.isEmpty, "\(result)")
    }

    private func mllm(_ line: String, _ daemon: FakeDaemon) async -> RunResult {
        let fake = FakeTerminal()
        let status = await Terminal.$current.withValue(fake.terminal(daemon, .init())) {
            await Hivemind.executeAsManager(words(line))
        }
        return fake.result(status)
    }

    private static func model(_ phase: WeightsVolumeView.Phase) -> WeightsView {
        WeightsView(
            name: "m", namespace: "default", model: "a/M", endpoint: HubAddress.standard, revision: "main",
            commit: "c0ffee", sizeBytes: 100, fileCount: 1, files: nil,
            volumes: [WeightsVolumeView(volume: "model-m", node: "alpha", phase: phase, receivedBytes: 42)],
            createdAt: Sample.start)
    }

    @Test func `installations of models are among the jobs, and are followed and ended as such`() async {
        let running = JobView(installing: Self.model(.fetching), index: 9)
        let done = JobView(installing: Self.model(.ready), index: 9)
        let daemon = FakeDaemon()
        daemon.on("GET /jobs?installations=true", .ok(ItemList(items: [running], index: 9)))
        daemon.on("GET /jobs/m.install", .ok(running))
        daemon.on("GET /jobs/m.install?consistency=local", .ok(running), .ok(done))
        daemon.on("POST /jobs/m.install/cancel", .ok(running))
        let list = await mllm("jobs list", daemon)
        #expect(list.status == 0 && list.out.contains("m.install") && list.out.contains("running"), "\(list)")
        let info = await mllm("jobs get m.install", daemon)
        #expect(info.out.contains("42 % fetching on alpha") && info.out.contains("weights install a/M"), "\(info)")
        let watched = await mllm("jobs get m.install --watch", daemon)
        #expect(watched.status == 0 && watched.err.contains("`m.install` completed"), "\(watched)")
        await expectEqual(mllm("jobs cancel m.install", daemon).status, 0)
        daemon.on("GET /v1/weights/m", .ok(Self.model(.fetching)))
        let logs = await mllm("jobs logs m.install", daemon)
        #expect(logs.status == 0 && logs.out.hasPrefix("model-m on alpha: fetching"), "\(logs)")
    }

    @Test func `an installation that is gone while it is followed was cancelled`() async {
        func run(_ line: String) async -> RunResult {
            let running: APIReply = .ok(JobView(installing: Self.model(.fetching), index: 9))
            let gone: APIReply = .problem(Problem(.notFound, "no model `m`"))
            let daemon = FakeDaemon().on("GET /jobs/m.install?", running, running, gone)
                .on("GET /v1/weights/m", .ok(Self.model(.fetching)))
            return await mllm(line, daemon)
        }
        let watched = await run("jobs watch m.install")
        #expect(watched.status == 1 && watched.err.contains("was cancelled"), "\(watched)")
        let json = await run("jobs watch m.install -o json")
        #expect(json.status == 1 && json.out.contains("cancelled"), "\(json)")
        let logs = await run("jobs logs m.install --watch")
        #expect(logs.out.hasPrefix("model-m on alpha: fetching") && logs.err.contains("was cancelled"), "\(logs)")
    }

    @Test func `an installation says which job it is`() async throws {
        struct Begun: Encodable {
            struct Job: Encodable { var id = "m.install" }
            var job = Job()
        }
        let view = Array(try JSON.encode(Self.model(.fetching)).dropLast())
        let job = Array(try JSON.encode(Begun()).dropFirst())
        let reply = APIReply(status: 202, body: view + [UInt8(ascii: ",")] + job)
        let result = await mllm("weights install a/M --no-wait", FakeDaemon().on("POST /weights/install", reply))
        #expect(result.status == 0 && result.err.contains("job `m.install`"), "\(result)")
    }

    /// As the daemon makes it of a model of a catalog.
    @Test func `the definition of a model may be JSON`() {
        let text = """
            {"arguments":["--dtype","float16"],"context":4096,"env":{},"name":"chat","resources":{"gpus":2},\
            "runtime":"vllm","secrets":{"HF_TOKEN":"hub"},"weights":"m"}
            """
        let report = ModelServeFile.check(ServedModelCheckRequest(text: text))
        #expect(report.model == "chat" && report.items.map(\.verdict) == [.pass], "\(report)")
    }

    @Test func `only what knows installations is asked elsewhere`() {
        for (method, path, other) in [
            ("GET", "/v1/jobs?limit=5", "/jobs?limit=5"),
            ("POST", "/v1/jobs/a/retry?namespace=b", "/jobs/a/retry?namespace=b"),
            ("POST", "/v1/jobs", "/v1/jobs"), ("DELETE", "/v1/jobs/a", "/v1/jobs/a"),
            ("POST", "/v1/weights", "/weights/install"), ("GET", "/v1/weights", "/v1/weights"),
            ("GET", "/version", "/version"),
        ] {
            expectEqual(ManagerTransport.path(method, path), other)
        }
    }

    @Test func `it is meant by the last part of its path alone`() {
        #expect(ManagerName.isMeant(by: "mllm") && ManagerName.isMeant(by: "/usr/bin/mllm"))
        #expect(!ManagerName.isMeant(by: "hivemind") && !ManagerName.isMeant(by: "/mllm/hivemind"))
        #expect(!ManagerName.isMeant(by: ""))
    }

    @Test func `what comes after two dashes is nobody's to change`() {
        let read = ManagerName.read(["models", "apply", "--watch", "--", "--watch"])
        expectEqual(read, .command(["model", "apply", "--", "--watch"]))
    }
}
