// SPDX-License-Identifier: Apache-2.0
import Expectations
import Foundation
import Glibc
import Model
import Testing

@testable import DaemonSupport
@testable import HTTPAPI

@Suite struct APISocketTests {
    private func server(_ socket: String, _ directory: String, of node: SimulatedNode) throws -> APIServer {
        APIServer(
            socketPath: socket, dataDirectory: directory, routes: try node.routes(), node: node.backend,
            logger: SimulatedNode.quiet)
    }

    @Test func `only the owner and the group may open the socket and it is gone after the stop`() async throws {
        try await withSimulatedNode { node in
            let path = Noted("")
            try await node.withServer { server async throws in
                path.value = server.socket
                var status = stat()
                expectEqual(lstat(server.socket, &status), 0)
                expectEqual(status.st_mode & 0o777, 0o660)
                expectEqual(status.st_mode & S_IFMT, S_IFSOCK)
            }
            #expect(!FileManager.default.fileExists(atPath: path.value))
        }
    }

    @Test func `a second daemon does not take the socket of the first`() async throws {
        try await withServer { first async throws in
            let second = try server(first.socket, first.directory + "/other", of: first.node)
            let error = await #expect(throws: APIServerError.self) { try await second.run() }
            expectEqual(error?.code, .socketInUse)
            expectEqual(error?.message.contains(first.socket), true)
            expectEqual(error?.hint?.contains("--socket"), true)
            try await expectEqual(first.request("GET", "/health").status, 200)
        }
    }

    @Test func `a socket a crash left is replaced`() async throws {
        let directory = try temporaryDirectory()
        defer { try? FileManager.default.removeItem(atPath: directory) }
        let path = directory + "/api.sock"
        do {
            let stale = socket(AF_UNIX, Int32(SOCK_STREAM.rawValue), 0)
            defer { close(stale) }
            var address = sockaddr_un()
            address.sun_family = sa_family_t(AF_UNIX)
            withUnsafeMutableBytes(of: &address.sun_path) { $0.copyBytes(from: path.utf8) }
            let bound = withUnsafePointer(to: &address) {
                $0.withMemoryRebound(to: sockaddr.self, capacity: 1) {
                    bind(stale, $0, socklen_t(MemoryLayout<sockaddr_un>.size))
                }
            }
            try #require(bound == 0)
        }
        try await withSimulatedNode { node in
            let server = try server(path, directory + "/data", of: node)
            let run = Task { try await server.run() }
            let serves = await eventually {
                (try? await onThread { try RawConnection(path).request("GET", "/health").status }) == 200
            }
            #expect(serves)
            run.cancel()
            try await run.value
        }
    }

    @Test func `a file that is not a socket is never replaced`() async throws {
        let directory = try temporaryDirectory()
        defer { try? FileManager.default.removeItem(atPath: directory) }
        let path = directory + "/precious"
        try Data("data".utf8).write(to: URL(fileURLWithPath: path))
        try await withSimulatedNode { node in
            let error = await #expect(throws: APIServerError.self) { try await server(path, directory, of: node).run() }
            expectEqual(error?.code, .socketPath)
        }
        try expectEqual(Data(contentsOf: URL(fileURLWithPath: path)), Data("data".utf8))
    }

    @Test(arguments: ["relative.sock", "/tmp/" + String(repeating: "x", count: 110)])
    func `a path no socket can have is refused with the reason`(path: String) async throws {
        try await withSimulatedNode { node in
            let error = await #expect(throws: APIServerError.self) {
                try await server(path, node.directory.path, of: node).run()
            }
            expectEqual(error?.code, .socketPath)
            #expect(error?.hint != nil)
        }
    }

    @Test func `the lock is free again after its holder let go`() throws {
        let directory = try temporaryDirectory()
        defer { try? FileManager.default.removeItem(atPath: directory) }
        let first = try SocketLock(socketPath: directory + "/s")
        #expect(throws: APIServerError.self) { _ = try SocketLock(socketPath: directory + "/s") }
        first.release()
        let second = try SocketLock(socketPath: directory + "/s")
        second.release()
    }
}
