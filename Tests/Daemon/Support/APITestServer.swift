// SPDX-License-Identifier: Apache-2.0
import APIModel
import Expectations
import Foundation
import HTTPTypes
import Model
import ServiceLifecycle
import Synchronization
import TestSupport
import Testing

@testable import Daemon
@testable import HTTPAPI

/// An API server of a `SimulatedNode`, on a socket in a directory of its own.
struct TestServer: Sendable {
    let node: SimulatedNode
    /// What the server has asked of the node.
    let observed: ObservedNode
    let directory: String
    let group: ServiceGroup
    /// Stops the server; the node keeps running.
    func stop() async { await group.triggerGracefulShutdown() }
    var socket: String { directory + "/api.sock" }

    func request(
        _ method: String, _ target: String, headers: [String: String] = [:], body: String? = nil
    ) async throws -> RawConnection.Answer {
        let socket = socket
        return try await onThread {
            try RawConnection(socket).request(method, target, headers: headers, body: body.map { Array($0.utf8) })
        }
    }

    /// Sends the requests in order and checks the status of each. An empty body is left out.
    func expect(
        _ rows: [(method: String, target: String, body: String, status: Int)],
        sourceLocation: SourceLocation = #_sourceLocation
    ) async throws {
        for row in rows {
            let answer = try await request(row.method, row.target, body: row.body.isEmpty ? nil : row.body)
            expectEqual(answer.status, row.status, "\(row): \(answer.text.prefix(500))", sourceLocation: sourceLocation)
            expectEqual(answer.headers["x-request-id"]?.isEmpty, false, "\(row)", sourceLocation: sourceLocation)
        }
    }

    var spooled: [String] {
        (try? FileManager.default.contentsOfDirectory(atPath: directory + "/data/spool")) ?? []
    }
}

/// Replaces the handler of one route, for tests that need it to hang, throw or stream without end, or that watch its input.
struct TestHandler: Sendable {
    typealias Real = @Sendable (APIRequest) async throws -> APIReply

    let method: HTTPRequest.Method
    /// Any path that the route matches.
    let path: String
    let handle: @Sendable (APIRequest, _ real: Real) async throws -> APIReply

    init(
        _ method: HTTPRequest.Method, _ path: String,
        _ handle: @escaping @Sendable (APIRequest, _ real: Real) async throws -> APIReply
    ) {
        (self.method, self.path, self.handle) = (method, path, handle)
    }
}

extension SimulatedNode {
    func routes(replacing handler: TestHandler? = nil) throws -> RouteTable {
        let table = RouteTable.all(backend, features, version: VersionView(version: "1.2.3", api: "v1"))
        guard let handler else { return table }
        let (real, _) = try table.find(handler.method, path: handler.path)
        var replaced = real
        replaced.handler = { try await handler.handle($0, real.handler) }
        return RouteTable(
            routes: table.routes.map { $0.method == real.method && $0.parts == real.parts ? replaced : $0 },
            errorFormats: table.errorFormats)
    }

    /// Serves this node's API while `body` runs, then stops the server gracefully.
    /// - Parameter beforeBarrier: runs when the server asks the node to confirm which index is current.
    func withServer(
        limits: RequestLimits = RequestLimits(), authentication: Authentication = .socket, handler: TestHandler? = nil,
        routes table: RouteTable? = nil, beforeBarrier: @escaping @Sendable () async throws -> Void = {},
        _ body: @Sendable (TestServer) async throws -> Void
    ) async throws {
        let directory = try self.directory.subdirectory("api-\(UInt32.random(in: 0 ... .max))").path
        let observed = ObservedNode(backend, beforeBarrier: beforeBarrier)
        let isListening = Noted(false)
        let server = APIServer(
            socketPath: directory + "/api.sock", dataDirectory: directory + "/data",
            routes: try table ?? routes(replacing: handler), node: observed, logger: Self.quiet, limits: limits,
            authentication: authentication, onListening: { isListening.value = true })
        try await withServices([.init(service: server, successTerminationBehavior: .gracefullyShutdownGroup)]) {
            group in
            try await eventually("the server listens", every: .milliseconds(1)) { isListening.value }
            try await body(TestServer(node: self, observed: observed, directory: directory, group: group))
        }
    }
}

/// The routes of a node, for tests that inspect them and call none.
func allRoutes() async throws -> RouteTable {
    let table = Noted(RouteTable(routes: []))
    try await withSimulatedNode { node in table.value = try node.routes() }
    return table.value
}

/// Runs a new node and serves its API while `body` runs.
func withServer(
    _ options: SimulatedNode.Options = SimulatedNode.Options(), limits: RequestLimits = RequestLimits(),
    authentication: Authentication = .socket, handler: TestHandler? = nil,
    _ body: @Sendable (TestServer) async throws -> Void
) async throws {
    try await withSimulatedNode(options) { node in
        try await node.withServer(limits: limits, authentication: authentication, handler: handler, body)
    }
}

/// A value that a handler writes and a test reads. Unlike a `Mutex`, escaping closures can share it.
final class Noted<Value: Sendable>: Sendable {
    private let stored: Mutex<Value>

    init(_ value: Value) { stored = Mutex(value) }

    var value: Value {
        get { stored.withLock { $0 } }
        set { stored.withLock { $0 = newValue } }
    }

    func update(_ change: (inout Value) -> Void) { stored.withLock { change(&$0) } }
}

func temporaryDirectory() throws -> String {
    let path = "/tmp/hm-api-\(UInt32.random(in: 0 ... .max))"
    try FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: false)
    return path
}

/// Polls until it holds; false after the deadline.
func eventually(within limit: Duration = .seconds(60), _ condition: @Sendable () async -> Bool) async -> Bool {
    let end = ContinuousClock.now + limit
    while ContinuousClock.now < end {
        if await condition() { return true }
        try? await Task.sleep(for: .milliseconds(5))
    }
    return await condition()
}
