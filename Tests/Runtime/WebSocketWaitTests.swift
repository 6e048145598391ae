// SPDX-License-Identifier: Apache-2.0
import Expectations
import Glibc
import Model
import TestSupport
import Testing

@testable import ContainerRuntime

@Suite(.timeLimit(.minutes(2)))
struct WebSocketWaitTests {
    private static let client = WebSocketFrames.Client(address: 1, port: 40_000, serverPort: 80)

    private static func waited(
        _ conversations: inout Conversations, at milliseconds: Int, received: UInt64, silent: UInt32?,
        isFramed: Bool = false
    ) -> Int {
        let connection = OpenRequests.Connection(
            id: 7, client: client, received: received, answered: 9, isOpen: false, silentMilliseconds: silent)
        return conversations.look(at: [connection], framed: isFramed ? [client] : [], age: .milliseconds(milliseconds))
    }

    @Test func `a WebSocket is waited for until it pauses or closes`() {
        var seen = Conversations()
        expectEqual(Self.waited(&seen, at: 0, received: 100, silent: 150), 1)
        expectEqual(Self.waited(&seen, at: 100, received: 108, silent: 50, isFramed: true), 1)
        expectEqual(Self.waited(&seen, at: 5000, received: 300, silent: 1900), 1)
        expectEqual(Self.waited(&seen, at: 5100, received: 300, silent: 2000), 0)
        expectEqual(Self.waited(&seen, at: 5200, received: 308, silent: nil), 0)
    }

    @Test func `other connections are listened to for a second at most`() {
        var (busy, calm, idle) = (Conversations(), Conversations(), Conversations())
        expectEqual(Self.waited(&busy, at: 0, received: 100, silent: 0), 1)
        expectEqual(Self.waited(&busy, at: 5, received: 200, silent: 0), 1, "that may have been the upgrade")
        expectEqual(Self.waited(&busy, at: 12, received: 300, silent: 0), 0)
        expectEqual(Self.waited(&calm, at: 900, received: 100, silent: 0), 1)
        expectEqual(Self.waited(&calm, at: 1000, received: 100, silent: 100), 0)
        expectEqual(Self.waited(&idle, at: 0, received: 100, silent: 1000), 0)
    }

    @Test(.enabled(if: getuid() == 0, "needs root to enter a network namespace"), arguments: [AF_INET, AF_INET6])
    func `frames are heard, and found among the kernel's connections; other bytes are not`(family: Int32) async throws {
        var address = [UInt8](repeating: 0, count: family == AF_INET ? 16 : 28)
        address[0] = UInt8(family)
        if family == AF_INET { (address[4], address[7]) = (127, 1) } else { address[23] = 1 }
        var length = socklen_t(address.count)
        let files: [Int32] = (0..<4).map { _ in socket(family, Int32(SOCK_STREAM.rawValue) | O_CLOEXEC, 0) }
        defer { for file in files { close(file) } }
        let status: Int32 = address.withUnsafeMutableBytes { (bytes: UnsafeMutableRawBufferPointer) -> Int32 in
            guard let name = bytes.baseAddress?.assumingMemoryBound(to: sockaddr.self) else { return -1 }
            var status: Int32 = bind(files[0], name, length) | listen(files[0], 8)
            status |= getsockname(files[0], name, &length)
            for file in files[1...] { status |= connect(file, name, length) }
            return status
        }
        try #require(status == 0)
        let port = UInt16(address[2]) << 8 | UInt16(address[3])
        let frames = try await WebSocketFrames(pid: getpid())
        let requests = OpenRequests(try await SocketList(pid: getpid()), ports: [port])

        let almost: [UInt8] = [0x82, 0x85, 1, 2, 3, 4, 5]
        let short: [UInt8] = [0x81, 0x82, 1, 2, 3, 4, 5, 6]
        let long: [UInt8] = [0x82, 0xfe, 1, 0] + [UInt8](repeating: 7, count: 260)
        for (file, bytes) in zip(files[1...], [almost, short, long]) {
            expectEqual(send(file, bytes, bytes.count, 0), bytes.count)
        }
        var heard: Set<WebSocketFrames.Client> = []
        try await eventually("both frames are heard") {
            heard.formUnion(frames.heard())
            let sizes: [UInt64] = requests.connections().filter { heard.contains($0.client) }.map(\.received)
            return sizes.sorted() == [8, 264]
        }
    }
}
