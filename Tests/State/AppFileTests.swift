// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Raft
import Store
import Testing

/// Secrets and configs that are deployed with an app.
@Suite struct AppFileTests {
    typealias F = StateFixture
    private static let shop = ObjectKey(name: "shop")
    private let fixture: F

    init() throws {
        fixture = try F()
        try fixture.rise()
    }

    /// A deploy of one service with a config `shop.conf` and a secret `shop.key`.
    private static func deploy(
        _ conf: String, _ key: String, app: String = "shop", edit: (inout ServiceSpec) -> Void = { _ in }
    ) -> PutApp {
        var web = F.service("web")
        web.configs = [FileSpec(name: "shop.conf", target: "/conf")]
        web.secrets = [FileSpec(name: "shop.key", target: "/key")]
        edit(&web)
        var deploy = PutApp(spec: AppSpec(key: ObjectKey(name: app), services: [web]))
        deploy.files = [
            ReleaseFile(kind: .config, name: "shop.conf", data: conf),
            ReleaseFile(kind: .secret, name: "shop.key", data: key),
        ].filter { web.fileKeys.contains($0.key) }
        return deploy
    }

    private func up(_ deploy: PutApp) throws {
        try expectEqual(fixture.refusal(.putApp(deploy)), nil)
        try fixture.endRollout(deploy.spec.key.name, .succeeded)
    }

    private func rollBack(to release: Int) throws {
        try expectEqual(fixture.refusal(.rollBackApp(RollBackApp(app: Self.shop, release: release))), nil)
        try fixture.endRollout("shop", .succeeded)
    }

    private func contents(of services: [ServiceSpec]) throws -> [String?] {
        try fixture.state.read { view in
            try services.flatMap { service in
                try service.fileKeys.map {
                    try view.storedData(of: $0, in: "default", version: service.version(of: $0))
                }
            }
        }
    }

    /// The contents that the app's containers get: secrets, then configs.
    private func running(_ app: String = "shop") throws -> [String?] {
        try contents(of: try fixture.services(app).map(\.spec))
    }

    private func newest() throws -> [String?] {
        try fixture.state.read { view in
            try [FileKey(.secret, "shop.key"), FileKey(.config, "shop.conf")].map {
                try view.storedData(of: $0, in: "default")
            }
        }
    }

    private func releases(_ app: String = "shop") throws -> [ReleaseRow] {
        try fixture.state.read { try $0.releases(of: ObjectKey(name: app)) }
    }

    private func rows(_ table: String) async throws -> Int {
        try await fixture.state.query("SELECT 1 FROM \(table)").rows.count
    }

    @Test func `changed files and variables are one release, and a rollback restores all of it`() throws {
        try up(Self.deploy("c1", "k1"))
        try up(Self.deploy("c2", "k2") { $0.environment = ["V": "2"] })
        try expectEqual(releases().map(\.number), [2, 1])
        try expectEqual(running(), ["k2", "c2"])
        try rollBack(to: 1)
        try expectEqual(running(), ["k1", "c1"])
        try expectEqual(newest(), ["k1", "c1"])
        try expectEqual(fixture.apply(.putApp(Self.deploy("c1", "k1"))).outcome, .done(.unchanged))
        try rollBack(to: 2)
        try expectEqual(running(), ["k2", "c2"])
    }

    @Test func `a failed deploy restores the files, and a failed secret set keeps its value`() throws {
        try up(Self.deploy("c1", "k1"))
        for (change, key) in [
            (Change.putApp(Self.deploy("c2", "k2")), "k1"),
            (.putSecret(PutSecret(secret: ObjectKey(name: "shop.key"), sealedData: "k3")), "k3"),
        ] {
            try fixture.apply(change)
            try fixture.fail("shop")
            try fixture.endRollout("shop", .rolledBack)
            try expectEqual(running(), ["k1", "c1"])
            try expectEqual(newest(), [key, "c1"])
        }
    }

    @Test func `a rollback keeps a rotated secret that the app does not own`() throws {
        func rotate(_ data: String) throws {
            try fixture.apply(.putSecret(PutSecret(secret: ObjectKey(name: "db"), sealedData: data)))
        }
        func external(_ web: inout ServiceSpec) { web.secrets = [FileSpec(name: "db", target: "/db")] }
        try rotate("old")
        try up(Self.deploy("c1", "", edit: external))
        try up(Self.deploy("c2", "", edit: external))
        try rotate("new")
        try rollBack(to: 1)
        try expectEqual(running(), ["new", "c1"])
    }

