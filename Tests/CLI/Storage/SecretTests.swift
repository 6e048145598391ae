// SPDX-License-Identifier: Apache-2.0
import APIClient
import APIModel
import ArgumentParser
import Expectations
import FoundationEssentials
import Model
import Testing

@testable import CommandSupport
@testable import Parse
@testable import StorageCommands

@Suite struct SecretTests {
    private static let put = "PUT /v1/secrets/db"

    private static func view(usedBy apps: [String] = []) -> SecretView {
        let at = FakeTerminal.now + -300_000
        return SecretView(
            name: "db", namespace: "default", version: 7, updatedAt: at, usedBy: apps,
            versions: [.init(version: 7, createdAt: at, usedBy: apps), .init(version: 5, createdAt: at, usedBy: [])])
    }

    private func sent(_ daemon: FakeDaemon) throws -> String {
        let request = try #require(daemon.requests.first { $0.path.hasPrefix("/v1/secrets") })
        guard case .bytes(let bytes) = request.body else { throw CLIError(.general, "no body was sent") }
        let content = try JSON.decode(PutSecretRequest.self, from: Data(bytes)).content()
        return String(decoding: content.bytes, as: UTF8.self)
    }

    @Test func `it comes from standard input, a file or the terminal, exactly as it is`() async throws {
        let ways: [([String], FakeTerminal.Options, String)] = [
            ([], .init(input: " sesame\n"), " sesame\n"), (["-"], .init(input: "sesame"), "sesame"),
            (["--file", "key.pem"], .init(files: ["key.pem": "sesame\r\n"]), "sesame\r\n"),
            ([], .init(isTTY: true, secret: "sesame"), "sesame"),
        ]
        for (words, options, expected) in ways {
            let daemon = FakeDaemon().on(Self.put, .ok(Self.view()))
            let result = await hivemind(["secret", "set", "db"] + words, daemon: daemon, options: options)
            #expect(result.status == 0 && result.out == "secret `db` updated\n", "\(result)")
            #expect(try sent(daemon) == expected && !(result.out + result.err).contains("sesame"))
        }
    }

    @Test func `it comes from a command, unless that fails, says nothing or too much, or does not end`() async throws {
        var same = Self.view(usedBy: ["web"])
        same.unchanged = true
        let daemon = FakeDaemon().on(Self.put, .ok(same))
        for (command, text) in [
            ("printf sesame; exit 3", "exited with code 3"), ("echo", "printed nothing"),
            ("while :; do printf %1000s sesame; done", "more than 512000"),
        ] {
            let result = await hivemind("secret", "set", "db", "--from-command", command, daemon: daemon)
            #expect(result.status == 1 && result.err.contains(text) && !result.err.contains("sesame"), "\(result)")
        }
        #expect(daemon.requests.isEmpty)
        let result = await hivemind("secret", "set", "db", "--from-command", "printf sesame", daemon: daemon)
        #expect(result.status == 0 && result.err.contains("nothing was changed"), "\(result)")
        #expect(try sent(daemon) == "sesame" && !(result.out + result.err).contains("sesame"))
        let slow = SecretSource(command: "exec /bin/sleep 60 >&-", environment: [:], limit: .milliseconds(50))
        #expect(throws: CLIError.self) { try slow.read() }
    }

    @Test func `after a secret of a domain the domain is what one looks at next`() async {
        var spec = WebRouteSpec(app: "web")
        spec.certificate = "db"
        let route = WebRouteView(
            address: WebAddress(domain: "a.example", path: "/"), namespace: "default", spec: spec,
            url: "https://a.example/", state: .ready, reason: nil, certificateSource: "given",
            certificateEndsAt: nil, createdAt: FakeTerminal.now, version: 1)
        let daemon = FakeDaemon().on(Self.put, .ok(Self.view())).on("GET /v1/routes", .ok(Sample.list(route)))
        let result = await hivemind("secret", "set", "db", daemon: daemon, options: .init(input: "x"))
        #expect(result.err.contains("route check a.example") && !result.err.contains("app update"), "\(result)")
    }

    @Test func `an empty file is a secret, but empty input is not`() async throws {
        let present = FakeDaemon().on("GET /v1/secrets/db", .ok(Self.view())).on(Self.put, .ok(Self.view()))
        let piped = await hivemind("secret", "set", "db", daemon: present)
        #expect(piped.status == 1 && piped.err.contains("--file /dev/null") && present.requests.isEmpty, "\(piped)")
        let named = await hivemind(
            "secret", "set", "db", "--file", "pw", daemon: present, options: .init(files: ["pw": ""]))
        #expect(named.status == 0 && named.out.contains("secret `db` updated"), "\(named)")
    }

