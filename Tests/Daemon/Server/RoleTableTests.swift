// SPDX-License-Identifier: Apache-2.0
import APIModel
import Expectations
import Foundation
import HTTPTypes
import Model
import TestSupport
import Testing

@testable import DaemonSupport
@testable import HTTPAPI

/// Sends every route a request from every kind of caller, and compares the answers with Tests/role-table.md.
@Suite struct RoleTableTests {
    private struct Row {
        var patterns: [String]
        var read: String
        var change: String
        var bound: String
        var rights: [APIRight]

        /// The length of the longest pattern that covers the route; nil if none does.
        func fit(_ method: String, _ path: String) -> Int? {
            patterns.compactMap { pattern -> Int? in
                let words = pattern.split(separator: " ").map(String.init)
                let prefix = words[words.count - 1]
                guard words.count == 1 || words[0] == method, path == prefix || path.hasPrefix(prefix + "/") else {
                    return nil
                }
                return prefix.count * 2 + words.count
            }.max()
        }

        func allows(_ caller: Caller, _ method: String, inOtherNamespace: Bool) throws -> Bool {
            let needed = method == "GET" ? read : change
            if needed == "anyone" { return true }
            let role = try #require(APIRole(rawValue: needed), "the row of \(patterns) has no role for \(method)")
            guard caller.role >= role, !caller.without.contains(where: rights.contains) else { return false }
            return caller.namespace == nil || bound == "yes" || (bound == "own namespace" && !inOtherNamespace)
        }
    }

    /// Takes the role from the header, in place of a task's token.
    private struct Tasks: TaskAuthenticator {
        func caller(_ text: String?, now: Timestamp, isOpen: Bool) async throws -> Caller {
            Caller(
                kind: .task, name: "web", token: "t1", role: text == "Bearer operator" ? .operator : .viewer,
                namespace: "team")
        }
    }

    /// Handlers below these paths refuse some callers themselves, so they also run for callers that the table allows.
    private static let judging = [
        "/v1/volumes", "/v1/images", "/v1/registries", "/v1/rebalance", "/v1/sessions", "/v1/secrets",
    ]

    private static func lines(of file: String) throws -> [String] {
        let lines = try Repository.text(file).components(separatedBy: "\n")
        return Array(lines.drop { !$0.hasPrefix("| Area | API routes |") }.prefix { $0.hasPrefix("|") }.dropFirst(2))
    }

