// SPDX-License-Identifier: Apache-2.0
import Expectations
import Glibc
import Model
import Testing

@testable import ContainerRuntime

@Suite struct PortCheckTests {
    @Test func `checks that hang hold no thread, and end when they are cancelled`() async throws {
        let listener = socket(AF_INET, Int32(SOCK_STREAM.rawValue) | O_CLOEXEC, 0)
        defer { close(listener) }
        let loopback = try #require(IPv4Address("127.0.0.1"))
        var address = sockaddr_in(), size = socklen_t(MemoryLayout<sockaddr_in>.size)
        (address.sin_family, address.sin_addr.s_addr) = (sa_family_t(AF_INET), loopback.value.bigEndian)
        let status = withUnsafeMutablePointer(to: &address) {
            $0.withMemoryRebound(to: sockaddr.self, capacity: 1) {
                bind(listener, $0, size) | listen(listener, 0) | getsockname(listener, $0, &size)
            }
        }
        try #require(status == 0)
        let check: @Sendable (Int64) async -> ProbeResult = { [port = address.sin_port.bigEndian] in
            await PortCheck.connect(to: loopback, port: port, timeoutMilliseconds: $0)
        }
        // The first connection fills the backlog.
        await expectEqual(check(60_000), ProbeResult(.passed))
        await withTaskGroup(of: ProbeResult.self) { group in
            for _ in 0..<100 { group.addTask { await check(3_600_000) } }
            let timedOut = await check(20)
            #expect("\(timedOut)".contains("timed out"))
            group.cancelAll()
            for await result in group { expectEqual(result, timedOut) }
        }
    }
}
