// SPDX-License-Identifier: Apache-2.0
import APIClient
import APIModel
import Expectations
import FoundationEssentials
import Model
import Testing

struct RouteAuthorityTests {
    private let path = "/v1/certificate-authority"

    private func named(_ words: String, over current: ACMESettings?) async throws -> ACMESettings? {
        let view = APIReply.ok(WebAuthorityView(acme: current, localAuthority: nil))
        let daemon = FakeDaemon().on("GET \(path)", view).on("PUT \(path)", view)
        let result = await hivemind(
            ["route", "acme"] + words.split(separator: " ").map(String.init), daemon: daemon)
        guard let request = daemon.requests.first(where: { $0.method == "PUT" }) else {
            expectEqual(result.status, 2, "\(words): \(result)")
            return nil
        }
        guard case .bytes(let bytes) = request.body else { throw CLIError(.general, "no body was sent") }
        return try JSON.decode(ACMESettings.self, from: Data(bytes))
    }

    @Test func `who is asked for certificates changes by what is named, and the rest stays`() async throws {
        var current = ACMESettings(email: "a@example.com", directory: "https://ca.example/dir", authority: "PEM")
        (current.dnsHook, current.dnsSecret) = ("https://dns.example.com", "login")
        current.dnsWaitMilliseconds = 3_000
        var wanted = current
        wanted.email = "b@example.com"
        try await expectEqual(named("--email b@example.com", over: current), wanted)
        wanted = current
        wanted.dnsWaitMilliseconds = 60_000
        try await expectEqual(named("--dns-wait 1m", over: current), wanted)
        wanted = current
        (wanted.dnsHook, wanted.dnsSecret) = ("https://other.example.com", nil)
        try await expectEqual(
            named("--dns-hook https://other.example.com", over: current), wanted,
            "a password is for one hook alone")
        wanted = ACMESettings(email: "a@example.com", directory: "https://ca.example/dir", authority: "PEM")
        try await expectEqual(named("--no-dns-hook", over: current), wanted)
        (wanted.directory, wanted.authority) = (ACMESettings.letsEncrypt, nil)
        try await expectEqual(named("--no-dns-hook --directory \(ACMESettings.letsEncrypt)", over: current), wanted)
    }

    @Test(arguments: ["--dns-hook https://dns.example.com", "--email a@example.com --dns-wait 1s", "--no-dns-hook"])
    func `options for what is not there are refused`(words: String) async throws {
        try await expectEqual(named(words, over: nil), nil)
    }

    @Test func `external account binding needs both options, and belongs to one authority`() async throws {
        let plain = ACMESettings(email: "a@example.com", directory: "https://ca.example/dir")
        var bound = plain
        (bound.eabKeyId, bound.eabSecret) = ("team", "eab")
        try await expectEqual(named("--eab-kid team --eab-secret eab", over: plain), bound)
        try await expectEqual(named("--eab-kid team", over: plain), nil)
        try await expectEqual(named("--no-eab --eab-kid other", over: bound), nil)
        try await expectEqual(named("--email a@example.com", over: bound), bound)
        try await expectEqual(named("--no-eab", over: bound), plain)
        try await expectEqual(named("--directory https://other.example/dir", over: bound)?.eabKeyId, nil)
    }
}
