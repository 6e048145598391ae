// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Testing

@testable import ContainerRuntime
@testable import HTTPClient

/// Requests to registries on behalf of a namespace.
@Suite struct TenantRegistryTests {
    private func fetch(_ client: RegistryClient, _ image: String) async throws {
        let reference = try ImageReference(image)
        _ = try await client.manifest(of: reference, key: reference.manifestKey, attempts: 1)
    }

    @Test func `a namespace reaches a registry on loopback only if the administrator has named it`() async throws {
        let registry = try RegistryMock(.open)
        defer { registry.stop() }
        let image = "team//\(registry.host)/team/app:1", client = RegistryClient(http: HTTPClient())
        let refusal = await #expect(throws: ImageError.self) { try await fetch(client, image) }
        expectEqual(refusal?.reason.hint?.contains("--insecure-registry \(registry.host)"), true)
        await #expect(throws: ImageError.self) {
            try await client.check(RegistryLogin(username: "a", secret: Secret("b")), for: "team//\(registry.host)")
        }
        #expect(registry.server.requests.isEmpty)
        try await fetch(
            RegistryClient(http: HTTPClient(), settings: RegistrySettings(insecure: [registry.host])), image)
    }

    @Test func `one namespace's login and tokens do not serve another`() async throws {
        let registry = try RegistryMock(.bearer)
        defer { registry.stop() }
        let host = registry.host
        let client = RegistryClient(http: HTTPClient(), settings: RegistrySettings(insecure: [host]))
        client.useLogins { name, _ in
            name == "a//\(host)" ? RegistryLogin(username: "ada", secret: Secret("open sesame")) : nil
        }
        try await fetch(client, "a//\(host)/team/app:1")
        for image in ["b//\(host)/team/app:1", "\(host)/team/app:1"] {
            let refusal = await #expect(throws: ImageError.self) { try await fetch(client, image) }
            expectEqual(refusal?.reason.code, .registryDenied)
        }
    }

    @Test func `the restricted client does not connect to loopback, however the address is written`() async throws {
        let registry = try RegistryMock(.open)
        defer { registry.stop() }
        let port = try #require(registry.host.split(separator: ":").last)
        let client = HTTPClient().avoidingLocalAddresses()
        for host in ["127.0.0.1", "localhost", "2130706433", "[::ffff:127.0.0.1]"] {
            let error = await #expect(throws: HTTPError.self) {
                _ = try await client.send(HTTPRequest(url: "http://\(host):\(port)/v2/"))
            }
            expectEqual(error?.message.contains("loopback or link-local"), true, "\(host)")
        }
        #expect(registry.server.requests.isEmpty)
    }

    @Test func `loopback, link-local and unspecified addresses are local, and others are not`() {
        func isLocal(_ address: [UInt8]) -> Bool? {
            let bytes: [UInt8] =
                address.count == 4
                ? [2, 0, 0, 80] + address + [UInt8](repeating: 0, count: 8)
                : [10, 0, 0, 80, 0, 0, 0, 0] + address + [0, 0, 0, 0]
            return SocketTarget(sockaddr: bytes)?.isLocal
        }
        let zeros = [UInt8](repeating: 0, count: 10)
        let local: [[UInt8]] = [
            [127, 9, 9, 9], [0, 0, 0, 0], [169, 254, 7, 7], zeros + [0, 0, 0, 0, 0, 1],
            zeros + [255, 255, 169, 254, 7, 7],
            [0xFE, 0x80, 0, 0, 0, 0] + zeros,
        ]
        let others: [[UInt8]] = [
            [10, 0, 0, 1], [169, 253, 0, 1], zeros + [255, 255, 10, 0, 0, 1], [0x20, 1, 0x0D, 0xB8, 0, 0] + zeros,
        ]
        for address in local { expectEqual(isLocal(address), true, "\(address)") }
        for address in others { expectEqual(isLocal(address), false, "\(address)") }
        #expect(
            ["localhost:5000", "a.localhost", "169.254.7.7:80", "0.0.0.0", "[fe80::1]"].allSatisfy(RegistryName.isLocal)
        )
        #expect(!["docker.io", "10.0.0.1:5000", "0.example"].contains(where: RegistryName.isLocal))
    }
}
