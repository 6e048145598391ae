// SPDX-License-Identifier: Apache-2.0
import Expectations
import GRDB
import Model
import Synchronization
import Testing

@testable import Store

/// The number of expensive SQL statements in one command does not grow with its input.
@Suite struct CommandCostTests {
    typealias F = StateFixture

    /// - Parameter prepare: fills a new state for an input size, and returns the command to measure.
    private func expectConstant(_ texts: [String], _ prepare: (F, Int) throws -> Change) throws {
        var counts: [[Int]] = []
        for size in [2, 8] {
            let fixture = try F()
            try fixture.rise()
            let change: Change = try prepare(fixture, size)
            let statements = Mutex<[String]>([])
            fixture.state.database.writeWithoutTransaction { db in
                db.trace { event in
                    if case .statement(let statement) = event {
                        let sql: String = statement.sql
                        statements.withLock { $0.append(sql) }
                    }
                }
            }
            try expectEqual(fixture.refusal(change), nil)
            let all: [String] = statements.withLock { $0 }
            counts.append(texts.map { text in all.filter { $0.contains(text) }.count })
        }
        expectEqual(counts[0], counts[1])
        #expect(!counts[0].contains(0))
    }

    private static func routes(_ count: Int) -> Change {
        var web = F.service("web")
        web.routes = (0..<count).map {
            DeclaredRoute(address: "r\($0).example", spec: WebRouteSpec(app: "shop", port: 80))
        }
        return F.put("shop", [web])
    }

    private static func deploy(_ app: String, mounting names: [String], files: [ReleaseFile]) -> Change {
        var web = F.service("web")
        web[.config] = names.enumerated().map { FileSpec(name: $0.element, target: "/f\($0.offset)") }
        var put = PutApp(spec: AppSpec(key: ObjectKey(name: app), services: [web]))
        put.files = files
        return .putApp(put)
    }

    private static func config(_ name: String, _ data: String = "1") -> ReleaseFile {
        ReleaseFile(kind: .config, name: name, data: data)
    }

    @Test func `taken ports are not read for each port`() throws {
        try expectConstant(["SELECT host_port FROM published_ports"]) { _, size in
            let ports: [PortSpec] = (1...size).map { F.port(nil, UInt16($0)) }
            return F.put("shop", [F.service("web", ports: ports)])
        }
    }

    @Test func `the history is not trimmed for each dependent job that is cancelled`() throws {
        try expectConstant(["SELECT ended_at, sequence FROM jobs"]) { fixture, size in
            var service = F.service("work")
            service.restart = .no
            let put = PutJob(namespace: "default", name: "a", spec: JobSpec(service: service))
            let first = "a-\(try fixture.apply(.putJob(put)).version)"
            for number in 0..<size {
                let spec = JobSpec(service: service, after: [first])
                try fixture.apply(.putJob(PutJob(namespace: "default", name: "b\(number)", spec: spec)))
            }
            return .endJob(EndJob(job: ObjectKey(name: first), state: .cancelled))
        }
    }

    @Test func `specs are not read for each route`() throws {
        try expectConstant(["FROM services s JOIN specs"]) { _, size in Self.routes(size) }
    }

    @Test func `releases are not rewritten for each adopted route`() throws {
        try expectConstant(["UPDATE releases SET services"]) { fixture, size in
            try fixture.apply(Self.routes(0))
            for number in 0..<size {
                let address = try WebAddress("r\(number).example")
                let spec = WebRouteSpec(app: "shop", port: 80)
                try fixture.apply(.putWebRoute(PutWebRoute(address: address, namespace: "default", spec: spec)))
            }
            return Self.routes(size)
        }
    }

    @Test func `the namespace is not read for each unused file`() throws {
        try expectConstant(["FROM specs g", "FROM crons", "FROM web_routes", "FROM volume_backups"]) { _, size in
            var files: [ReleaseFile] = []
            for number in 0..<size {
                files.append(Self.config("shop.c\(number)"))
                files.append(ReleaseFile(kind: .secret, name: "shop.s\(number)", data: "1"))
            }
            return Self.deploy("shop", mounting: [], files: files)
        }
    }

    @Test func `the namespace is not read for each app that uses a changed file`() throws {
        try expectConstant(["g.namespace BETWEEN", "g.namespace = ?1 AND ?2 IS NULL"]) { fixture, size in
            try fixture.apply(Self.deploy("shop", mounting: ["common"], files: [Self.config("common")]))
            for number in 0..<size {
                let own: String = "app\(number).conf"
                try fixture.apply(Self.deploy("app\(number)", mounting: ["common", own], files: [Self.config(own)]))
            }
            return Self.deploy("shop", mounting: ["common"], files: [Self.config("common", "2")])
        }
    }

    @Test(arguments: [false, true])
    func `a config is not read for each mount`(rollsBack: Bool) throws {
        try expectConstant(["FROM configs", "FROM config_versions"]) { fixture, size in
            let names: [String] = Array(repeating: "shop.conf", count: size)
            for data in ["1", "2"] {
                try fixture.apply(Self.deploy("shop", mounting: names, files: [Self.config("shop.conf", data)]))
                try fixture.endRollout("shop", .succeeded)
            }
            if rollsBack { return Change.rollBackApp(RollBackApp(app: ObjectKey(name: "shop"), release: 1)) }
            return Self.deploy("shop", mounting: names, files: [Self.config("shop.conf", "3")])
        }
    }
}
