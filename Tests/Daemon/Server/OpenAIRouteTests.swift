// SPDX-License-Identifier: Apache-2.0
import Dispatch
import Expectations
import Foundation
import Model
import Synchronization
import Testing

@testable import AppManagement
@testable import Backend
@testable import Routes

/// Served models behind the one address of OpenAI's API.
@Suite struct OpenAIRouteTests {
    /// Deploys an app that serves a model. The first one of a node has the address 127.0.0.1, where `ModelSocket` listens.
    private static func serve(
        _ name: String, namespace: String = "default", port: UInt16 = 1, called: String? = nil, on api: TestServer
    ) async throws {
        try await api.node.deploy(name, [try service(name, port: port, called: called)], namespace: namespace)
    }

    private static func service(_ name: String, port: UInt16, called: String? = nil) throws -> ServiceSpec {
        let label = try JSON.encode(ServedModelLabel(runtime: "vllm", port: port, called: called))
        return ServiceSpec(
            name: name, image: "vllm", labels: [ServedModelLabel.key: String(decoding: label, as: UTF8.self)])
    }

    /// `chat` and `blue/code` are ready; `web` never starts.
    private static func serveThreeModels(on api: TestServer) async throws {
        try await serve("chat", on: api)
        try await serve("code", namespace: "blue", on: api)
        var broken = try service("web", port: 1)
        broken.command = ["missing"]
        _ = try await Deployer(api.node.backend).putApp(
            AppSpec(key: ObjectKey(name: "web"), services: [broken]))
    }

