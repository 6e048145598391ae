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
        ("alert rule disable a b", "alert rule set a b --off", "\"enabled\":false"),
        ("alert rule enable a", "alert rule set a --on", "\"enabled\":true"),
        ("app promote web", "rollout promote web", "/v1/apps/web"),
        ("--namespace shop app abort web", "rollout abort web --namespace shop", "namespace=shop"),
        ("auth oidc rm -f", "auth oidc set --off --yes", "oidc"),
        ("cluster snapshot save", "cluster backup snapshot create", "POST /v1/snapshots"),
        ("cluster snapshot list -q", "cluster backup snapshot ls -q", "GET /v1/snapshots"),
        ("admin backup -", "cluster backup export -", "backup"),
        ("image logins", "registry ls", "GET /v1/registries"),
        ("image scans", "image scan ls", "GET /v1/image-scans"),
        ("image scanner delete -f", "image scanner set --off --yes", "DELETE "),
        ("model rm -f a", "model uninstall a --yes", "/v1/weights/a"),
        ("model delete a --yes", "model undeploy a --yes", "/v1/apps/a"),
        ("policy get a", "admission inspect a", "/a"),
        ("resources kinds", "resource kind ls", "GET "),
        ("route fronts --off", "route trusted-proxies --off", "/v1/"),
        ("secret unlink a b", "secret link a b --off", "DELETE /v1/secrets/b"),
        (
            "secret link a --url https://h --refresh=1h --store-ca ca.pem",
            "secret link a --url https://h --every 1h --ca-file ca.pem", "1h"
        ),
        ("security network-policy remove a --yes", "network policy rm a --yes", "/a"),
        ("volume backup a --schedule off", "volume backup a --off", "DELETE "),
        ("cluster backup --schedule off", "cluster backup --off", "GET "),
    ])
    func `an old spelling does the same as the new one`(old: String, new: String, request: String) async {
        let (before, after) = (await run(old), await run(new))
        #expect(before.requests == after.requests && before.requests.contains { $0.contains(request) }, "\(before)")
        expectEqual(before.result.status, after.result.status)
        expectEqual(before.result.out, after.result.out)
    }

    @Test func `only the verb's own flags are renamed`() {
        let words = ["--ca", "a", "--git-ca=b", "--", "--git-ca"]
        expectEqual(
            OldSpellings.renamingFlags(words, of: "app source set"), ["--ca", "a", "--ca-file=b", "--", "--git-ca"])
        expectEqual(LeadingOptions(["--ca-file", "a", "secret", "link"]).words, ["--ca", "a"])
    }

    @Test(arguments: [
        ("help policy get", "admission info"), ("secret unlink --help", "secret link"),
        ("image scans --help", "image scan ls"), ("cluster backup ls -h", "cluster backup ls"),
    ])
    func `help for an old name shows the new one`(line: String, verb: String) async {
        let result = await run(line).result
        #expect(result.status == 0 && result.out.contains("USAGE: hivemind \(verb) ["), "\(result)")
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
