// SPDX-License-Identifier: Apache-2.0
import Admission
import DaemonSupport
import Expectations
import Model
import Programs
import Raft
import TestSupport
import Testing

@testable import Compliance

struct ScanTests {
    private static let day: Int64 = 86_400_000

    /// Simulates months of deploys, manual scans, scanner failures and scheduled scans.
    @Test(arguments: UInt64(1)...3)
    func `the schedule covers every image in use, and results stay bounded and private`(seed: UInt64) {
        var random: SplitMix64 = SplitMix64(seed: seed)
        var settings: ScannerSettings = ScannerSettings()
        settings.every = "1d"
        var plan: ScanPlan = ScanPlan(settings: settings, records: [], uses: [])
        var now: Timestamp = Timestamp(milliseconds: 100 * Self.day)
        var faults: [String] = []
        func scan(_ digest: String, owner: String?) {
            var record: ScanRecord = ScanRecord(image: "r.test/a:1", digest: digest, owner: owner, attemptedAt: now)
            record.result = ScanResult(scannedAt: now, databaseUpdatedAt: now + -Int64(random.next() % 10) * Self.day)
            record.result?.packages = 1
            record.result?.counts.high = Int(random.next() % 2)
            record.error = random.next() % 5 == 0 ? "crashed" : nil
            let gone: [String] = plan.evictions(for: record) + [record.name]
            plan.records = plan.records.filter { !gone.contains($0.name) } + [record]
        }
        // The records start close to their limit, and one namespace close to its share.
        plan.records = (0..<495).map {
            ScanRecord(image: "r.test/a:1", digest: "old\($0)", owner: $0 % 5 == 0 ? "red" : nil, attemptedAt: now)
        }
        for step in 0..<20 {
            now = now + Int64(random.next() % UInt64(Self.day))
            let namespace: String = random.next() % 2 == 0 ? "red" : "blue"
            let use: ImageUse = ImageUse(
                kind: "app", key: ObjectKey(namespace: namespace, name: "a\(step)"), image: "r.test/a:1",
                digest: "new\(random.next() % 12)", owner: random.next() % 2 == 0 ? namespace : nil)
            plan.uses = plan.uses.suffix(5) + [use]
            scan("manual\(step)", owner: "red")
            for due in plan.due(now: now) { scan(due.digest ?? "", owner: due.owner) }

            let all: [ImageScan] = plan.scans(now: now)
            if all.contains(where: { $0.status == .unscanned }) { faults.append("\(step): an image has no scan") }
            if !plan.due(now: now).isEmpty { faults.append("\(step): a scan is due again") }
            if plan.records.count > ScanPlan.recordsMax { faults.append("\(step): too many records") }
            if plan.scans(in: "blue", now: now).contains(where: { $0.owner == "red" }) {
                faults.append("\(step): leak")
            }
            for item in all where item.status == .clean {
                let isSound: Bool = item.error == nil && item.result?.isOutdated(settings, now: now) == false
                if !isSound || item.result?.counts.high != 0 { faults.append("\(step): wrongly clean") }
            }
            let isWell: Bool = all.allSatisfy { $0.usedBy.isEmpty || $0.status == .clean }
            if plan.alerts(now: now).isEmpty != isWell { faults.append("\(step): wrong alerts") }
        }
        expectEqual(faults, [], "seed \(seed)")
    }

    @Test func `an outdated scan proves findings but not their absence`() {
        let cases: [(high: Int?, isOutdated: Bool, unscanned: VulnerabilityRule.Action?, action: String?)] = [
            (nil, false, nil, "deny"), (nil, false, .warn, "warn"), (0, false, nil, nil), (0, true, nil, "deny"),
            (0, true, .allow, "allow"), (1, true, .allow, "deny"), (1, false, .warn, "deny"),
        ]
        for item in cases {
            let time: Timestamp = Timestamp(milliseconds: 0)
            var result: ScanResult? = item.high == nil ? nil : ScanResult(scannedAt: time, databaseUpdatedAt: time)
            result?.counts.high = item.high ?? 0
            result?.counts.medium = 3
            var rule: VulnerabilityRule = VulnerabilityRule(failOn: .high)
            rule.unscanned = item.unscanned
            let scan: ScannedImage = ScannedImage(image: "a", result: result, isOutdated: item.isOutdated)
            let action: String? = rule.judge(scan)?.action.rawValue
            expectEqual(action, item.action, "\(item)")
        }
    }

    @Test func `the waiting scans of one namespace do not pass that of another`() async throws {
        let turns: FairSlots = Compliance.Scanner.turns(on: NodeID("turns"))
        let scheduled: FairSlots.Slot = try await turns.take(for: "", within: nil)
        defer { scheduled.release() }
        let running: FairSlots.Slot = try await turns.take(for: "team", within: nil)
        let order: [String] = try await withThrowingTaskGroup(of: (String, FairSlots.Slot).self) { group in
            for (count, queue) in ["team", "team", "team", "shop"].enumerated() {
                group.addTask { (queue, try await turns.take(for: queue, within: nil)) }
                try await eventually("the scan waits") { turns.waitingCount > count }
            }
            running.release()
            var served: [String] = []
            for try await (queue, turn) in group {
                served.append(queue)
                turn.release()
            }
            return served
        }
        expectEqual(order, ["team", "shop", "team", "team"])
    }
}
