// SPDX-License-Identifier: Apache-2.0
import APIModel
import BaseText
import Expectations
import Model
import Store
import TestSupport
import Testing

@testable import Backend
@testable import Daemon
@testable import DockerReading
@testable import DockerWriting
@testable import FleetLink
@testable import HTTPAPI
@testable import Replication

/// Every write says on whose behalf it is made, and a caller's write passes the guards wherever it comes in.
@Suite struct AuthorityTests {
    private static let caller = Caller(kind: .token, name: "ci", role: .operator, namespace: "team")
    private static let script = ObjectKey(namespace: "team", name: "script")
    private static let replaceScript = Change.putConfig(PutConfig(config: script, data: "new", condition: .none))
    /// The reason with which the guards deny that change to `caller`.
    private static let denial = "change config `script`"

    private static func request() -> RequestContext {
        RequestContext(caller: caller, act: Act(by: caller, what: "put", kind: .config, namespace: "team", name: "x"))
    }

    /// Deploys an app that runs the config `script` with access to its node, which `caller` could not do.
    private func deployPrivilegedApp(on node: SimulatedNode) async throws {
        try await node.putConfig("script", "old", namespace: "team")
        var service = ServiceSpec(
            name: "db", image: "db:1", mounts: [MountSpec(source: .bind("/tmp"), target: "/host")])
        service.configs = [FileSpec(name: "script", target: "/start.sh")]
        try await node.deploy("db", [service], namespace: "team")
    }

    private func localAPI(of node: SimulatedNode, replacing handler: TestHandler? = nil) throws -> LocalAPI {
        LocalAPI(
            routes: try node.routes(replacing: handler), node: node.backend, metrics: APIMetrics(),
            logger: SimulatedNode.quiet)
    }

