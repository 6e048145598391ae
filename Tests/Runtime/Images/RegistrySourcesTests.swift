// SPDX-License-Identifier: Apache-2.0
import Expectations
import HTTPClient
import Model
import TestSupport
import Testing

@testable import ContainerRuntime

/// How a registry is reached, and who is believed to be it.
@Suite struct RegistrySourcesTests {
    private func sources(_ settings: RegistrySettings = RegistrySettings(), _ certificates: String = "/nowhere")
        -> RegistrySources
    {
        RegistrySources(http: HTTPClient(), settings: settings, certificates: certificates)
    }

    @Test func `others than loopback are reached by TLS alone, and nobody is asked which it is`() async throws {
        let sources = sources()
        let hub = try await sources.way(to: sources.settings.source(of: "docker.io"))
        expectEqual(hub.base, "https://registry-1.docker.io")
        expectEqual(hub.trust, .system)
        expectEqual(hub.connect, .seconds(30))
        let other = try await sources.way(to: sources.settings.source(of: "reg.example:5000"))
        expectEqual(other.base, "https://reg.example:5000")
        expectEqual(other.trust, .system)
    }

    @Test func `plain http on loopback is found out once`() async throws {
        let server = try HTTPTestServer { _, connection in connection.answer(200) }
        defer { server.stop() }
        let sources = sources()
        let source = sources.settings.source(of: server.host)
        for _ in 0..<2 { try await expectEqual(sources.way(to: source).base, server.url) }
        #expect(server.requests.isEmpty, "a greeting in TLS was no request to it")
    }

    @Test func `authorities are those that were named, those Docker was given, and the system's`() async throws {
        try await withTemporaryDirectory("certs") { directory in
            let named = try directory.write("-- named --", to: "ca.pem")
            let folder = try directory.subdirectory("certs.d/reg.example:5000")
            try folder.write("-- docker's --", to: "ca.crt")
            try folder.write("-- no authority --", to: "client.cert")
            let sources = sources(
                RegistrySettings(authorities: ["reg.example:5000": named]), directory.file("certs.d"))
            guard case .authorities(let text) = try sources.trust(in: "REG.example:5000") else {
                Issue.record("only the system's are believed")
                return
            }
            #expect(text.hasPrefix("-- named --\n-- docker's --\n") && !text.contains("no authority"))
            try expectEqual(sources.trust(in: "other.example"), .system)
            let lost = self.sources(RegistrySettings(authorities: ["a": directory.file("absent.pem")]))
            let error = #expect(throws: ImageError.self) { try lost.trust(in: "a") }
            expectEqual(error?.reason.message.contains("absent.pem"), true)
        }
    }

    @Test(.enabled(if: TestAuthority.isAvailable, "needs openssl"))
    func `TLS on loopback is found out, and an authority that is named counts with the name`() async throws {
        try await withTemporaryDirectory("tls") { directory in
            let authority = try await TestAuthority(in: directory.path)
            let issued = try await authority.issue("registry", dnsNames: ["localhost"])
            let server = try ChildProcess(
                [
                    "openssl", "s_server", "-accept", "127.0.0.1:0", "-www", "-cert", issued.certificate, "-key",
                    issued.key,
                ], log: directory.file("server.log"))
            do {
                let port = try await eventually("the server listens") {
                    try directory.read("server.log").split(whereSeparator: \.isNewline)
                        .first { $0.hasPrefix("ACCEPT 127.0.0.1:") }.flatMap { Int($0.drop { $0 != ":" }.dropFirst()) }
                }
                let open = sources()
                let way = try await open.way(to: open.settings.source(of: "127.0.0.1:\(port)"))
                expectEqual(way.base, "https://127.0.0.1:\(port)")
                expectEqual(way.trust, .unverified)
                let strict = sources(
                    RegistrySettings(
                        authorities: [
                            "localhost:\(port)": authority.certificate, "127.0.0.1:\(port)": authority.certificate,
                        ]))
                func ask(_ host: String) async throws -> Int {
                    let way = try await strict.way(to: strict.settings.source(of: host))
                    return try await HTTPClient().send(HTTPRequest(url: way.base + "/", trust: way.trust)).status
                }
                try await expectEqual(ask("localhost:\(port)"), 200)
                let error = await #expect(throws: HTTPError.self) { try await ask("127.0.0.1:\(port)") }
                expectEqual(error?.code, .tls, "it has another name")
            } catch {
                try await server.kill9()
                throw error
            }
            try await server.kill9()
        }
    }
}
