// SPDX-License-Identifier: Apache-2.0
import Expectations
import FeatureAPI
import Model
import Raft
import Store
import Testing

@testable import Compliance

struct ComplianceTests {
    /// Simulates late and repeated requests, a target with outages, and leaders that crash before they store the cursor.
    @Test(arguments: UInt64(1)...10)
    func `a log target gets every audit entry with its final count`(seed: UInt64) async throws {
        var random = SplitMix64(seed: seed)
        let state = try StateMachine(path: nil)
        var now = Timestamp(milliseconds: 1_800_000_000_000)
        var index: UInt64 = 0
        func apply(_ change: Change) throws {
            index += 1
            _ = try state.apply([StateMachine.Input(index: index, term: 1, command: Command(at: now, change: change))])
        }
        let node = NodeRow(
            id: NodeID("node1"), name: "node1", member: 1, address: "127.0.0.1",
            subnet: AddressRanges.standard.firstSubnet, cpuMillis: 1, memoryBytes: 1, version: BuildInfo.version)
        try apply(.putNode(node))
        try apply(.raiseLevel(RaiseLevel(level: .newest)))
        var stored = AuditCursor(createdAt: now + -10_000)
        var received: Set<AuditEntry> = []
        for step in 0..<330 {
            let isCalm: Bool = step >= 300
            now = now + Int64.random(in: 0...(isCalm ? 5_000 : 600), using: &random)
            if !isCalm {
                let at: Timestamp = now + -Int64.random(in: 0...4_000, using: &random)
                let name: String = Int.random(in: 0..<20, using: &random) == 0 ? "other" : "web"
                let act = Act(at: at, actor: "ann", what: "exec", kind: "app", namespace: "default", name: name)
                try apply(.recordActs(RecordActs(acts: [act])))
            }
            let rows: [TimelineRow] = try await state.read { [at = stored.position] in
                try $0.auditEntries(after: at, limit: 7)
            }
            var next: AuditCursor = stored
            let entries: [AuditEntry] = next.take(rows, pruning: nil, namespaces: [], now: now)
            let luck: Int = isCalm ? 9 : Int.random(in: 0..<10, using: &random)
            if luck >= 2 { received.formUnion(entries) }
            if luck >= 4 { stored = next }
        }
        let all: [TimelineRow] = try await state.read { try $0.auditEntries(after: AuditPosition(), limit: 1_000) }
        let count: Int = received.reduce(0) { $0 + $1.times }
        #expect(received == Set(all.map { AuditEntry($0) }) && count == 300, "seed \(seed)")
    }

    @Test func `no CSV cell starts a formula`() {
        let cases: [String: String] = [
            "a-b": #""a-b""#, "=1": #""'=1""#, " +1": #"" '+1""#, "@a,\"b": #""'@a,""b""#, "a;-1": #""a;'-1""#,
        ]
        for (text, field) in cases { expectEqual(AuditEntry.field(text), field) }
    }

    @Test func `missing facts make a check unknown, and a long list keeps its most severe findings`() {
        var facts = ComplianceFacts(now: Timestamp(milliseconds: 0))
        var spec = ServiceSpec(name: "web", image: "web:1")
        spec.capabilitiesAdd = Array(repeating: "CAP_KILL", count: ComplianceReport.findingsMax) + ["CAP_SYS_ADMIN"]
        facts.workloads = [Workload(kind: .app, key: ObjectKey(name: "web"), spec: spec)]
        let report: ComplianceReport = facts.report()
        let unknown: [String] = report.checks.filter { $0.status == .unknown }.map(\.id)
        expectEqual(unknown, ["privileges.root", "scans.vulnerabilities"])
        #expect(report.omittedFindings == 1 && report.findings[0].evidence.hasSuffix("CAP_SYS_ADMIN"))
    }
}