    @Test func `a request goes to the model it names, in the words of its runtime, and the answer comes back`()
        async throws
    {
        let server = try ModelSocket { write in
            _ = write("HTTP/1.1 422 No\r\nContent-Type: application/json\r\nContent-Length: 9\r\n\r\n{\"a\":\"b\"}")
        }
        defer { server.stop() }
        try await withServer { api async throws in
            try await Self.serve("chat", port: server.port, called: "tgi", on: api)
            let answer = try await api.request(
                "POST", "/openai/v1/chat/completions", headers: ["Authorization": "Bearer hidden"],
                body: #"{"model": "chat", "messages": []}"#)
            expectEqual(answer.status, 422)
            expectEqual(answer.text, #"{"a":"b"}"#)
            expectEqual(answer.headers["content-type"], "application/json")
        }
        let request = try #require(server.requests.first)
        #expect(request.hasPrefix("POST /v1/chat/completions HTTP/1.1\r\n"))
        #expect(request.hasSuffix(#"{"model": "tgi", "messages": []}"#) && !request.contains("hidden"))
    }

    @Test(arguments: ["completions", "responses"])
    func `a stream comes as it is made, and the model is told when nobody reads it any more`(route: String) async throws
    {
        let gate = DispatchSemaphore(value: 0), hasEnded = Mutex(false)
        let server = try ModelSocket { write in
            _ = write("HTTP/1.1 200 OK\r\nContent-Type: text/event-stream\r\nConnection: close\r\n\r\ndata: one\n\n")
            gate.wait()
            // A closed connection is only noticed by whoever writes.
            while write("data: more\n\n") { usleep(10_000) }
            hasEnded.withLock { $0 = true }
        }
        defer { server.stop() }
        try await withServer { api async throws in
            try await Self.serve("chat", port: server.port, on: api)
            let path = api.socket
            let connection = try await onThread {
                let connection = try RawConnection(path)
                let body = #"{"model":"chat","stream":true}"#
                try connection.send(
                    "POST /openai/v1/\(route) HTTP/1.1\r\nHost: h\r\nContent-Length: \(body.utf8.count)\r\n\r\n\(body)"
                )
                try expectEqual(connection.head().headers["content-type"], "text/event-stream")
                try expectEqual(connection.chunk().map { String(decoding: $0, as: UTF8.self) }, "data: one\n\n")
                return connection
            }
            gate.signal()
            let next = try await onThread { try connection.chunk() }
            expectEqual(next.map { String(decoding: $0, as: UTF8.self) }?.hasPrefix("data: more"), true)
            connection.hangUp()
            #expect(await eventually { hasEnded.withLock { $0 } })
        }
        expectEqual(server.requests.first?.hasPrefix("POST /v1/\(route) "), true)
    }

    @Test func `models that answer are listed, and others say why not`() async throws {
        try await withServer { server async throws in
            try await Self.serveThreeModels(on: server)
            let list = try await server.request("GET", "/openai/v1/models").json(OpenAIModelList.self)
            let created = try await Apps(server.node.backend).app(ObjectKey(name: "chat")).createdAt.milliseconds / 1000
            expectEqual(list.data.map(\.id), ["blue/code", "chat"])
            expectEqual(list.data.last?.created, created)
            func ask(_ body: String) async throws -> (Int, OpenAIFailure.Details) {
                let answer = try await server.request("POST", "/openai/v1/embeddings", body: body)
                return (answer.status, try answer.json(OpenAIFailure.self).error)
            }
            let (unknown, what) = try await ask(#"{"model":"chatt"}"#)
            expectEqual(unknown, 404)
            expectEqual(what.code, "model_not_found")
            expectEqual(what.param, "model")
            #expect(what.message.contains("blue/code, chat"), "\(what)")
            let (silent, why) = try await ask(#"{"model":"web"}"#)
            #expect(silent == 503 && why.code == "model_not_ready" && why.type == "server_error", "\(why)")
            let (bad, fault) = try await ask("[]")
            #expect(bad == 400 && fault.type == "invalid_request_error", "\(fault)")
            try await expectEqual(ask(#"{"model":"\#(String(repeating: "a", count: 5 << 20))"}"#).0, 413)
        }
    }

    @Test func `a model that does not answer is an error of the server`() async throws {
        // Nobody listens where somebody did.
        let server = try ModelSocket { _ in }
        server.stop()
        try await withServer { api async throws in
            try await Self.serve("chat", port: server.port, on: api)
            let answer = try await api.request("POST", "/openai/v1/completions", body: #"{"model":"chat"}"#)
            expectEqual(answer.status, 503, "\(answer.text)")
            #expect(try answer.json(OpenAIFailure.self).error.message.contains("chat"))
        }
    }

    @Test func `a model is shown by the id that the list gives it`() async throws {
        try await withServer { server async throws in
            try await Self.serveThreeModels(on: server)
            for (path, id) in [("chat", "chat"), ("blue/code", "blue/code"), ("blue%2Fcode", "blue/code")] {
                let found = try await server.request("GET", "/openai/v1/models/\(path)").json(OpenAIModel.self)
                expectEqual(found.id, id)
                expectEqual(found.object, "model")
            }
            let unknown = try await server.request("GET", "/openai/v1/models/code")
            let failure = try unknown.json(OpenAIFailure.self)
            expectEqual(unknown.status, 404)
            expectEqual(failure.error.code, "model_not_found")
            try await expectEqual(server.request("GET", "/openai/v1/models/web").status, 503)
        }
    }

    @Test func `a stream that the model breaks off ends with an error that clients show`() async throws {
        let gate = DispatchSemaphore(value: 0)
        let server = try ModelSocket { write in
            // The chunk that would end it never comes.
            _ = write("HTTP/1.1 200 OK\r\nContent-Type: text/event-stream\r\nTransfer-Encoding: chunked\r\n\r\n")
            _ = write("b\r\ndata: one\n\n\r\n")
            _ = gate.wait(timeout: .now() + 20)
        }
        defer { server.stop() }
        try await withServer { api async throws in
            try await Self.serve("chat", port: server.port, on: api)
            let path = api.socket
            let event: String = try await onThread { () throws -> String in
                let connection = try RawConnection(path)
                let body = #"{"model":"chat","stream":true}"#
                try connection.send(
                    "POST /openai/v1/completions HTTP/1.1\r\nHost: h\r\nContent-Length: \(body.utf8.count)\r\n\r\n\(body)"
                )
                _ = try connection.head()
                let first: Data = try connection.chunk() ?? Data()
                expectEqual(String(decoding: first, as: UTF8.self), "data: one\n\n")
                gate.signal()
                let last: Data = try connection.chunk() ?? Data()
                return String(decoding: last, as: UTF8.self)
            }
            #expect(event.hasPrefix("\n\ndata: {") && event.hasSuffix("}\n\n"), "\(event)")
            #expect(
                event.contains("the model's response was interrupted") && event.contains("server_error"), "\(event)")
        }
    }
}
