// SPDX-License-Identifier: Apache-2.0
internal import FoundationEssentials
internal import Model
internal import Store
internal import TestSupport

/// A fleet of three nodes for the controllers that run on the leader. Their leases and retries need minutes of virtual
/// time, which would be too expensive in a large fleet. Times are milliseconds.
final class OperatorRun {
    let fleet: Fleet
    let machines: [Machine]
    private var hasFaults: Bool = false

    init(seed: UInt64) throws {
        fleet = try Fleet(seed: seed, size: Fleet.Size(nodes: 3))
        fleet.checksWorkloads = false
        for _ in 1...3 { fleet.addNode() }
        machines = fleet.machines.values.sorted { $0.id < $1.id }
        try wait(100)
    }

    func draw(_ range: ClosedRange<UInt64>) -> UInt64 { UInt64.random(in: range, using: &fleet.random) }

    func fault(oneIn count: Int) -> Bool { hasFaults && fleet.random.oneIn(count) }

    func after(_ delay: UInt64, _ body: @escaping () throws -> Void) { fleet.put(.call(body), after: delay) }

    func every(_ interval: UInt64, _ body: @escaping () throws -> Void) {
        after(interval) {
            try body()
            self.every(interval, body)
        }
    }

    /// The clocks of two leaders differ by up to ten minutes.
    func clock(of term: UInt64) -> (monotonic: Int64, wall: Timestamp) {
        let skew: Int64 = Int64(mix(fleet.seed, term) % 600_000)
        return (Int64(fleet.now) + skew, fleet.time + skew)
    }

    func wait(_ duration: UInt64) throws { _ = try fleet.run(milliseconds: duration) { false } }

    func expect(_ invariant: Invariant, _ goal: String, within limit: UInt64, _ isMet: () throws -> Bool) throws {
        guard try fleet.run(milliseconds: limit, until: isMet) else {
            throw Violation(invariant, "waited \(limit / 1_000) s for \(goal)")
        }
    }

    /// Replaces leaders, and cuts off nodes or their power. Returns when the last outage has ended.
    func injectFaults(for duration: UInt64) throws {
        hasFaults = true
        for _ in 0..<duration / 1_000 {
            if fault(oneIn: 30) { try fleet.changeLeader() }
            for machine in machines where machine.isUp && machine.isReachable && fault(oneIn: 40) {
                let kind: UInt64 = draw(0...3)
                if kind == 0 { machine.losePower() } else { (machine.hears, machine.isHeard) = (kind == 1, kind == 2) }
                after(draw(1_000...15_000)) { [fleet] in
                    (machine.isUp, machine.hears, machine.isHeard) = (true, true, true)
                    try fleet.catchUp(machine)
                }
            }
            try wait(1_000)
        }
        hasFaults = false
        try wait(15_000)
    }

    /// Writes as `CoreOwner.propose` does. A slow write often outlasts its leader, which forwards it to the next one.
    /// - Parameters:
    ///   - term: as `Authority.term`.
    ///   - done: gets nil if the outcome is unknown. After the deadline, the write may still commit.
    func write(
        _ change: Change, requiring term: UInt64? = nil, deadline: UInt64 = 6_000,
        done: @escaping (Applied.Outcome?) throws -> Void
    ) {
        let finish: (Applied.Outcome?) throws -> Void = firstResult(within: deadline, done)
        let isSlow: Bool = fault(oneIn: 5)
        if isSlow, fault(oneIn: 2) { after(1, fleet.changeLeader) }
        after(draw(isSlow ? 1_000...5_000 : 1...20)) { [self] in
            guard term ?? fleet.term == fleet.term else { return try finish(nil) }
            fleet.propose(change) { try finish(self.fault(oneIn: 12) ? nil : $0) }
        }
    }

    /// Returns a callback that passes on only its first result, or nil at the deadline.
    func firstResult<Value>(within deadline: UInt64, _ done: @escaping (Value?) throws -> Void) -> (Value?) throws ->
        Void
    {
        var isOpen: Bool = true
        func finish(_ value: Value?) throws {
            guard isOpen else { return }
            isOpen = false
            try done(value)
        }
        after(deadline) { try finish(nil) }
        return finish
    }
}

/// A copy of the one feature record of a run.
struct RecordCopy<Value: Codable & Sendable> {
    private let type: RecordType<NoKey, Value> = RecordType(
        "operator", namePrefix: "state", coding: .exact)
    private(set) var value: Value
    private var condition: Precondition = .absent

    init(_ value: Value) { self.value = value }

    mutating func refresh(_ view: StateView) throws {
        guard condition != .unchanged(try view.version(type, NoKey())), let row = try view.get(type) else { return }
        (value, condition) = (row.value, .version(row.version))
    }

    func replaced(by next: Value) throws -> Change {
        .changeRecords(ChangeRecords([try type.put(NoKey(), next, if: condition)]))
    }
}

/// - Parameter scenario: returns the number of failovers or deploys, which shows that the faults left room for work.
/// - Returns: the status of the process.
func runOperators(_ arguments: [String], counting noun: String, _ scenario: (OperatorRun) throws -> Int) -> Int32 {
    let (from, seeds) = (Simulate.number("--from", arguments, or: 1), Simulate.number("--seeds", arguments, or: 1))
    var (count, trace): (Int, UInt64) = (0, 0)
    for seed in from..<from + seeds {
        do {
            let run: OperatorRun = try OperatorRun(seed: seed)
            defer { run.fleet.dropCallbacks() }
            count += try scenario(run)
            trace ^= run.fleet.trace
        } catch {
            say("SEED=\(seed) \(error); replay: FROM=\(seed) SEEDS=1 scripts/simulate \(arguments[0])")
            return 1
        }
    }
    say("\(arguments[0]): \(seeds) seeds hold, \(count) \(noun), traces \(String(trace, radix: 16))")
    return 0
}
