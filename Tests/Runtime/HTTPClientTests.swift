// SPDX-License-Identifier: Apache-2.0
import Expectations
import Glibc
import Synchronization
import Testing

@testable import HTTPClient

struct HTTPClientTests {
    let client = HTTPClient()

    @Test
    func `a response has status, headers without case, and body`() async throws {
        let server = try HTTPTestServer { request, connection in
            connection.answer(
                404, ["X-Thing": "one", "Content-Type": "text/plain"], Array("gone \(request.path)".utf8))
        }
        defer { server.stop() }
        let response = try await client.send(HTTPRequest(url: server.url + "/a?b=c", headers: ["X-Own": "yes"]))
        expectEqual(response.status, 404)
        expectEqual(response.headers["x-thing"], "one")
        expectEqual(String(decoding: response.body, as: UTF8.self), "gone /a?b=c")
        expectEqual(server.requests.first?.headers["x-own"], "yes")
        #expect(!response.isSuccess)
    }

    @Test(arguments: ["PUT", "POST", "PATCH", "DELETE"])
    func `a body is sent with its method and length`(method: String) async throws {
        let server = try HTTPTestServer { _, connection in connection.answer(201) }
        defer { server.stop() }
        _ = try await client.send(HTTPRequest(method: method, url: server.url, body: .bytes(Array("hello".utf8))))
        let request = try #require(server.requests.first)
        expectEqual(request.method, method)
        expectEqual(request.body, Array("hello".utf8))
        expectEqual(request.headers["expect"], nil)
    }

    @Test
    func `a body survives a redirect, and is dropped while the response continues`() async throws {
        let isDone = Mutex(false)
        let server = try HTTPTestServer { request, connection in
            guard request.path == "/end" else { return connection.answer(307, ["Location": "/end"]) }
            connection.send("HTTP/1.1 200 OK\r\nConnection: close\r\n\r\n")
            while !isDone.withLock({ $0 }) { usleep(10_000) }
            connection.send("rest")
        }
        defer { server.stop() }
        defer { isDone.withLock { $0 = true } }
        func begin(_ bytes: [UInt8]) async throws -> HTTPStream {
            try await client.stream(HTTPRequest(method: "POST", url: server.url, body: .bytes(bytes)))
        }
        var bytes = [UInt8](repeating: 7, count: 1 << 20)
        let stream = try await begin(bytes)
        try await stream.waitUntilSent()
        expectEqual(server.requests.map(\.body.count), [1 << 20, 1 << 20])
        // An array moves on a write only if its storage has another owner.
        let before = bytes.withUnsafeBytes { Int(bitPattern: $0.baseAddress) }
        let after = bytes.withUnsafeMutableBytes { Int(bitPattern: $0.baseAddress) }
        expectEqual(before, after)
        isDone.withLock { $0 = true }
        try await expectEqual(stream.body.collect(bytesMax: 100), Array("rest".utf8))
    }

    @Test
    func `a body that is not fully sent is kept`() {
        let source = UploadSource(bytes: [1, 2, 3])
        var buffer: [UInt8] = [0, 0]
        let first = buffer.withUnsafeMutableBytes { source.read(into: $0) }
        expectEqual(first, 2)
        #expect(!source.dropIfRead())
        let second = buffer.withUnsafeMutableBytes { source.read(into: $0) }
        #expect(second == 1 && buffer[0] == 3)
        #expect(source.dropIfRead() && !source.seek(to: 0))
    }

    @Test
    func `a file is uploaded through a unix socket`() async throws {
        let directory = try OwnedDirectory()
        let bytes = (0..<3_000_000).map { UInt8(truncatingIfNeeded: $0 &* 31) }
        let file = try directory.write("body", bytes)
        let server = try HTTPTestServer(unixSocket: directory.path + "/s") { _, connection in connection.answer(204) }
        defer { server.stop() }
        let request = HTTPRequest(
            method: "POST", url: "http://hivemind/v1/x", body: .file(path: file), unixSocket: directory.path + "/s")
        try await expectEqual(client.send(request).status, 204)
        expectEqual(server.requests.first?.body, bytes)
        expectEqual(server.requests.first?.path, "/v1/x")
    }

    @Test
    func `what comes out of a pipe is uploaded as it comes`() async throws {
        let directory = try OwnedDirectory()
        let bytes = (0..<1_000_000).map { UInt8(truncatingIfNeeded: $0 &* 31) }
        let (file, pipe) = (try directory.write("body", bytes), directory.path + "/pipe")
        try #require(mkfifo(pipe, 0o600) == 0)
        let writer = try OwnedProcess("/bin/sh", ["-c", "cat \(file) > \(pipe)"])
        let server = try HTTPTestServer { _, connection in connection.answer(204) }
        defer { server.stop() }
        try await expectEqual(
            client.send(HTTPRequest(method: "POST", url: server.url, body: .file(path: pipe))).status, 204)
        expectEqual(writer.wait(), 0)
        expectEqual(server.requests.first?.body, bytes)
    }

