// SPDX-License-Identifier: Apache-2.0
import APIClient
import ArgumentParser
import Expectations
import Model
import Testing

@testable import DaemonSupport
@testable import DaemonTools
@testable import DaemonVerbs
@testable import RootCommand

struct UsageTests {
    @Test func `usage errors say what is wrong, hint at the way out, and end with 2`() async throws {
        let lines: [[String]] = [
            ["ap"], ["risks"], ["app", "delpoy", "web"], ["app", "deploy", "web", "--imge", "x"],
            ["app", "deploy", "web"],
            ["app", "deploy", "--image", "x"], ["app", "info"], ["app", "history", "a", "b"],
            ["app", "deploy", "web", "--image"], ["app", "deploy", "web", "--image", "x", "--replicas", "many"],
            ["app", "deploy", "web", "--image", "x", "--replicas", "1001"],
            ["app", "deploy", "web", "--image", "x", "--restart", "sometimes"], ["ps", "-o", "xml"],
            ["app", "deploy", "web", "--image", "x", "--port", "[::1]:80"],
            ["app", "deploy", "web", "--name", "api", "--image", "x"], ["app", "scale", "web"],
            ["app", "scale", "web", "lots"], ["app", "scale", "web=3", "4"], ["app", "delete", "web"],
            ["volume", "delete", "data"], ["config", "set"], ["query"], ["completion", "tcsh"],
            ["daemon", "--runtime", "docker"], ["daemon", "--log-level", "loud"],
            ["daemon", "--container-subnet", "10.210.0.1/16"], ["app", "logs", "web", "--since", "yesterday"],
            ["app", "deploy", "web", "--image", "x", "stray"],
        ]
        var all = ""
        for words in lines {
            let result = await hivemind(words)
            expectEqual(result.status, 2, "\(words)")
            #expect(result.out.isEmpty, "\(words)")
            #expect(result.err.hasPrefix("error: ") && result.err.contains("\nhint: "), "\(words)")
            all += "$ hivemind \(words.joined(separator: " "))\n\(result.err)\n"
        }
        try expectGolden(all, "errors/usage.txt")
    }

    @Test(arguments: [
        (["create", "nginx"], "hivemind app deploy NAME"), (["history", "web"], "hivemind app history NAME"),
        (["compose", "watch"], "hivemind up"),
        (["swarm", "init"], "hivemind cluster init"),
    ])
    func `who types a command of Docker is told the one that does it here`(words: [String], hint: String) async {
        let result = await hivemind(words)
        #expect(result.status == 2 && result.err.contains(hint), "\(result)")
    }

    @Test(
        arguments: [
            ("images -q", "image ls -q"), ("rmi a b", "image rm a b"), ("log web", "logs web"),
            ("service update web --memory 1g", "app update web --memory 1g"), ("load -i a.tar", "image import a.tar"),
            ("image load", "image import -"), ("container ls -a", "ps -a"),
            ("container exec web ls -l", "exec web ls -l"),
            ("compose up -d web", "up -d web"), ("compose -f a.yaml --profile=x up", "up --file a.yaml --profile x"),
            ("compose --project-directory=.. up", "up --project-directory .."),
            ("compose -f a.yaml logs db", "logs db"), ("compose port web 80", "port web 80"),
            ("compose --ansi never ps", nil), ("compose config", "app config"),
            ("compose run --rm web ls", "app run --rm web ls"),
            ("compose -p a run web", "app run --project-name a web"),
            ("compose pull db", "image pull db"), ("get pods -n shop -o wide", "ps --namespace shop -o wide"),
            ("get po/web -A", "ps web"), ("get nodes", "node ls"), ("get deployment web", "inspect web"),
            ("get deployment.apps/web", "inspect web"), ("compose -f a.yaml build web", "app build --file a.yaml web"),
            ("compose exec -T db psql", "exec -T db psql"),
            ("describe pod web", "inspect web"), ("get unicorns", nil), ("apply -f a.yaml", "import kube -f a.yaml"),
            ("rollout restart deployment/web", "restart web"), ("rollout undo deployment web", "rollback web"),
            ("delpoy web", nil),
        ] as [(String, String?)])
    func `commands of Docker and kubectl are put into our words`(words: String, meaning: String?) {
        let translated = DockerVerbs.translated(words.split(separator: " ").map(String.init))
        expectEqual(translated?.joined(separator: " "), meaning)
    }

    @Test func `what they are put into is there, and what is there is never put otherwise`() async {
        for verb in Set(DockerVerbs.same.values).union(DockerVerbs.kinds.values) {
            #expect(UsageError.isKnown(verb.split(separator: " ").map(String.init), root: Hivemind.self), "\(verb)")
        }
        for verb in DockerVerbs.same.keys {
            #expect(!UsageError.isKnown(verb.split(separator: " ").map(String.init), root: Hivemind.self), "\(verb)")
        }
        let daemon = FakeDaemon().on("GET /v1/images?", .ok(Sample.list(Sample.image)))
        let images = await hivemind("images", "-q", daemon: daemon)
        #expect(images.status == 0 && images.out == "docker.io/library/nginx:1.27\n", "\(images)")
    }

    @Test func `each problem code has its exit code`() async throws {
        var all = ""
        for code in Problem.Code.allCases {
            let daemon = FakeDaemon().on("GET /v1/apps/web", .problem(Problem(code, "the thing went wrong")))
            let result = await hivemind("app", "info", "web", daemon: daemon)
            #expect(result.err.contains("\nhint: "), "\(code)")
            all += "\(code.rawValue) -> exit \(result.status)\n\(result.err)\n"
        }
        try expectGolden(all, "errors/problems.txt")
    }

