// SPDX-License-Identifier: Apache-2.0
import APIModel
import Expectations
import Foundation
import Model
import Testing

extension RawConnection {
    /// The handshake of RFC 6455, 1.3.
    func openWebSocket(_ path: String, _ headers: String = "") throws -> Answer {
        try send(
            """
            GET \(path) HTTP/1.1\r\nHost: node:4483\r\nUpgrade: websocket\r\nConnection: Upgrade\r
            Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\nSec-WebSocket-Version: 13\r\n\(headers)\r\n
            """)
        return try head()
    }

    func message() throws -> (opcode: UInt8, payload: [UInt8]) {
        let head = try take(2)
        var length = Int(head[1])
        if length == 126 { length = try take(2).reduce(0) { $0 << 8 | Int($1) } }
        return (head[0] & 15, try take(length))
    }

    /// Messages of text until one has data.
    fileprivate func event() throws -> String {
        while true {
            let message = try message()
            try #require(message.opcode == 1)
            let text = String(decoding: message.payload, as: UTF8.self)
            if text.contains("\"data\":") { return text }
        }
    }

    /// As clients send it, under a mask.
    func say(_ opcode: UInt8, _ payload: String) throws {
        let mask: [UInt8] = [1, 2, 3, 4]
        try send(
            [0x80 | opcode, 0x80 | UInt8(payload.utf8.count)] + mask
                + payload.utf8.enumerated().map { $1 ^ mask[$0 % 4] })
    }
}

/// What is live, for clients that speak WebSocket.
@Suite struct APIWebSocketTests {
    @Test(arguments: ["/ws", "/v1/events?kind=config"])
    func `changes come as messages, and the client can ping and end it`(path: String) async throws {
        try await withServer { server async throws in
            let socket = server.socket
            let connection = try await onThread { try RawConnection(socket) }
            let head = try await onThread { try connection.openWebSocket(path) }
            expectEqual(head.status, 101)
            expectEqual(head.headers["upgrade"], "websocket")
            expectEqual(head.headers["sec-websocket-accept"], "s3pPLMBiTxaQ9kYGzzhZRbK+xOo=")
            expectEqual(head.headers["transfer-encoding"], nil)
            expectEqual(head.headers["content-length"], nil)
            try await server.node.putConfig("a")
            try await server.node.putConfig("b")
            struct Message: Decodable {
                var event: String
                var id: String
                var data: EventView
            }
            for name in ["a", "b"] {
                let text = try await onThread { try connection.event() }
                let message = try JSON.decode(Message.self, from: Data(text.utf8))
                expectEqual(message.event, "config")
                expectEqual(message.data.name, name)
                expectEqual(message.id, "\(message.data.index)")
            }
            // Invalid text does not end the connection. A ping is answered, and so is the end.
            try connection.say(1, "hello")
            try connection.say(9, "there?")
            try await expectEqual(onThread { try Self.next(10, connection) }, Array("there?".utf8))
            try connection.say(8, "\u{3}X")
            try await expectEqual(onThread { try Self.next(8, connection) }, [3, 0x58])
        }
    }

    @Test(
        arguments: [
            // A text frame that announces 1 MiB, and a ping that is not final.
            ([0x81, 0xff, 0, 0, 0, 0, 0, 0x10, 0, 0], 1009), ([0x09, 0x80, 1, 2, 3, 4], 1002),
        ] as [([UInt8], Int)])
    func `an oversized or invalid frame closes the socket with its status`(frame: [UInt8], status: Int) async throws {
        try await withServer { server async throws in
            let socket = server.socket
            let payload = try await onThread {
                let connection = try RawConnection(socket)
                try expectEqual(connection.openWebSocket("/ws").status, 101)
                try connection.send(frame)
                return try Self.next(8, connection)
            }
            expectEqual(payload.reduce(0) { $0 << 8 | Int($1) }, status)
            try await expectEqual(server.request("GET", "/health").status, 200)
        }
    }

    /// The next frame of this kind, whatever bookmarks come before.
    private static func next(_ opcode: UInt8, _ connection: RawConnection) throws -> [UInt8] {
        while true {
            let message = try connection.message()
            if message.opcode == opcode { return message.payload }
        }
    }

    @Test func `lines of logs end with the end of the socket`() async throws {
        try await withServer { server async throws in
            try await server.node.deployWebWithLines()
            let socket = server.socket
            let frames = try await onThread {
                let connection = try RawConnection(socket)
                try expectEqual(
                    connection.openWebSocket("/api/realtime/logs?follow=false&target=web&tail=3").status, 101)
                return try (0..<4).map { _ in try connection.message() }
            }
            expectEqual(frames.map(\.opcode), [1, 1, 1, 8])
            expectEqual(frames.last?.payload, [3, 0xe8])
        }
    }

    @Test func `what is no WebSocket is told so, and what is no stream is answered as ever`() async throws {
        try await withServer { server async throws in
            try await expectEqual(server.request("GET", "/ws").problem?.code, .badRequest)
            let socket = server.socket
            let answer = try await onThread {
                try RawConnection(socket).request(
                    "GET", "/v1/apps", headers: ["Upgrade": "h2c", "Connection": "Upgrade"])
            }
            expectEqual(answer.status, 200)
            expectEqual(answer.headers["connection"], "close")
        }
    }
}
