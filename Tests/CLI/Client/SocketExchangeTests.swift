// SPDX-License-Identifier: Apache-2.0
import Expectations
import Glibc
import TestSupport
import Testing

@testable import APIClient

struct SocketExchangeTests {
    private static let chunked =
        "HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\nX-A: b: c\r\n\r\n"
        + "4;note\r\none\n\r\nB\r\n\r\ntwo\nthree\r\n0\r\nTrailer: x\r\n\r\n"

    private func decode(_ text: some Collection<UInt8>, size: Int = 1 << 20, method: String = "GET") throws -> APIReply
    {
        var (decoder, body, rest) = (ResponseDecoder(method: method), [UInt8](), Array(text)[...])
        while !rest.isEmpty {
            try decoder.feed(rest.prefix(size), body: &body)
            rest = rest.dropFirst(size)
        }
        try decoder.finish()
        return APIReply(status: decoder.head.status, headers: decoder.head.headers, body: body)
    }

    /// A socket that accepts connections into its backlog and never answers.
    private func withSilentServer(_ body: (SocketTransport) async throws -> Void) async throws {
        try await withTemporaryDirectory("socket") { directory in
            let listener = UnixServer.bindOnly(directory.file("s"), keepsOpen: true)
            defer { close(listener) }
            try #require(listen(listener, 8) == 0)
            try await body(SocketTransport(socket: directory.file("s")))
        }
    }

    @Test(arguments: [1, 2, 3, 7, 1_000])
    func `a chunked response is decoded from pieces of any size`(size: Int) throws {
        let reply = try decode(Self.chunked.utf8, size: size)
        expectEqual(reply.status, 200)
        expectEqual(reply.headers["x-a"], "b: c")
        expectEqual(reply.body, Array("one\n\r\ntwo\nthree".utf8))
    }

    @Test func `a response that is cut off anywhere is rejected`() {
        for text in [Self.chunked, "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nab"] {
            for length in 0..<text.utf8.count {
                #expect(throws: ResponseDecoder.Malformed.self) { try decode(text.utf8.prefix(length)) }
            }
        }
    }

    @Test(arguments: [
        "SSH-2.0\r\n\r\n", "HTTP/1.1 200 OK\r\nContent-Length: -1\r\n\r\n", "HTTP/1.1 200 OK\r\nno colon\r\n\r\n",
        "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\nffffffffffffffffff\r\n",
        "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n1\r\nab\r\n0\r\n\r\n",
    ])
    func `a malformed response is rejected`(text: String) {
        #expect(throws: ResponseDecoder.Malformed.self) { try decode(text.utf8) }
    }

    @Test func `the status and the method decide whether a body follows`() throws {
        #expect(try decode("HTTP/1.1 204 No Content\r\n\r\nx".utf8).body.isEmpty)
        #expect(try decode("HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\n".utf8, method: "HEAD").body.isEmpty)
        try expectEqual(decode("HTTP/1.1 200 OK\r\n\r\nx".utf8).body, Array("x".utf8))
    }

    @Test func `lines cross chunks and may be empty or unterminated`() async throws {
        try await withTemporaryDirectory("socket") { directory in
            let server = try UnixServer(path: directory.file("s"), answer: Self.chunked)
            var lines: [String] = []
            for try await line in SocketTransport(socket: server.path).lines(APIRequest(method: "GET", path: "/")) {
                lines.append(String(decoding: line, as: UTF8.self))
            }
            expectEqual(lines, ["one", "", "two", "three"])
            #expect(server.finish().contains("\r\nUser-Agent: hivemind/"))
        }
    }

    @Test func `a broken connection is reported as a lost answer`() async throws {
        try await withTemporaryDirectory("socket") { directory in
            let server = try UnixServer(path: directory.file("s"), answer: String(Self.chunked.dropLast(9)))
            let error = await #expect(throws: CLIError.self) {
                try await SocketTransport(socket: server.path).send(APIRequest(method: "POST", path: "/"))
            }
            expectEqual(error?.exit, .connection)
            expectEqual(error?.isAnswerLost, true)
            _ = server.finish()
        }
    }

    @Test func `the total timeout and the silence timeout also apply while sending`() async throws {
        try await withSilentServer { transport in
            for body in [APIRequest.Body.none, .bytes([UInt8](repeating: 0, count: 8 << 20))] {
                for request in [
                    APIRequest(method: "PUT", path: "/", body: body, timeout: .milliseconds(50)),
                    APIRequest(method: "PUT", path: "/", body: body, timeout: nil, silence: .milliseconds(50)),
                ] {
                    let error = await #expect(throws: CLIError.self) { try await transport.send(request) }
                    expectEqual(error?.exit, .timeout)
                    expectEqual(error?.isAnswerLost, true)
                }
            }
        }
    }

    @Test func `cancelling ends a request that has no timeout`() async throws {
        try await withTemporaryDirectory("socket") { directory in
            let path = directory.file("s")
            let listener = UnixServer.bindOnly(path, keepsOpen: true)
            defer { close(listener) }
            try #require(listen(listener, 8) == 0)
            let task = Task {
                try await SocketTransport(socket: path).send(APIRequest(method: "GET", path: "/", timeout: nil))
            }
            defer { task.cancel() }
            var entry = pollfd(fd: listener, events: Int16(POLLIN), revents: 0)
            for _ in 0..<60_000 where poll(&entry, 1, 0) == 0 { try await Task.sleep(for: .milliseconds(5)) }
            task.cancel()
            await #expect(throws: CancellationError.self) { try await task.value }
        }
    }

    @Test func `control characters cannot add headers to a request`() async throws {
        try await withSilentServer { transport in
            for request in [
                APIRequest(method: "GET", path: "/ HTTP/1.1\r\nA: b"),
                APIRequest(method: "GET", path: "/", headers: ["A": "b\r\nC: d"]),
            ] {
                let error = await #expect(throws: CLIError.self) { try await transport.send(request) }
                expectEqual(error?.exit, .general)
            }
        }
    }
}