    @Test func `a problem's own hint wins, and an unknown code falls back to the status`() async {
        let own = FakeDaemon().on("GET /v1/status", .problem(Problem(.conflict, "no", hint: "do this")))
        await expectEqual(hivemind("status", daemon: own).err, "error: no\nhint: do this\n")
        let body = #"{"status":409,"code":"quota_exceeded","title":"t","detail":"too much"}"#
        let unknown = FakeDaemon().on("GET /v1/status", APIReply(status: 409, body: Array(body.utf8)))
        let result = await hivemind("status", daemon: unknown)
        expectEqual(result.status, 7)
        #expect(result.err.hasPrefix("error: too much\n"))
        let foreign = FakeDaemon().on("GET /v1/status", APIReply(status: 404, body: Array("<html>".utf8)))
        await expectEqual(hivemind("status", daemon: foreign).status, 6)
    }

    @Test func `an answer that is not the API's is an error, not a crash`() async {
        let daemon = FakeDaemon().on("GET /v1/apps", APIReply(status: 200, body: Array("[]".utf8)))
        let result = await hivemind("app", "ls", daemon: daemon)
        expectEqual(result.status, 1)
        #expect(result.err.contains("cannot parse the daemon's response"))
    }

    @Test func `control characters of a message do not reach the terminal`() async {
        let daemon = FakeDaemon().on("GET /v1/status", .problem(Problem(.internal, "bad \u{1B}[31mthing\u{7}")))
        #expect(await hivemind("status", daemon: daemon).err.hasPrefix("error: bad ?[31mthing?\n"))
    }

    @Test func `a flag wins over the environment, which wins over the default`() async {
        let daemon = FakeDaemon().on("GET /v1/apps?namespace=blue", .ok(Sample.list(Sample.app())))
            .on("GET /v1/apps?namespace=red", .ok(Sample.list(Sample.app())))
            .on("GET /v1/apps", .ok(Sample.list(Sample.app())))
        let environment = ["HIVEMIND_SOCKET": "/env", "HIVEMIND_NAMESPACE": "blue", "HIVEMIND_OUTPUT": "name"]
        let fake = FakeTerminal()
        let fromEnvironment = await hivemind(
            "app", "ls", daemon: daemon, options: .init(environment: environment), fake: fake)
        expectEqual(fromEnvironment.out, "web\n")
        _ = await hivemind(
            "app", "ls", "--socket", "/flag", "--namespace", "red", "-o", "json", daemon: daemon,
            options: .init(environment: environment), fake: fake)
        _ = await hivemind("app", "ls", daemon: daemon, fake: fake)
        expectEqual(fake.sockets, ["/env", "/flag", "/run/hivemind/hivemind.sock"])
        expectEqual(
            daemon.log, ["GET /v1/apps?namespace=blue", "GET /v1/apps?namespace=red", "GET /v1/apps"])
    }

    @Test func `the daemon takes flags before the environment before defaults`() throws {
        let options = FakeTerminal.Options(environment: [
            "HIVEMIND_DATA_DIR": "/env", "HIVEMIND_NODE_NAME": "env", "HIVEMIND_RUNTIME": "simulated", "PWD": "/srv",
        ])
        let command = try DaemonCommand.parse([
            "--data-dir", "data", "--container-subnet", "10.220.0.0/16", "--log-level", "debug",
        ])
        let configuration = try command.daemonConfiguration(FakeTerminal().terminal(FakeDaemon(), options))
        var expected = DaemonConfiguration(
            dataDirectory: "/srv/data", runtime: .simulated, nodeName: "env", logLevel: "debug")
        expected.containerSubnet = IPv4Subnet(IPv4Address(value: 10 << 24 | 220 << 16), prefix: 16)
        expectEqual(configuration, expected)
        for (value, isForbidden) in [("true", true), ("0", false), ("", false)] {
            let terminal = FakeTerminal().terminal(
                FakeDaemon(),
                .init(environment: ["HIVEMIND_NO_NEW_PRIVILEGES": value, "HIVEMIND_RUNTIME": "simulated"]))
            try expectEqual(DaemonCommand.parse([]).daemonConfiguration(terminal).forbidsNewPrivileges, isForbidden)
            #expect(try DaemonCommand.parse(["--no-new-privileges"]).daemonConfiguration(terminal).forbidsNewPrivileges)
        }
        let terminal = FakeTerminal().terminal(FakeDaemon(), options)
        #expect(try DaemonCommand.parse(["--ipv6"]).daemonConfiguration(terminal).givesIPv6)
    }

    @Test func `where the API listens is said by flag, else by variable`() throws {
        let terminal = FakeTerminal().terminal(FakeDaemon(), .init(environment: ["HIVEMIND_LISTEN": "127.0.0.1"]))
        func listen(_ words: String...) throws -> String? {
            try DaemonCommand.parse(words).daemonConfiguration(terminal).listen?.description
        }
        try expectEqual(listen(), "127.0.0.1:4483")
        try expectEqual(listen("--listen", ":9000"), "0.0.0.0:9000")
        for wrong in ["4483", "localhost:4483", "127.0.0.1:0", "127.0.0.1:70000", "127.0.0.1:", "::1"] {
            #expect(throws: CLIError.self) { try listen("--listen", wrong) }
        }
    }

    @Test func `a wrong HIVEMIND_OUTPUT is named`() async {
        let result = await hivemind("app", "ls", options: .init(environment: ["HIVEMIND_OUTPUT": "xml"]))
        expectEqual(result.status, 2)
        #expect(result.err.contains("HIVEMIND_OUTPUT"))
    }
}
