// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Testing

@testable import Store

@Suite struct AuditLogTests {
    private func command(_ actor: String, _ name: String, at milliseconds: Int64 = 0, condition: Precondition = .none)
        -> Command
    {
        let change = PutConfig(config: ObjectKey(name: "c"), data: "", condition: condition)
        var command = Command(at: Timestamp(milliseconds: 1_800_000_000_000 + milliseconds), change: .putConfig(change))
        command.act = Act(
            at: Timestamp(milliseconds: 0), actor: actor, what: "put", kind: "config", namespace: "default", name: name)
        command.act?.source = "token:\(actor)"
        return command
    }

    private func records(after commands: [Command]) throws -> [TimelineRow] {
        let fixture = try StateFixture()
        try fixture.rise()
        let inputs = commands.enumerated().map {
            StateMachine.Input(index: UInt64(fixture.log.count + $0.offset + 1), term: 1, command: $0.element)
        }
        _ = try fixture.state.apply(inputs)
        return try fixture.state.read { try $0.timeline(TimelineFilter(actsOnly: true, limit: 100_000)) }
    }

    @Test func `the address of a client is encoded and stored, and tells repeats apart`() throws {
        var commands: [Command] = []
        for address in ["192.0.2.1", "192.0.2.1", "2001:db8::1"] {
            var one: Command = command("ada", "c")
            one.act?.address = address
            commands.append(try Command(decoding: one.encoded()))
        }
        let rows: [TimelineRow] = try records(after: commands).sorted { $0.index < $1.index }
        expectEqual(rows.map(\.address), ["192.0.2.1", "2001:db8::1"])
        expectEqual(rows.map(\.times), [2, 1])
    }

    @Test func `a command keeps its audit record through encoding, and a cut one is unknown`() throws {
        var audited = command("ann", "é")
        audited.request = "r1"
        let bytes = try audited.encoded()
        try expectEqual(Command(decoding: bytes), audited)
        for count in 0..<bytes.count {
            #expect(throws: Command.Unknown.self) { try Command(decoding: Array(bytes.prefix(count))) }
        }
    }

    @Test func `only a change that took effect is recorded, and repeats within a second are counted`() throws {
        let rows = try records(after: [
            command("ann", "a"), command("ann", "a", at: 500), command("ann", "refused", at: 600, condition: .absent),
            command("ann", "a", at: 5_000),
        ])
        expectEqual(rows.map(\.name), ["a", "a"])
        expectEqual(rows.map(\.times), [1, 2])
    }

    @Test func `a flood by one token pushes out no record of another`() throws {
        let rows = try records(after: [command("ann", "kept")] + (0..<24_600).map { command("flood", "n\($0)") })
        #expect(rows.contains { $0.actor == "ann" })
        #expect((AuditTable.shareMax..<AuditTable.shareMax + 100).contains(rows.count))
        #expect(rows.contains { $0.name == "n24599" } && !rows.contains { $0.name == "n0" })
    }

    @Test func `a full log cuts its largest shares to the same size`() {
        let counts = ["a/app": 10, "b/app": 900, "c/config": 5_000]
        expectEqual(AuditTable.kept(of: counts, recordsMax: 1_010), ["a/app": 10, "b/app": 500, "c/config": 500])
        expectEqual(AuditTable.kept(of: ["a/refused": 5_000]), ["a/refused": AuditTable.refusalsMax])
    }
}
