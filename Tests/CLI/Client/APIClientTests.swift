// SPDX-License-Identifier: Apache-2.0
import APIClient
import APIModel
import Expectations
import Model
import TestSupport
import Testing

/// Uses the library as another program would: this file has no `@testable` import.
@Suite struct APIClientTests {
    private static func reply(_ status: String, _ body: String) -> String {
        "HTTP/1.1 \(status)\r\nContent-Length: \(body.utf8.count)\r\n\r\n\(body)"
    }

    @Test func `a program calls the daemon at HIVEMIND_SOCKET and keeps fields that it does not know`() async throws {
        let folder = try TemporaryDirectory("client")
        defer { folder.remove() }
        let body = #"{"api":"v1","version":"9.9.9","later":true}"#
        let server = try UnixServer(path: folder.file("d.sock"), answer: Self.reply("200 OK", body))
        let environment = ["HIVEMIND_SOCKET": server.path, "HIVEMIND_NAMESPACE": "blue"]
        let answer = try await Client.connect { environment[$0] }.call(SystemAPI.version)
        expectEqual(answer.value.version, "9.9.9")
        expectEqual(answer.body, Array(body.utf8))
        #expect(server.finish().hasPrefix("GET /version?namespace=blue HTTP/1.1\r\n"))
    }

    @Test func `a rejected request throws the daemon's message and code`() async throws {
        let folder = try TemporaryDirectory("client")
        defer { folder.remove() }
        let problem = #"{"code":"\#(Problem.Code.notFound.rawValue)","detail":"no such quota"}"#
        let server = try UnixServer(path: folder.file("d.sock"), answer: Self.reply("404 Not Found", problem))
        let client = try Client.connect(socket: server.path) { _ in nil }
        let error = await #expect(throws: CLIError.self) { try await client.send(QuotaAPI.delete, "blue") }
        expectEqual(error?.exit, .notFound)
        expectEqual(error?.message, "no such quota")
        expectEqual(error?.code, Problem.Code.notFound.rawValue)
        #expect(server.finish().hasPrefix("DELETE /v1/quotas/blue HTTP/1.1\r\n"))
    }

    @Test func `a program finds a saved context by its name, or as the current one`() throws {
        let folder = try TemporaryDirectory("client")
        defer { folder.remove() }
        let environment: Environment = { $0 == "HIVEMIND_CONFIG_DIR" ? folder.path : nil }
        let context = Context(name: "prod", addresses: ["127.0.0.1:4483"], token: "hm_a", digest: "00ff")
        let file = ContextFile(environment: environment)
        var saved = try file.read()
        saved["prod"] = context
        saved.current = "prod"
        try file.write(saved)
        for name in ["prod", nil] {
            let client = try Client.connect(context: name, environment: environment)
            expectEqual((client.transport as? RenewingTransport)?.context, context)
        }
        let error = #expect(throws: CLIError.self) { try Client.connect(context: "test", environment: environment) }
        expectEqual(error?.exit, .notFound)
    }

    @Test func `parameters are percent-encoded, and only the address of a route keeps its slashes`() throws {
        let client = try Client.connect(socket: "unused.sock") { _ in nil }
        expectEqual(client.request(ConfigAPI.get.description, ["a/b c?"]).path, "/v1/configs/a%2Fb%20c%3F")
        let address = try WebAddress("*.example.com/api")
        expectEqual(client.request(RouteAPI.get.description, [address]).path, "/v1/routes/%2A.example.com/api")
        let why = client.request(SystemAPI.why.description, ["app", "web"], query: [("a", "1&2"), ("b", nil)])
        expectEqual(why.path, "/v1/why/app/web?a=1%262")
    }
}
