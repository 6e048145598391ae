// SPDX-License-Identifier: Apache-2.0
import Expectations
import NIOCore
import TestSupport
import Testing

@testable import Discovery

@Suite struct ResolverConfigurationTests {
    @Test func `nameservers are read as the C library reads them, ourselves left out`() {
        let text = """
            # comment
            nameserver 169.254.20.10
            nameserver nonsense
            options ndots:1
            nameserver\t10.0.0.1
            nameserver 10.0.0.1
            nameserver ::1
            nameserver 10.0.0.2
            nameserver 10.0.0.3
            """
        let servers = ResolverConfiguration.servers(text, port: 53, skipping: ["169.254.20.10"])
        expectEqual(servers.map(\.ipAddress), ["10.0.0.1", "::1", "10.0.0.2", "10.0.0.3"])
    }

    @Test func `the last line with search domains counts`() {
        expectEqual(
            ResolverConfiguration.searchDomains("domain a.lan\nsearch Corp.example. lan . b..c # x\n"),
            ["corp.example", "lan"])
        expectEqual(ResolverConfiguration.searchDomains("search corp\ndomain a.lan b.lan\n"), ["a.lan"])
        #expect(ResolverConfiguration.searchDomains("nameserver 10.0.0.1\nsearch\n").isEmpty)
    }

    @Test func `the servers behind systemd-resolved step in for it`() async throws {
        try await withTemporaryDirectory("dns") { directory in
            let stub = try directory.write("nameserver 127.0.0.53\noptions edns0 trust-ad\nsearch lan\n", to: "stub")
            let real = try directory.write("nameserver 10.0.0.1\nnameserver 10.0.0.2\nsearch lan\n", to: "real")
            func read() -> ResolverConfiguration {
                ResolverConfiguration.read(stub, port: 53, skipping: [], behindStub: real)
            }
            let found = read()
            expectEqual(found.servers.map(\.ipAddress), ["127.0.0.53", "10.0.0.1", "10.0.0.2"])
            expectEqual(found.searchDomains, ["lan"])
            #expect(found.isCurrent(stub))
            // The file of the stub itself never changes.
            _ = try directory.write("nameserver 10.0.0.3\n", to: "real")
            #expect(!found.isCurrent(stub))
            expectEqual(read().servers.map(\.ipAddress), ["127.0.0.53", "10.0.0.3"])
        }
    }
}