    @Test
    func `authorization follows a redirect on the same host only`() async throws {
        let other = try HTTPTestServer { _, connection in connection.answer(200, [:], Array("other".utf8)) }
        defer { other.stop() }
        let target = other.url.replacing("127.0.0.1", with: "localhost")
        let server = try HTTPTestServer { request, connection in
            switch request.path {
            case "/same": connection.answer(302, ["Location": "/end"])
            case "/away": connection.answer(307, ["Location": target + "/end"], Array("ignored".utf8))
            default: connection.answer(200, [:], Array("own".utf8))
            }
        }
        defer { server.stop() }
        let same = try await client.send(HTTPRequest(url: server.url + "/same", headers: ["Authorization": "Bearer t"]))
        expectEqual(same.body, Array("own".utf8))
        expectEqual(same.url, server.url + "/end")
        expectEqual(server.requests.last?.headers["authorization"], "Bearer t")
        let away = try await client.send(HTTPRequest(url: server.url + "/away", headers: ["Authorization": "Bearer t"]))
        expectEqual(away.body, Array("other".utf8))
        expectEqual(other.requests.first.map { $0.headers["authorization"] == nil }, true)
    }

    @Test
    func `lines arrive before the response ends and a cancelled reader lets the connection go`() async throws {
        let closed = Mutex(false)
        let server = try HTTPTestServer { _, connection in
            connection.send("HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n5\r\na\nb\r\n\r\n2\r\nc\n\r\n")
            closed.withLock { $0 = connection.waitForClose() }
        }
        defer { server.stop() }
        let client = client
        let url = server.url
        let seen = Mutex<[String]>([])
        let reader = Task {
            for try await line in client.lines(HTTPRequest(url: url, limits: HTTPLimits(total: nil, stall: nil))) {
                seen.withLock { $0.append(String(decoding: line, as: UTF8.self)) }
            }
        }
        #expect(try await eventually { seen.withLock { $0 } == ["a", "b", "c"] })
        let start = ContinuousClock.now
        reader.cancel()
        _ = await reader.result
        #expect(ContinuousClock.now - start < .seconds(10))
        #expect(try await eventually { closed.withLock { $0 } })
    }

    /// Else a session behind a router that translates addresses hangs after some silent minutes.
    @Test
    func `a silent connection is kept alive`() async throws {
        let server = try HTTPTestServer { _, connection in _ = connection.waitForClose() }
        defer { server.stop() }
        let (client, url) = (client, server.url)
        let reader = Task { try await client.send(HTTPRequest(url: url)) }
        defer { reader.cancel() }
        let digits = String(server.port, radix: 16, uppercase: true)
        let port = ":" + String(repeating: "0", count: 4 - digits.count) + digits
        let isKept = try await eventually {
            let table = String(decoding: readFile("/proc/net/tcp") ?? [], as: UTF8.self)
            return table.split(separator: "\n").contains { line in
                let words = line.split(separator: " ")
                // From here to the server, established, with the kernel's timer for silence.
                return words.count > 5 && words[2].hasSuffix(port) && words[3] == "01" && words[5].hasPrefix("02:")
            }
        }
        #expect(isKept)
    }

    @Test
    func `lines of a refused request throw the answer`() async throws {
        let server = try HTTPTestServer { _, connection in connection.answer(409, [:], Array("{\"code\":\"x\"}".utf8)) }
        defer { server.stop() }
        do {
            for try await _ in client.lines(HTTPRequest(url: server.url)) { Issue.record("no line expected") }
            Issue.record("an error was expected")
        } catch let error as HTTPError {
            expectEqual(error.code, .status)
            expectEqual(error.response?.status, 409)
            expectEqual(error.response?.body, Array("{\"code\":\"x\"}".utf8))
        }
    }

    @Test
    func `a slow consumer holds the sender back`() async throws {
        let sent = Mutex(0)
        let total = 64 << 20
        let server = try HTTPTestServer { _, connection in
            connection.send("HTTP/1.1 200 OK\r\nContent-Length: \(total)\r\n\r\n")
            let block = [UInt8](repeating: 7, count: 1 << 20)
            for _ in 0..<(total >> 20) where connection.send(block) { sent.withLock { $0 += block.count } }
        }
        defer { server.stop() }
        let stream = try await client.stream(HTTPRequest(url: server.url))
        var count = 0
        var iterator = stream.body.makeAsyncIterator()
        count += try await iterator.next()?.count ?? 0
        // Sender, kernel and client together settle on a bounded amount.
        var last = -1
        _ = try await eventually(5) {
            let now = sent.withLock { $0 }
            defer { last = now }
            try await Task.sleep(for: .milliseconds(150))
            return now == last
        }
        #expect(sent.withLock { $0 } < 32 << 20)
        while let bytes = try await iterator.next() { count += bytes.count }
        expectEqual(count, total)
    }

