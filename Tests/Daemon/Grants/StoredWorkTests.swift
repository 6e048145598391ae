// SPDX-License-Identifier: Apache-2.0
import APIModel
import Expectations
import Foundation
import Model
import Store
import TestSupport
import Testing

@testable import Backend

/// Work that a limited token has stored can do no more than that token, also when an admin triggers it.
@Suite struct StoredWorkTests {
    private static func names(_ table: [(names: String, verdict: StoredWorkTable.Verdict)]) -> Set<String> {
        Set(table.flatMap { $0.names.split(separator: " ").map(String.init) })
    }

    @Test func `every kind of record says whether it stores work`() throws {
        var declared: Set<String> = []
        for path in try FileManager.default.subpathsOfDirectory(atPath: Repository.root + "/Sources")
        where path.hasSuffix(".swift") && (path.hasPrefix("Daemon/") || path.hasPrefix("State/")) {
            for rest in try Repository.text("Sources/" + path).components(separatedBy: " RecordType(").dropFirst() {
                declared.insert(String(rest.prefix { $0 != "," }.filter { !$0.isWhitespace && $0 != "\"" }))
            }
        }
        let differing = declared.symmetricDifference(Self.names(StoredWorkTable.records))
        #expect(declared.count > 40 && differing.isEmpty, "update StoredWorkTable.records: \(differing.sorted())")
    }

    @Test func `every command says whether it stores work`() throws {
        let lines = try Repository.text("Sources/State/Machine/Command.swift").components(separatedBy: "\n")
            .drop { !$0.hasPrefix("public indirect enum Change:") }.prefix { $0 != "}" }
        let declared = Set(
            lines.filter { $0.hasPrefix("    case ") }.map { String($0.dropFirst(9).prefix { $0 != "(" }) })
        let differing = declared.symmetricDifference(Self.names(StoredWorkTable.commands))
        #expect(declared.count > 90 && differing.isEmpty, "update StoredWorkTable.commands: \(differing.sorted())")
    }

    @Test func `every record or command that keeps the limits of its author has a test`() throws {
        for row in StoredWorkTable.records + StoredWorkTable.commands {
            guard case .limited(let path) = row.verdict else { continue }
            #expect(try Repository.text(path).contains("a limited token stored"), "\(row.names)")
        }
    }

    @Test func `every kind of work is registered and has a case`() async throws {
        let kinds = (StoredWorkTable.records + StoredWorkTable.commands).flatMap { row -> [String] in
            if case .work(let kinds) = row.verdict { kinds } else { [] }
        }
        expectEqual(Set(kinds), Set(StoredWorkCase.all.map(\.kind)))
        try await withSimulatedNode { node in expectEqual(Set(node.backend.grants.kinds), Set(kinds)) }
    }

    @Test(arguments: StoredWorkCase.all)
    func `work gets no privilege that an admin adds later, until the admin takes it over`(_ work: StoredWorkCase)
        async throws
    {
        try await WorkScene.run(namespace: work.namespace, without: work.without) { scene in
            try await work.store(scene)
            let stored = try await scene.grant(work.kind, work.name)
            #expect(stored.storedBy == "ci" && stored.state == .active, "\(stored)")
            if let raise = work.raise {
                #expect(try await work.runs(scene))
                try await raise(scene)
                try await expectEqual(scene.grant(work.kind, work.name).state, .paused)
                let hints = try await GrantReports(scene.backend).grantAlerts().compactMap(\.hint)
                #expect(hints.contains { $0.contains("auth grant take \(work.kind)/\(work.name)") }, "\(hints)")
                try await expectEqual(scene.takeOver(work.kind, work.name, by: scene.team), 403)
            }
            #expect(try await !work.runs(scene))
            try await expectEqual(scene.takeOver(work.kind, work.name, by: scene.admin), 200)
            // The team can still push to a source, so that keeps its limits.
            try await expectEqual(work.runs(scene), (work.kind != "source"))
            #expect(try await GrantReports(scene.backend).grantAlerts().isEmpty)
        }
    }

    @Test(arguments: StoredWorkCase.all)
    func `a revoked token pauses its work, unless that keeps an app or its data safe`(_ work: StoredWorkCase)
        async throws
    {
        try await WorkScene.run(namespace: work.namespace, without: work.without) { scene in
            try await work.store(scene)
            try await scene.revokeTeam()
            try await expectEqual(scene.grant(work.kind, work.name).state, (work.ending == .pauses ? .paused : .ended))
            let names = try await GrantReports(scene.backend).grantAlerts().map(\.name)
            expectEqual(names.contains("\(work.kind)/\(work.name)"), (work.ending != .continuesSilently))
            // The stored limits still apply.
            try await expectEqual(work.runs(scene), (work.ending != .pauses && work.raise != nil))
            try await expectEqual(scene.takeOver(work.kind, work.name, by: scene.admin), 200)
            try await expectEqual(scene.grant(work.kind, work.name).state, .active)
        }
    }
}