    @Test func `what is no secret is refused before anything is sent, and never repeated`() async {
        let daemon = FakeDaemon()
        let argument = await hivemind("secret", "set", "db", "sesame", daemon: daemon)
        #expect(argument.status == 2 && argument.err.contains("value as an argument"), "\(argument)")
        #expect(!argument.err.contains("sesame"))
        let large = await hivemind(
            "secret", "set", "db", daemon: daemon, options: .init(input: String(repeating: "x", count: 512_001)))
        #expect(large.status == 1 && large.err.contains("512001 bytes, more than 512000"), "\(large)")
        // Of a file that is not read to its end the limit is named that holds, not that of reading.
        let endless = await hivemind("secret", "set", "db", "--file", "/dev/zero", daemon: daemon)
        #expect(
            endless.status == 1 && endless.err.contains("larger than 500 KiB, the limit for a secret"), "\(endless)")
        let config = await hivemind("config", "set", "site", "--file", "/dev/zero", daemon: daemon)
        #expect(config.err.contains("larger than 1 MiB, the limit for a config"), "\(config)")
        let long = String(repeating: "\n", count: 3 << 20)
        let escaped = await hivemind("config", "set", "site", daemon: daemon, options: .init(input: long))
        #expect(escaped.err.contains("3145728 bytes, more than 1048576"), "\(escaped)")
        #expect(daemon.log.isEmpty)
    }

    @Test func `a write reports created, updated or unchanged, and only JSON has the version`() async {
        var same = Self.view()
        same.unchanged = true
        let cases: [(APIReply, String)] = [
            (.ok(Self.view(), status: 201), "created"), (.ok(Self.view()), "updated"), (.ok(same), "unchanged"),
        ]
        for (reply, verb) in cases {
            let daemon = FakeDaemon().on(Self.put, reply)
            let result = await hivemind("secret", "set", "db", daemon: daemon, options: .init(input: "x"))
            #expect(result.status == 0 && result.out == "secret `db` \(verb)\n", "\(result)")
            let json = await hivemind("secret", "set", "db", "-o", "json", daemon: daemon, options: .init(input: "x"))
            #expect(json.out.contains("\"version\""), "\(json)")
        }
    }

    @Test func `a config reports created or updated, with the version ID for a conditional write`() async {
        let cases: [(Bool?, String)] = [(true, "created"), (false, "updated")]
        for (created, verb) in cases {
            var config = Sample.config
            config.created = created
            let daemon = FakeDaemon().on("PUT /v1/configs/c", .ok(config))
            let result = await hivemind("config", "set", "c", "x", daemon: daemon)
            expectEqual(result.out, "config `c` \(verb) (version ID 43)\n", "\(result)")
        }
    }

    @Test func `a terminal gets a note that the version is not a count`() async {
        let daemon = FakeDaemon().on("GET /v1/secrets", .ok(Sample.list(Self.view())))
        let shown = await hivemind("secret", "ls", daemon: daemon, options: .init(isTTY: true))
        #expect(shown.err.contains("not a count of changes"), "\(shown)")
        let piped = await hivemind("secret", "ls", daemon: daemon)
        #expect(!piped.err.contains("not a count of changes"), "\(piped)")
    }

    @Test func `lists and details name versions and apps`() async {
        let daemon = FakeDaemon().on("GET /v1/secrets", .ok(Sample.list(Self.view(usedBy: ["web"]))))
            .on("GET /v1/secrets/db", .ok(Self.view(usedBy: ["web"]))).on("DELETE /v1/secrets/db", .empty)
        let list = await hivemind("secret", "ls", daemon: daemon)
        expectEqual(list.out, "NAME  VERSION  AGE  USED BY\ndb    7        5m   web\n", "\(list)")
        let info = await hivemind("secret", "info", "db", daemon: daemon)
        #expect(info.out.contains("5        5m") && info.out.contains("web"), "\(info)")
        await expectEqual(hivemind("secret", "rm", "db", "--yes", daemon: daemon).out, "secret `db` deleted\n")
    }

    @Test func `flags of a deploy say where it comes to`() throws {
        try expectEqual(FileParser.secret("db"), FileSpec(name: "db", target: "/run/secrets/db"))
        try expectEqual(FileParser.secret("db:pw"), FileSpec(name: "db", target: "/run/secrets/pw"))
        try expectEqual(FileParser.secret("db:/etc/pw"), FileSpec(name: "db", target: "/etc/pw"))
        try expectEqual(FileParser.secret("db:env:PW"), FileSpec(name: "db", variable: "PW"))
        try expectEqual(FileParser.config("a/b:/etc/b"), FileSpec(name: "a/b", target: "/etc/b"))
        for text in ["", "db:", ":x", "db:mode:PW", "a:env:b:c"] {
            #expect(throws: CLIError.self) { try FileParser.secret(text) }
        }
        for text in ["a", "a:b", ":/x", "a:/x:ro"] { #expect(throws: CLIError.self) { try FileParser.config(text) } }
    }

    @Test func `an update keeps versions but of what it names, and takes away by name, path or variable`() throws {
        var service = ServiceSpec(name: "web", image: "web:1")
        service.secrets = [
            FileSpec(name: "a", target: "/run/secrets/a", version: 1), FileSpec(name: "b", variable: "B", version: 2),
        ]
        service.configs = [FileSpec(name: "c", target: "/c", version: 3)]
        let options = ServiceFlags(
            options: try ServiceOptions.parse(["--secret", "a", "--secret", "d:env:D"]),
            docker: try DockerOptions.parse([]),
            health: try HealthOptions.parse([]), container: try ContainerFlags.parse([]))
        let terminal = FakeTerminal().terminal(FakeDaemon(), .init())
        let changed = try ServiceChange(options, command: [], terminal: terminal).applied(to: service)
        expectEqual(
            changed.secrets,
            [
                FileSpec(name: "a", target: "/run/secrets/a"), FileSpec(name: "b", variable: "B", version: 2),
                FileSpec(name: "d", variable: "D"),
            ])
        expectEqual(changed.configs, service.configs)
        let removals = try RemovalOptions.parse([
            "--secret-rm", "/run/secrets/a", "--secret-rm", "B", "--config-rm", "c",
        ])
        let left = try removals.applied(to: service)
        expectEqual(left.secrets, nil)
        expectEqual(left.configs, nil)
        let losses = DeployLoss.between([service], [left]).map(\.message)
        #expect(losses.contains("`web` loses the secret b in environment variable B"), "\(losses)")
    }
}