    @Test
    func `a silent server ends in a timeout`() async throws {
        let server = try HTTPTestServer { _, connection in _ = connection.waitForClose() }
        defer { server.stop() }
        for limits in [HTTPLimits(stall: .milliseconds(200)), HTTPLimits(total: .milliseconds(200))] {
            let error = await #expect(throws: HTTPError.self) {
                _ = try await client.send(HTTPRequest(url: server.url, limits: limits))
            }
            expectEqual(error?.code, .timeout)
        }
    }

    @Test
    func `failures have a code`() async throws {
        let server = try HTTPTestServer { request, connection in
            switch request.path {
            case "/long": connection.answer(200, [:], [UInt8](repeating: 1, count: 2000))
            case "/cut":
                connection.send("HTTP/1.1 200 OK\r\nContent-Length: 100\r\n\r\nabc")
            default: connection.answer(302, ["Location": "/again"])
            }
        }
        defer { server.stop() }
        var short = HTTPLimits()
        short.bodyBytesMax = 1000
        let cases: [(HTTPRequest, HTTPError.Code)] = [
            (HTTPRequest(url: "http://127.0.0.1:1/"), .couldNotConnect),
            (HTTPRequest(url: "http://x/", unixSocket: "/nonexistent/socket"), .couldNotConnect),
            (HTTPRequest(url: "ftp://127.0.0.1/"), .badRequest),
            (HTTPRequest(url: server.url + "/a b"), .badRequest),
            (HTTPRequest(url: server.url, headers: ["X": "a\r\nB: c"]), .badRequest),
            (HTTPRequest(method: "PUT", url: server.url, body: .file(path: "/nonexistent")), .badRequest),
            (HTTPRequest(url: server.url + "/long", limits: short), .tooLarge),
            (HTTPRequest(url: server.url + "/cut"), .connectionLost),
            (HTTPRequest(url: server.url + "/circle"), .tooManyRedirects),
            (HTTPRequest(url: server.url.replacing("http:", with: "https:")), .tls),
        ]
        for (request, code) in cases {
            let error = await #expect(throws: HTTPError.self, "\(request.url)") { _ = try await client.send(request) }
            expectEqual(error?.code, code, "\(request.url): \(error?.description ?? "")")
            expectEqual(error?.message.isEmpty, false)
        }
    }

    @Test
    func `many requests share few threads`() async throws {
        let server = try HTTPTestServer { request, connection in connection.answer(200, [:], Array(request.path.utf8)) }
        defer { server.stop() }
        let few = HTTPClient(transfersMax: 2)
        try await withThrowingTaskGroup(of: Bool.self) { group in
            for number in 0..<40 {
                group.addTask {
                    let response = try await few.send(HTTPRequest(url: server.url + "/\(number)"))
                    return response.body == Array("/\(number)".utf8)
                }
            }
            for try await isRight in group { #expect(isRight) }
        }
    }

    @Test
    func `a share whose requests hang leaves slots for the others`() {
        var queue = TransferQueue<Int>(slots: 8)
        func run(_ count: Int, for share: String) -> Int {
            for number in 0..<count { _ = queue.add(number, for: share) }
            var started = 0
            while queue.start() != nil { started += 1 }
            return started
        }
        expectEqual(run(2_000, for: "slow"), 8)
        expectEqual(run(5, for: "shop"), 2)
        queue.finish("shop")
        let next = queue.start()
        expectEqual(next?.share, "shop")
        expectEqual(next?.item, 2)
        expectEqual((0..<100).map { run(1, for: "team\($0)") }.reduce(0, +), 62)
    }

    @Test
    func `a request is answered while the stream of another share holds every slot`() async throws {
        let server = try HTTPTestServer { request, connection in
            connection.answer(200, [:], [UInt8](repeating: 0, count: request.path == "/large" ? 8 << 20 : 1))
        }
        defer { server.stop() }
        let single = HTTPClient(transfersMax: 1)
        // Nothing reads its body, so the transfer pauses and keeps its thread.
        let held = try await single.stream(HTTPRequest(url: server.url + "/large"))
        let start = ContinuousClock.now
        let response = try await HTTPClient.$share.withValue("shop") {
            try await single.send(HTTPRequest(url: server.url))
        }
        #expect(response.status == 200 && ContinuousClock.now - start < .seconds(10))
        withExtendedLifetime(held) {}
    }

    @Test
    func `a missing library is named`() {
        let error = CurlErrors.libraryMissing("libnothing.so.9: cannot open shared object file")
        expectEqual(error.code, .libraryMissing)
        #expect(error.message.contains("libnothing.so.9"))
        expectEqual(error.hint?.contains("libcurl4"), true)
    }
}