    @Test func `a write without an authority is rejected`() async throws {
        try await withSimulatedNode { node in
            let backend = node.backend
            let withheld = await #expect(throws: Problem.self) {
                _ = try await Authority.withhold { try await backend.write(Self.replaceScript) }
            }
            let detached = await #expect(throws: Problem.self) {
                try await Task.detached { try await backend.write(Self.replaceScript).index }.value
            }
            let guardAlone = await #expect(throws: Problem.self) {
                try await Authority.withhold { try await SecretStore(backend).permit(toChangeSecret: Self.script) }
            }
            expectEqual([withheld?.code, detached?.code, guardAlone?.code], [.internal, .internal, .internal])
            await #expect(throws: Problem.self) { try await Configs(backend).config(Self.script) }
        }
    }

    @Test func `a request that reads cannot write, even if a duty serves it`() async throws {
        try await withSimulatedNode { node in
            let handler = TestHandler(.get, "/v1/configs") { _, _ in
                APIReply(.noContent, index: try await node.backend.write(Self.replaceScript).index)
            }
            try await node.withServer(handler: handler) { try await $0.expect([("GET", "/v1/configs", "", 500)]) }
            let api = try localAPI(of: node, replacing: handler)
            await expectEqual(api.call(LocalCall("GET", "/v1/configs"), as: .root).status, 500)
            await #expect(throws: Problem.self) { try await Configs(node.backend).config(Self.script) }
        }
    }

    @Test func `a request cannot skip the guards by proposing its change`() async throws {
        try await withSimulatedNode { node in
            let (core, request) = (node.backend.core, Self.request())
            let claims: [Authority] = [
                .request(request, term: nil), .duty("test"), .leader(term: core.consensus.status.term),
            ]
            for claim in claims {
                let problem = await #expect(throws: Problem.self) {
                    _ = try await request.perform {
                        try await core.propose(Self.replaceScript, as: claim, deadline: .seconds(20))
                    }
                }
                expectEqual(problem?.code, .internal, "\(claim)")
            }
            await #expect(throws: Problem.self) { try await Configs(node.backend).config(Self.script) }
            // A duty may still do bookkeeping for the request.
            _ = try await request.perform {
                try await core.propose(.compareState, as: .duty("test"), deadline: .seconds(20))
            }
        }
    }

    @Test func `a request that a former leader makes for a caller fails`() async throws {
        try await withSimulatedNode { node in
            let (api, term) = (try localAPI(of: node), node.backend.core.consensus.status.term)
            let call = LocalCall("PUT", "/v1/configs/script?namespace=team", body: Array(#"{"data":"new"}"#.utf8))
            let late = await Authority.leader(term: term - 1).perform { await api.call(call, as: Self.caller) }
            expectEqual(late.status, CoreOwner.noLeader.status)
            await #expect(throws: Problem.self) { try await Configs(node.backend).config(Self.script) }
            #expect(await Authority.leader(term: term).perform { await api.call(call, as: Self.caller) }.isSuccess)
        }
    }

    @Test func `a restricted caller is guarded on every entry point`() async throws {
        try await withTokenServer { server in
            let node = server.node
            try await deployPrivilegedApp(on: node)
            let (client, api) = (try await server.client("ci", namespace: "team"), try localAPI(of: node))
            let (path, body) = ("/v1/configs/script?namespace=team", #"{"data":"new"}"#)

            let http = try await client.send("PUT", path, body)
            #expect(http.status == 403 && http.text.contains(Self.denial), "\(http.text)")

            let local = await api.call(LocalCall("PUT", path, body: Array(body.utf8)), as: Self.caller)
            expectEqual(local.status, 403)
            #expect(String(decoding: local.body, as: UTF8.self).contains(Self.denial))

            let command = #"{"type":"command","payload":{"method":"PUT","path":"\#(path)","body":\#(body)}}"#
            let message = try await webSocketError(after: command, client)
            #expect(message.contains(Self.denial), "\(message)")

            let hub = await DirectCommand.run(
                type: "deploy", payload: ["name": "db", "image": "other:1", "replace": .bool(true)],
                backend: node.backend, history: node.features.history, api: api,
                as: Self.caller)
            #expect(!hub.success && hub.error?.contains("cannot change `db`") == true, "\(hub)")

            let (audited, bare) = try await dockerReplies(node, api)
            #expect(audited.status == 403 && audited.text.contains(Self.denial), "\(audited.text)")
            expectEqual(bare.status, 500, "\(bare.text)")

            try await expectEqual(Configs(node.backend).config(Self.script).data, "old")
        }
    }

    @Test func `the registry login of a Docker client serves only its own transfer`() async throws {
        try await withSimulatedNode { node in
            let (api, logins) = (try localAPI(of: node), ClientLogins())
            node.backend.effects.runtime.useLogins { registry, _ in logins.find(registry) }
            let image = "registry.example/private/app:1"
            let pull = LocalCall("POST", "/v1/images/pull", body: Array(#"{"image":"\#(image)"}"#.utf8))
            let other = Caller(kind: .token, name: "ci", role: .operator, without: [.secret])
            let route = DockerRoute("POST", "/pull", .write, .image) { request in
                let text: String = try await logins.using(request, for: image) { () async -> String in
                    let foreign = await Task.detached { await api.call(pull, as: other) }.value
                    let own = await api.call(pull, as: request.caller)
                    return "own: \(own.isSuccess), foreign: \(foreign.isSuccess)"
                }
                return DockerReply(200, bytes: Array(text.utf8))
            }
            let server = DockerServer(
                routes: [route], api: api, node: node.backend, dataDirectory: node.directory.path,
                log: SimulatedNode.quiet)
            let path = node.directory.file("docker.sock")
            let socket = try SocketFile.listen(at: path, mode: 0o600)
            // {"username":"ada","password":"sesame"}
            let headers = ["X-Registry-Auth": "eyJ1c2VybmFtZSI6ImFkYSIsInBhc3N3b3JkIjoic2VzYW1lIn0="]
            let answer: RawConnection.Answer = try await withThrowingTaskGroup(of: Void.self) { group in
                group.addTask { try await server.serve(socket: socket, as: .root) }
                defer { group.cancelAll() }
                return try await onThread { try RawConnection(path).request("POST", "/pull", headers: headers) }
            }
            expectEqual(answer.text, "own: true, foreign: false")
        }
    }

    private func webSocketError(after message: String, _ client: TokenClient) async throws -> String {
        try await onThread {
            let connection = try RawConnection(client.server.socket)
            _ = try connection.openWebSocket("/ws", "Authorization: Bearer \(client.token)\r\n")
            try connection.say(1, message)
            while true {
                let text = String(decoding: try connection.message().payload, as: UTF8.self)
                if let type = JSONValue(parsing: text)?["type"]?.text, ["error", "command"].contains(type) {
                    return text
                }
            }
        }
    }

    /// The replies of a Docker socket of `caller`: from a handler that uses `audited`, and from one that forgets it.
    private func dockerReplies(_ node: SimulatedNode, _ api: LocalAPI) async throws -> (
        audited: RawConnection.Answer, bare: RawConnection.Answer
    ) {
        let write: @Sendable () async throws -> DockerReply = {
            try await node.backend.write(Self.replaceScript)
            return DockerReply(204)
        }
        let routes = [
            DockerRoute("POST", "/audited", .write, .app) { try await $0.audited("put", .config, Self.script, write) },
            DockerRoute("POST", "/bare", .write, .app) { _ in try await write() },
        ]
        let server = DockerServer(
            routes: routes, api: api, node: node.backend, dataDirectory: node.directory.path, log: SimulatedNode.quiet)
        let path = node.directory.file("docker.sock")
        let socket = try SocketFile.listen(at: path, mode: 0o600)
        return try await withThrowingTaskGroup(of: Void.self) { group in
            group.addTask { try await server.serve(socket: socket, as: Self.caller) }
            defer { group.cancelAll() }
            return try await onThread {
                (try RawConnection(path).request("POST", "/audited"), try RawConnection(path).request("POST", "/bare"))
            }
        }
    }
}
