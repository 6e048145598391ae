// SPDX-License-Identifier: Apache-2.0
import APIModel
import Expectations
import Foundation
import Logging
import Model
import Synchronization
import TestSupport
import Testing

@testable import DaemonSupport
@testable import HTTPAPI
@testable import Secrets

/// Containers that use the API as what their service says they are.
@Suite struct TaskIdentityTests {
    private let now = Timestamp(milliseconds: 1_800_000_000_000)
    private static let holder = TaskIdentities.Holder(
        app: ObjectKey(namespace: "shop", name: "web"), service: "api", role: .viewer)

    /// Whose only task with an identity is `t1`.
    private func identities(_ directory: TemporaryDirectory) throws -> TaskIdentities {
        try TaskIdentities(dataDirectory: directory.path) { $0 == "t1" ? Self.holder : nil }
    }

    private func header(_ token: SecretBytes) -> String { "Bearer \(String(decoding: token.bytes, as: UTF8.self))" }

    @Test func `a token is good for its task until it ends, also after the daemon has started anew`() async throws {
        let directory = try TemporaryDirectory("identity")
        defer { directory.remove() }
        let token = try identities(directory).token(for: "t1", now: now)
        let again = try identities(directory)
        let caller = try await again.caller(header(token), now: now + 1000)
        expectEqual(caller.role, .viewer)
        expectEqual(caller.namespace, "shop")
        expectEqual(caller.name, "web/api")
        expectEqual(caller.kind, .task)
        expectEqual(caller.token, "t1")
        expectEqual(again.token(for: "t1", now: now + 12_345_678).bytes.count, token.bytes.count)

        let late = now + TaskIdentities.lifeMilliseconds + 1000
        await #expect(throws: Problem.self) { try await again.caller(header(token), now: late) }
        // A log that is followed goes on.
        try await expectEqual(again.caller(header(token), now: late, isOpen: true).role, .viewer)
        #expect(TaskIdentities.renewalMilliseconds * 2 < TaskIdentities.lifeMilliseconds)
    }

    @Test func `what this node did not give to a task that lives is refused`() async throws {
        let (directory, other) = (try TemporaryDirectory("identity"), try TemporaryDirectory("identity"))
        defer {
            directory.remove()
            other.remove()
        }
        let identities = try identities(directory)
        let good = header(identities.token(for: "t1", now: now))
        for text in [
            nil, "", "Bearer", "Bearer hmt_", "Bearer hmt_t1_1_", good.replacing("_t1_", with: "_t2_"), good + "0",
            String(good.dropLast(4)), header(identities.token(for: "t2", now: now)),
            header(try self.identities(other).token(for: "t1", now: now)),
        ] {
            await #expect(throws: Problem.self, "\(text ?? "")") { try await identities.caller(text, now: now) }
        }
    }

    @Test func `over its socket a container does what its role may, in its namespace`() async throws {
        let directory = try TemporaryDirectory("identity")
        defer { directory.remove() }
        let identities = try identities(directory)
        let log = RateLimitedLogger(Logger(label: "test") { _ in SwiftLogNoOpLogHandler() })
        let token = header(identities.token(for: "t1", now: Clock.now()))
        try await withServer(authentication: .container(identities, log)) { server in
            try await expectEqual(server.request("GET", "/v1/apps").status, 401)
            let headers = ["Authorization": token]
            try await expectEqual(server.request("GET", "/v1/apps", headers: headers).status, 200)
            let own = try await server.request("GET", "/v1/whoami", headers: headers).json(IdentityView.self)
            expectEqual(own.kind, IdentityView.containerKind)
            expectEqual(own.namespace, "shop")
            let other = try await server.request("GET", "/v1/apps?namespace=default", headers: headers)
            expectEqual(other.status, 403)
            let write = try await server.request("POST", "/v1/apps/web/restart", headers: headers)
            #expect(write.status == 403 && write.problem?.hint?.contains("--identity operator") == true, "\(write)")
        }
    }

    @Test func `programs of all users reach the socket, and none can hold its lock`() async throws {
        let directory = try TemporaryDirectory("identity")
        defer { directory.remove() }
        // As the daemon's umask leaves it.
        let path = try directory.subdirectory("api").path
        try FileManager.default.setAttributes([.posixPermissions: 0o750], ofItemAtPath: path)
        let identities = try identities(directory)
        expectEqual(identities.directory, path)
        let rights = try FileManager.default.attributesOfItem(atPath: path)[.posixPermissions] as? Int
        expectEqual(rights, 0o755)
        let log = RateLimitedLogger(Logger(label: "test") { _ in SwiftLogNoOpLogHandler() })
        try await withServer(authentication: .container(identities, log)) { server in
            #expect(!FileManager.default.fileExists(atPath: server.socket + ".lock"))
        }
    }

    @Test func `what a container opened stays its own when its token is renewed`() async throws {
        let directory = try TemporaryDirectory("identity")
        defer { directory.remove() }
        let identities = try identities(directory)
        let later = now + TaskIdentities.renewalMilliseconds
        let callers = [
            try await identities.caller(header(identities.token(for: "t1", now: now)), now: now),
            try await identities.caller(header(identities.token(for: "t1", now: later)), now: later),
        ]
        expectEqual(callers[0], callers[1])
    }

    @Test func `who is bound to a namespace has the node call nobody in clear for the latest backup either`()
        async throws
    {
        let directory = try TemporaryDirectory("identity")
        defer { directory.remove() }
        let identities = try TaskIdentities(dataDirectory: directory.path) { _ in
            TaskIdentities.Holder(app: Self.holder.app, service: "api", role: .operator)
        }
        let log = RateLimitedLogger(Logger(label: "test") { _ in SwiftLogNoOpLogHandler() })
        let headers = ["Authorization": header(identities.token(for: "t1", now: Clock.now()))]
        try await withServer(authentication: .container(identities, log)) { server async throws in
            try await server.node.putVolumeWithBackup(ObjectKey(namespace: "shop", name: "data"))
            func status(_ endpoint: String) async throws -> Int {
                try await server.request(
                    "POST", "/v1/volumes/data/restore?namespace=shop", headers: headers,
                    body: #"{"from": "latest", "bucket": {"credentials": "keys", "endpoint": "\#(endpoint)"}}"#
                ).status
            }
            try await expectEqual(status("http://bucket.example"), 403)
            try await expectEqual(status("nowhere"), 400)
            try await expectEqual(status("https://bucket.example"), 201)
        }
    }

    @Test func `nobody gives a container more than they have`() throws {
        let spec = AppSpec(
            key: ObjectKey(name: "a"), services: [ServiceSpec(name: "a", image: "x", identity: .operator)])
        #expect(throws: Problem.self) {
            try Authorization.judge(Caller(kind: .token, name: "v", role: .viewer), spec)
        }
        try Authorization.judge(Caller(kind: .token, name: "o", role: .operator, namespace: "default"), spec)
    }
}
