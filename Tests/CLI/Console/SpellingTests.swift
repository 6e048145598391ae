// SPDX-License-Identifier: Apache-2.0
import APIClient
import APIModel
import ArgumentParser
import CommandSupport
import DaemonVerbs
import Expectations
import Model
import Parse
import Testing

@testable import RootCommand

struct SpellingTests {
    private static let files = ["ca.pem": "PEM", "cluster.pem": "PEM", "secret": "sesame\n"]

    /// Runs a command line against a daemon that has nothing. Returns the requests with their bodies.
    private func run(_ line: String, input: String = "") async -> (result: RunResult, requests: [String]) {
        let daemon = FakeDaemon()
        let result = await hivemind(
            line.split(separator: " ").map(String.init), daemon: daemon, options: .init(files: Self.files, input: input)
        )
        let requests = daemon.requests.map { (request: APIRequest) -> String in
            guard case .bytes(let bytes) = request.body else { return "\(request.method) \(request.path)" }
            return "\(request.method) \(request.path) \(String(decoding: bytes, as: UTF8.self))"
        }
        return (result, requests)
    }

    @Test(arguments: [
        ("admin backup -", "cluster backup export -", "backup"),
        ("volume backup a --schedule off", "volume backup a --off", "DELETE "),
        ("cluster backup --schedule off", "cluster backup --off", "GET "),
    ])
    func `a second spelling does the same as the first`(old: String, new: String, request: String) async {
        let (before, after) = (await run(old), await run(new))
        #expect(before.requests == after.requests && before.requests.contains { $0.contains(request) }, "\(before)")
        expectEqual(before.result.status, after.result.status)
        expectEqual(before.result.out, after.result.out)
    }

    @Test(arguments: [
        "registry login reg.example -u a --password", "secret link a --url https://h --credentials",
        "auth oidc set --issuer https://h --client-id a --client-secret", "fleet connect https://h --name a --token",
        "notify create mail a --to a@b.c --from a@b.c --smtp h --user a --password",
    ])
    func `a secret is the same from a file and from standard input`(line: String) async {
        let (file, input) = (await run("\(line)-file secret"), await run("\(line)-stdin", input: "sesame\n"))
        #expect(file.requests == input.requests && file.requests.contains { $0.contains("sesame") }, "\(file)")
        let both = await run("\(line)-file secret --\(line.split(separator: " --").last ?? "")-stdin")
        #expect(
            both.result.status == 2 && both.result.err.contains("cannot use both") && both.requests.isEmpty, "\(both)")
    }

    @Test(arguments: [
        "secret link a --off --every 1h", "secret link a b --url https://h", "image scanner set --off --yes --every 1h",
        "auth oidc set --off --issuer https://h", "auth oidc set --client-id a", "cluster backup --off --every 1h",
        "cluster backup --every 5h", "cluster backup ls --test", "cluster discovery set --off --mdns",
    ])
    func `contradictory flags change nothing`(line: String) async {
        let done = await run(line)
        #expect(done.result.status == 2 && done.requests.isEmpty, "\(done)")
    }

    @Test(
        arguments: [
            ("15m", "*/15 * * * *"), ("6h", "0 */6 * * *"), ("24h", "0 0 * * *"), ("7d", "0 0 * * 0"), ("90m", nil),
            ("30s", nil),
        ] as [(String, String?)])
    func `a period becomes a schedule if one can express it`(every: String, schedule: String?) {
        expectEqual((try? BackupPeriod.parse(["--every", every]).expression()), schedule)
    }
}