    private func setKey(_ data: String) throws {
        try fixture.apply(.putSecret(PutSecret(secret: ObjectKey(name: "shop.key"), sealedData: data)))
    }

    @Test func `no rollback undoes a secret set, but one undoes a later deploy`() throws {
        try up(Self.deploy("c1", "k1"))
        try setKey("set")
        try fixture.endRollout("shop", .succeeded)
        try expectEqual(fixture.apply(.rollBackApp(RollBackApp(app: Self.shop, release: 1))).outcome, .done(.unchanged))
        try up(Self.deploy("c2", "k2"))
        try rollBack(to: 2)
        try expectEqual(running(), ["set", "c1"])
        try up(Self.deploy("c3", "set"))
        try rollBack(to: 1)
        try expectEqual(running(), ["set", "c1"])
        try expectEqual(newest(), ["set", "c1"])
    }

    @Test func `a rollback keeps a secret that was set while no service used it`() throws {
        try up(Self.deploy("c1", "k1"))
        try up(Self.deploy("c2", "") { $0.secrets = nil })
        try setKey("set")
        try rollBack(to: 1)
        try expectEqual(running(), ["set", "c1"])
    }

    @Test func `a secret that is set during a failing deploy gets one release of its own`() throws {
        try up(Self.deploy("c1", "k1"))
        try fixture.apply(.putApp(Self.deploy("c2", "k1") { $0.environment = ["V": "2"] }))
        try setKey("set")
        for expected in ["set", "k1"] {
            try fixture.fail("shop")
            try fixture.endRollout("shop", .rolledBack)
            try expectEqual(running(), [expected, "c1"])
            try expectEqual(newest().first, "set")
        }
        try fixture.apply(.putApp(Self.deploy("c3", "k1")))
        try fixture.fail("shop")
        try expectEqual(newest(), ["set", "c1"])
    }

    @Test func `a Compose project that 0.2.0 deployed owns the files that are named after it`() throws {
        for version in ["1", "2"] {
            let key = ObjectKey(name: "shop.conf")
            try fixture.apply(.putConfig(PutConfig(config: key, data: "c\(version)", condition: .none)))
            var deploy = Self.deploy("", "") {
                ($0.secrets, $0.environment, $0.labels) = (nil, ["V": version], ["com.docker.compose.project": "shop"])
            }
            deploy.files = nil
            try up(deploy)
        }
        try rollBack(to: 1)
        try expectEqual(running(), ["c1"])
    }

    @Test func `a refused deploy writes no file`() async throws {
        try fixture.apply(F.put("other", [F.service("other", ports: [F.port(80)])]))
        let refused = Change.putApp(Self.deploy("c2", "k2") { $0.ports = [F.port(80)] })
        try expectEqual(fixture.refusal(refused)?.code, .portConflict)
        try expectEqual(newest(), [nil, nil])
        try await expectEqual(rows("app_files"), 0)
        try up(Self.deploy("c1", "k1"))
        try expectEqual(fixture.refusal(refused)?.code, .portConflict)
        try expectEqual(newest(), ["k1", "c1"])
        try expectEqual(releases().count, 1)
    }

    @Test func `another app that uses the files gets one release, unless it is skipped`() throws {
        try up(Self.deploy("c1", "k1"))
        try up(Self.deploy("c1", "k1", app: "blog"))
        try up(Self.deploy("c2", "k2"))
        #expect(try releases("blog").count == 2 && running("blog") == ["k2", "c2"])
        var skipping = Self.deploy("c3", "k3")
        skipping.skipApps = ["blog"]
        try up(skipping)
        #expect(try releases("blog").count == 2 && running("blog") == ["k2", "c2"])
        try rollBack(to: 1)
        #expect(try running() == ["k1", "c1"] && newest() == ["k3", "c3"])
    }