    private static func table() throws -> [Row] {
        try lines(of: "Tests/role-table.md").map { line in
            let cells = line.components(separatedBy: "|").map { $0.trimmingCharacters(in: .whitespaces) }
            func code(_ cell: String) -> [String] { cell.matches(of: /`([^`]+)`/).map { String($0.1) } }
            return Row(
                patterns: code(cells[2]), read: cells[3], change: cells[4], bound: cells[5],
                rights: try code(cells[6]).map { try #require(APIRight(rawValue: $0)) })
        }
    }

    /// The real routes, but an allowed request stops before its handler: it might leave the cluster or call other hosts.
    private static func routes(of node: SimulatedNode) throws -> RouteTable {
        let table = try node.routes()
        let routes = table.routes.map { real in
            var route = real
            guard !judging.contains(where: real.endpoint.path.hasPrefix) else { return route }
            route.handler = { $0.query["allowed"] == nil ? try await real.handler($0) : APIReply(.noContent) }
            return route
        }
        return RouteTable(routes: routes, errorFormats: table.errorFormats)
    }

    /// Each route with the row that has its longest pattern.
    private static func rows(of routes: RouteTable) throws -> [(route: Route, row: Row)] {
        let table = try table()
        return try routes.routes.map { route in
            let (method, path) = (route.method.rawValue, route.endpoint.path)
            let fitting = table.compactMap { row in row.fit(method, path).map { (fit: $0, row: row) } }
            let best = try #require(fitting.max { $0.fit < $1.fit }, "\(method) \(path) is missing from the role table")
            return (route, best.row)
        }
    }

    private func walk(_ rows: [(route: Route, row: Row)], as caller: Caller, _ client: TokenClient) async throws {
        for (route, row) in rows {
            let (method, path) = (route.method.rawValue, route.endpoint.path)
            let target = path.replacing(/\{[^}]+\}/, with: "absent")
            let body = path == "/v1/sessions" ? #"{"task":"absent","purpose":{"attach":true}}"# : "{}"
            for namespace in caller.namespace == nil ? ["team"] : ["team", "other"] {
                let isAllowed = try row.allows(caller, method, inOtherNamespace: namespace == "other")
                let answer = try await client.send(
                    method, "\(target)?namespace=\(namespace)\(isAllowed ? "&allowed" : "")",
                    route.body == .none ? nil : body)
                #expect(
                    isAllowed ? ![401, 403, 500].contains(answer.status) : answer.status == 403,
                    "\(method) \(path) in \(namespace) as \(caller.role) of \(caller.namespace ?? "all") without \(caller.without): \(answer.status) \(answer.text)"
                )
            }
        }
    }

    @Test(arguments: APIRole.allCases)
    func `every route treats every kind of token as the role table says`(role: APIRole) async throws {
        try await withSimulatedNode { node in
            let routes = try Self.routes(of: node), rows = try Self.rows(of: routes)
            try await node.withServer(authentication: .browser(RateLimitedLogger(SimulatedNode.quiet)), routes: routes)
            { server in
                // An admin has all rights and no namespace.
                let limits: [[APIRight]] = role == .admin ? [[]] : [[]] + APIRight.allCases.map { [$0] }
                for namespace in role == .admin ? [nil] : [nil, "team"] as [String?] {
                    for without in limits {
                        let caller = Caller(kind: .token, name: "t", role: role, namespace: namespace, without: without)
                        try await walk(
                            rows, as: caller,
                            try await server.client("t", role, namespace: namespace, without: without))
                    }
                }
            }
        }
    }

    @Test func `a task's identity is treated like a bound token`() async throws {
        try await withSimulatedNode { node in
            let routes = try Self.routes(of: node), rows = try Self.rows(of: routes)
            try await node.withServer(
                authentication: .container(Tasks(), RateLimitedLogger(SimulatedNode.quiet)), routes: routes
            ) { server in
                // In a daemon the main server prepares it.
                try Spool(dataDirectory: server.directory + "/data", limits: RequestLimits()).prepare()
                for role in [APIRole.viewer, .operator] {
                    let caller = Caller(kind: .task, name: "web", role: role, namespace: "team")
                    try await walk(rows, as: caller, TokenClient(server: server, token: role.rawValue))
                }
            }
        }
    }

    @Test func `a request without a token reaches only the routes that are open to anyone`() async throws {
        try await withSimulatedNode { node in
            let routes = try Self.routes(of: node), rows = try Self.rows(of: routes)
            try await node.withServer(authentication: .browser(RateLimitedLogger(SimulatedNode.quiet)), routes: routes)
            { server in
                for (route, row) in rows {
                    let (method, path) = (route.method.rawValue, route.endpoint.path)
                    let isOpen = (method == "GET" ? row.read : row.change) == "anyone"
                    let target = path.replacing(/\{[^}]+\}/, with: "absent") + "?allowed"
                    let status = try await server.request(method, target).status
                    expectEqual(status, (isOpen ? 204 : 401), "\(method) \(path)")
                }
            }
        }
    }

    @Test func `the page of endpoints shows the roles of the role table`() async throws {
        let routes: RouteTable = try await allRoutes()
        for (route, row) in try Self.rows(of: routes) {
            let method: String = route.method.rawValue
            let role: String = method == "GET" ? row.read : row.change
            expectEqual(APIRoutesPage.role(of: route), role, "\(method) \(route.endpoint.path)")
        }
    }

    @Test func `the role table names only routes that exist`() async throws {
        let routes = try await allRoutes().routes
        let patterns = try Self.table().flatMap(\.patterns)
        #expect(patterns.count > 50)
        for pattern in patterns {
            let row = Row(patterns: [pattern], read: "", change: "", bound: "", rights: [])
            #expect(routes.contains { row.fit($0.method.rawValue, $0.endpoint.path) != nil }, "\(pattern)")
        }
    }
}
