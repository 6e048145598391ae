// SPDX-License-Identifier: Apache-2.0
import APIClient
import APIModel
import ArgumentParser
import Expectations
import FoundationEssentials
import Model
import Testing

@testable import DaemonSupport
@testable import DaemonTools
@testable import DaemonVerbs

@Suite struct RegistryLoginTests {
    private static let put = "PUT /v1/registries/reg.example%3A5000"
    private static let view = RegistryLoginView(registry: "reg.example:5000", username: "ada", version: 7)

    private func sent(_ daemon: FakeDaemon) throws -> RegistryLoginRequest {
        let request = try #require(daemon.requests.first { $0.path.hasPrefix("/v1/registries") })
        guard case .bytes(let bytes) = request.body else { throw CLIError(.general, "no body was sent") }
        return try JSON.decode(RegistryLoginRequest.self, from: Data(bytes))
    }

    @Test func `the password comes from standard input, or is asked for without echo`() async throws {
        let piped = FakeDaemon().on(Self.put, .ok(Self.view))
        let first = await hivemind(
            "image", "login", "https://reg.example:5000/v2/", "-u", "ada", "--password-stdin", daemon: piped,
            options: .init(input: "open sesame\r\n"))
        #expect(first.status == 0 && first.out.contains("logged in to reg.example:5000 as `ada`"), "\(first)")
        try expectEqual(sent(piped), RegistryLoginRequest(username: "ada", password: Secret("open sesame")))
        let typed = FakeDaemon().on(Self.put, .ok(Self.view))
        let second = await hivemind(
            "image", "login", "reg.example:5000", daemon: typed,
            options: .init(isTTY: true, answers: ["ada"], secret: "open sesame"))
        #expect(try sent(typed) == sent(piped) && !(first.err + second.out + second.err).contains("sesame"))
    }

    @Test func `a password that is typed for --password-stdin is not shown`() async throws {
        let daemon = FakeDaemon().on(Self.put, .ok(Self.view))
        let result = await hivemind(
            "image", "login", "reg.example:5000", "-u", "ada", "--password-stdin", daemon: daemon,
            options: .init(isTTY: true, secret: "open sesame"))
        #expect(result.status == 0 && result.err.hasPrefix("password: "), "\(result)")
        try expectEqual(sent(daemon), RegistryLoginRequest(username: "ada", password: Secret("open sesame")))
    }

    @Test func `without a registry Docker Hub is meant, by any of its names`() async {
        let path = "/v1/registries/docker.io"
        let daemon = FakeDaemon().on("PUT \(path)", .ok(Self.view)).on("DELETE \(path)", .empty)
        for registry in [[], ["index.docker.io"], ["https://index.docker.io/v1/"]] {
            let words = ["image", "login"] + registry + ["-u", "ada", "--password-stdin"]
            await expectEqual(hivemind(words, daemon: daemon, options: .init(input: "x")).status, 0)
            await expectEqual(hivemind(["image", "logout"] + registry, daemon: daemon).status, 0)
        }
        expectEqual(Set(daemon.log), ["PUT \(path)", "DELETE \(path)"])
    }

    @Test(arguments: [
        (["image", "login", "-u", "ada"], "--password-stdin"), (["image", "login", "--password-stdin"], "-u USER"),
        (["image", "login", "a_b", "-u", "ada", "--password-stdin"], "registry.example:5000"),
        (["image", "login", "-u", "ada", "--password-stdin"], "nothing was changed"),
        (["login", "reg.example", "-u", "ada"], "hivemind registry login REGISTRY"),
    ])
    func `what is missing is said before anything is asked`(words: [String], hint: String) async {
        let daemon = FakeDaemon()
        let result = await hivemind(words, daemon: daemon)
        #expect(result.status == 2 && result.err.contains(hint), "\(result)")
        #expect(daemon.log.isEmpty)
    }

    @Test func `logins are listed without secrets`() async {
        let daemon = FakeDaemon().on("GET /v1/registries", .ok(Sample.list(Self.view)))
        let result = await hivemind("registry", "ls", daemon: daemon)
        expectEqual(result.out, "REGISTRY          USER\nreg.example:5000  ada\n")
    }

    // MARK: What Docker has

    private static let config = #"{"auths": {"reg.example:5000": {"auth": "YWRhOm9wZW4gc2VzYW1l"}}}"#

    private static func refusal(_ registry: String? = "reg.example:5000") -> APIReply {
        var problem = Problem(.registryDenied, "registry refuses team/app", hint: "log in")
        problem.registry = registry
        return .problem(problem)
    }

    /// A daemon that wants a login once.
    private static func pulling() -> FakeDaemon {
        FakeDaemon().on("POST /v1/images/pull", refusal(), .ok(Sample.image)).on(put, .ok(view))
    }

    @Test(
        arguments: [
            (["HOME": "/home/ada"], "/home/ada/.docker/config.json"), (["DOCKER_CONFIG": "/d"], "/d/config.json"),
            (["HOME": "/nowhere", "SUDO_USER": "ada"], "/home/ada/.docker/config.json"),
        ] as [([String: String], String)])
    func `a registry that refuses gets what Docker has for it, and you are told`(
        environment: [String: String], file: String
    ) async throws {
        let daemon = Self.pulling()
        let result = await hivemind(
            "image", "pull", "reg.example:5000/team/app:1", daemon: daemon,
            options: .init(environment: environment, files: [file: Self.config], homes: ["ada": "/home/ada"]))
        expectEqual(result.status, 0, "\(result)")
        expectEqual(daemon.log, ["POST /v1/images/pull", Self.put, "POST /v1/images/pull"])
        try expectEqual(sent(daemon), RegistryLoginRequest(username: "ada", password: Secret("open sesame")))
        let lines = result.err.split(separator: "\n").filter { $0.contains("requires a login: saved") }
        expectEqual(lines.count, 1)
        for text in [file, "reg.example:5000", "`ada`", "hivemind registry logout reg.example:5000"] {
            expectEqual(lines.first?.contains(text), true, "\(result.err)")
        }
        #expect(!result.err.contains("sesame"))
    }