    @Test func `old content lasts as long as a kept release needs it`() async throws {
        for number in 1...14 { try up(Self.deploy("c\(number)", number < 3 ? "k\(number)" : "k")) }
        try await expectEqual(rows("config_versions"), 10)
        try await expectEqual(rows("secret_versions"), 1)
        for number in 1...10 {
            try expectEqual(newest(), ["k", "c14"])
            try up(Self.deploy("", "k") { ($0.configs, $0.environment) = (nil, ["V": "\(number)"]) })
        }
        try expectEqual(newest(), ["k", nil])
        try up(Self.deploy("c", "last"))
        try fixture.apply(.deleteApp(AppChange(app: Self.shop)))
        try fixture.apply(.removeApp(AppChange(app: Self.shop)))
        try expectEqual(newest(), ["last", "c"])
        for (table, count) in [("config_versions", 0), ("secret_versions", 1), ("app_files", 0)] {
            try await expectEqual(rows(table), count, "\(table)")
        }
    }

    @Test func `a secret outlives the last release that had it, and its app`() throws {
        try up(Self.deploy("c", "the only copy"))
        for number in 1...11 {
            try up(Self.deploy("c", "") { ($0.secrets, $0.environment) = (nil, ["V": "\(number)"]) })
        }
        try fixture.apply(.deleteApp(AppChange(app: Self.shop)))
        try fixture.apply(.removeApp(AppChange(app: Self.shop)))
        try expectEqual(newest(), ["the only copy", "c"])
    }

    @Test(arguments: UInt64(1)...5)
    func `every kept release has the content that it was deployed with`(seed: UInt64) throws {
        var random = SplitMix64(seed: seed)
        var deployed: [Int: [String?]] = [:]
        for _ in 0..<40 {
            let kept = try releases().map(\.number)
            var wanted: [String?] = ["k", "c"].map { "\($0)\(Int.random(in: 1...4, using: &random))" }
            if let target = kept.randomElement(using: &random), Int.random(in: 0..<3, using: &random) == 0 {
                wanted = deployed[target] ?? []
                try fixture.apply(.rollBackApp(RollBackApp(app: Self.shop, release: target)))
            } else {
                try fixture.apply(.putApp(Self.deploy(wanted[1] ?? "", wanted[0] ?? "")))
            }
            try expectEqual(running(), wanted, "seed \(seed)")
            if let number = try releases().first?.number, !kept.contains(number) { deployed[number] = wanted }
            if !kept.isEmpty, Int.random(in: 0..<4, using: &random) == 0 {
                try fixture.fail("shop")
                try fixture.endRollout("shop", .rolledBack)
            } else {
                try fixture.endRollout("shop", .succeeded)
            }
            try expectEqual(running(), newest(), "seed \(seed)")
            for release in try releases() {
                try expectEqual(contents(of: release.services), deployed[release.number], "seed \(seed)")
            }
        }
    }

    @Test func `an upload has no effect until a deploy names it, and expires`() async throws {
        func stage() throws -> PutApp {
            let upload = StageFile(kind: .config, file: ObjectKey(name: "shop.conf"), data: "large")
            var deploy = Self.deploy("", "k")
            deploy.files?[0] = ReleaseFile(
                kind: .config, name: "shop.conf", staged: try fixture.apply(.stageFile(upload)).index)
            return deploy
        }
        let late = try stage()
        try expectEqual(newest(), [nil, nil])
        try fixture.apply(.stageFile(StageFile(kind: .secret, file: Self.shop, data: "x")), after: 3_700_000)
        try expectEqual(fixture.refusal(.putApp(late))?.code, .conflict)
        try up(try stage())
        try expectEqual(running(), ["k", "large"])
        try await expectEqual(rows("staged_files"), 1)
        for _ in 0..<64 { try fixture.apply(.compareState, after: 3_600_000) }
        try await expectEqual(rows("staged_files"), 0)
    }

    @Test func `uploads and the files of a deploy are limited by the quota`() throws {
        var limits = NamespaceQuota()
        limits[.configBytes] = 10
        try fixture.apply(.putQuota(PutQuota(namespace: "default", limits: limits)))
        let large = String(repeating: "x", count: 11)
        let upload = Change.stageFile(StageFile(kind: .config, file: Self.shop, data: large))
        for change in [upload, .putApp(Self.deploy(large, "k"))] {
            try expectEqual(fixture.refusal(change)?.detail.contains("quota"), true)
        }
        try expectEqual(newest(), [nil, nil])
    }
}