    @Test func `a deploy does so, too, and helpers are asked`() async throws {
        let daemon = FakeDaemon().on(DeployTests.put, Self.refusal()).on(Self.put, .ok(Self.view))
            .on(DeployTests.put, .ok(Sample.app(), status: 200)).on("GET /v1/apps/web", .ok(Sample.app()))
        let login = RegistryLogin(username: "<token>", secret: Secret("identity"))
        let result = await hivemind(
            "app", "deploy", "web", "--image", "reg.example:5000/team/app:1", "--no-wait", daemon: daemon,
            options: .init(
                environment: ["HOME": "/h"], files: ["/h/.docker/config.json": #"{"credsStore": "pass"}"#],
                helpers: ["pass": ["reg.example:5000": login]]))
        expectEqual(result.status, 0, "\(result)")
        try expectEqual(sent(daemon), RegistryLoginRequest(username: "<token>", password: Secret("identity")))
        expectEqual(daemon.log.count { $0 == DeployTests.put }, 2)
    }

    @Test func `nothing is handed over that was not asked for, is not there, or is not taken`() async {
        func pull(_ daemon: FakeDaemon, _ config: String, helpers: [String: [String: RegistryLogin]?] = [:]) async
            -> RunResult
        {
            await hivemind(
                "image", "pull", "reg.example:5000/team/app:1", daemon: daemon,
                options: .init(
                    environment: ["HOME": "/h"], files: ["/h/.docker/config.json": config], helpers: helpers))
        }
        // Refused for another reason than that nobody is logged in.
        let known = FakeDaemon().on("POST /v1/images/pull", Self.refusal(nil))
        #expect(await pull(known, Self.config).status == 5 && known.log.count == 1)
        let others = Self.pulling()
        await expectEqual(pull(others, #"{"auths": {"other.example": {"auth": "YTpi"}}}"#).status, 5)
        expectEqual(others.log.count, 1)
        let broken = Self.pulling()
        let unread = await pull(broken, "no JSON")
        expectEqual(unread.status, 5)
        #expect(unread.err.contains("/h/.docker/config.json: not a valid Docker config"))
        let silent = Self.pulling()
        let unheard = await pull(silent, #"{"credsStore": "pass"}"#, helpers: ["pass": nil])
        expectEqual(unheard.status, 5)
        #expect(unheard.err.contains("did not answer"))
        expectEqual(silent.log.count, 1)
        let wrong = FakeDaemon().on("POST /v1/images/pull", Self.refusal())
            .on(Self.put, .problem(Problem(.registryDenied, "it does not take this login")))
        let result = await pull(wrong, Self.config)
        #expect(result.status == 5 && result.err.contains("registry refuses team/app"), "\(result)")
        #expect(result.err.contains("config.json: it does not take this login"))
    }

    // MARK: The daemon's settings

    @Test func `flags, variables and the file say how registries are reached`() throws {
        func settings(_ words: [String], _ options: FakeTerminal.Options = .init()) throws -> RegistrySettings {
            try DaemonCommand.parse(words).daemonConfiguration(FakeTerminal().terminal(FakeDaemon(), options))
                .registries
        }
        let wanted = RegistrySettings(
            insecure: ["10.0.0.5:5000", "reg.lan"], authorities: ["reg.example": "/srv/ca.pem"],
            mirrors: [
                "docker.io": ["https://mirror.example", "http://10.0.0.6:5000"], "ghcr.io": ["https://c.example"],
            ])
        try expectEqual(
            settings(
                [
                    "--insecure-registry", "10.0.0.5:5000", "--insecure-registry", "reg.lan", "--registry-ca",
                    "reg.example=ca.pem", "--registry-mirror", "https://mirror.example/", "--registry-mirror",
                    "http://10.0.0.6:5000", "--registry-mirror", "ghcr.io=https://c.example",
                ], .init(environment: ["PWD": "/srv", "HIVEMIND_INSECURE_REGISTRY": "ignored.example"])), wanted)
        try expectEqual(
            settings(
                [],
                .init(environment: [
                    "HIVEMIND_INSECURE_REGISTRY": "10.0.0.5:5000,reg.lan",
                    "HIVEMIND_REGISTRY_CA": "reg.example=/srv/ca.pem",
                    "HIVEMIND_REGISTRY_MIRROR":
                        "https://mirror.example http://10.0.0.6:5000 ghcr.io=https://c.example",
                ])), wanted)
    }

    @Test(arguments: [
        ["--insecure-registry", "10.0.0.0/8"], ["--insecure-registry", "http://reg.lan"], ["--registry-ca", "reg.lan"],
        ["--registry-ca", "=ca.pem"], ["--registry-mirror", "mirror.example"],
        ["--registry-mirror", "https://mirror.example/path"], ["--registry-mirror", "ghcr.io="],
    ])
    func `a setting that means nothing is refused with an example`(words: [String]) throws {
        let command = try DaemonCommand.parse(words)
        let error = #expect(throws: CLIError.self) {
            try command.daemonConfiguration(FakeTerminal().terminal(FakeDaemon(), .init()))
        }
        #expect(error?.exit == .usage && error?.hint?.hasPrefix("use ") == true, "\(String(describing: error))")
    }
}
