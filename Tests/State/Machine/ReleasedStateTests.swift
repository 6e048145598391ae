// SPDX-License-Identifier: Apache-2.0
import Expectations
import Foundation
import Model
import Raft
import RaftLog
import Store
import TestSupport
import Testing

/// This version and the previous release apply the same log side by side, so each command must do the same in both.
@Suite struct ReleasedStateTests {
    private static let version = FeatureLevel.previous.release

    static func entries(_ path: String) throws -> [Entry] {
        let log = try LogFile(directory: try POSIXLogDirectory(path: path), minimumIndex: 0)
        let end = log.extent.last.index + 1
        var entries: [Entry] = []
        while UInt64(entries.count) + 1 < end {
            entries += try log.entries(UInt64(entries.count) + 1..<end, bytesMax: 1 << 20)
        }
        return entries
    }

    private static func lines(_ name: String) throws -> [String] {
        try String(contentsOfFile: Released.file(version, name), encoding: .utf8).split(separator: "\n")
            .map(String.init)
    }

    /// A refusal changes no row, so the state does not show its text. A missing `refusals.txt` is written, once.
    /// The text may be reworded, so only the index and the code count.
    private static func compareRefusals(_ results: [Applied]) throws {
        let found = results.compactMap { result -> String? in
            guard case .refused(let problem) = result.outcome else { return nil }
            return "\(result.index) \(problem.code.rawValue): \(problem.detail) | \(problem.hint ?? "no hint")"
                .replacing("\n", with: " ")
        }
        let path = Released.file(version, "refusals.txt")
        guard FileManager.default.fileExists(atPath: path) else {
            try found.map { "\($0)\n" }.joined().write(toFile: path, atomically: true, encoding: .utf8)
            throw TestFailure("wrote \(path): review and commit it")
        }
        func compared(_ lines: [String]) -> Set<Substring> {
            Set(lines.map { line in line.prefix { $0 != ":" } })
        }
        expectEqual(compared(found).symmetricDifference(compared(try lines("refusals.txt"))).sorted(), [])
    }

    /// Applies the log of the node `alpha` to a new state, which must equal the state that the node has left.
    private static func replay(_ directory: TemporaryDirectory) async throws
        -> (inputs: [StateMachine.Input], results: [Applied])
    {
        let kept = try StateMachine(path: directory.file("alpha/state.sqlite"))
        try await expectEqual(kept.read { try $0.meta() }.level, .previous)
        let inputs = try entries(directory.file("alpha/log")).map { try StateMachine.Input($0) }
        let founder = try #require(try await kept.read { try $0.nodes() }.first { $0.name == "alpha" }).member
        let made = try StateMachine(path: nil, initialMembership: Membership(voters: [founder]))
        let results = try made.apply(inputs).results
        let (keptRows, madeRows) = (try await StateFixture.dump(kept), try await StateFixture.dump(made))
        // Rows may differ in the text that the digest skips.
        try expectEqual(kept.digest(), made.digest(), "\(Set(keptRows).symmetricDifference(madeRows).sorted())")
        for entry in try entries(directory.file("alpha/log")) {
            guard case .command(let command) = try StateMachine.Input(entry).content else { continue }
            try expectEqual(entry.payload, command.encoded(), "\(command)")
            expectEqual(command.change.level, .previous, "\(command)")
        }
        return (inputs, results)
    }

    private static func name(_ change: Change) -> String { String("\(change)".prefix { $0 != "(" }) }

    @Test func `the log of the previous release leads to the state that it had`() async throws {
        try await Released.withData(of: Self.version) { directory in
            let (inputs, results) = try await Self.replay(directory)
            try Self.compareRefusals(results)
            var kinds: Set<String> = []
            for case .command(let command) in inputs.map(\.content) { kinds.insert(Self.name(command.change)) }
            // Or the record says little.
            #expect(kinds.count >= 70, "\(kinds.sorted())")
            let added = try Self.lines("commands.txt").map { $0.split(separator: " ").map(String.init) }
                .filter { $0[0] == "\(FeatureLevel.previous.rawValue)" }.map { $0[1] }
            #expect(!added.isEmpty && kinds.isSuperset(of: added), "steps.txt must reach every new command")
        }
    }

    /// Simulated nodes copy no files, so only this log has backups and restores that succeed.
    @Test func `the log of a node that lost and restored data leads to the state that it had`() async throws {
        try await Released.withArchive("data-ids", of: Self.version) { directory in
            let codes = try await Self.replay(directory).results.compactMap { result -> Problem.Code? in
                guard case .refused(let problem) = result.outcome else { return nil }
                return problem.code
            }
            #expect(codes.contains(.conflict), "a volume with foreign data cannot be deleted")
        }
    }

    /// The recorded logs lack some rare kinds. `commands.txt` has every kind: its level, its name, and its bytes in Base64.
    @Test func `every released kind of command keeps its bytes, and a new one needs the newest level`() throws {
        var released: Set<String> = []
        for recorded in try Self.lines("commands.txt") {
            let bytes = try #require(recorded.split(separator: " ").last.flatMap { Data(base64Encoded: String($0)) })
            let command = try Command(decoding: Array(bytes))
            expectEqual(command.change.level, .previous, "\(recorded)")
            released.insert(Self.name(command.change))
            // A rise to an old level is read as one to the previous level.
            if case .raiseLevel = command.change { continue }
            try expectEqual(command.encoded(), Array(bytes), "\(recorded)")
        }
        for change in CommandTests.changes where change.level == .previous {
            let bytes = Data(try Command(at: Timestamp(milliseconds: 0), change: change).encoded())
            let line = "\(change.level.rawValue) \(Self.name(change)) \(bytes.base64EncodedString())"
            #expect(released.contains(Self.name(change)), "a new command needs the newest level: \(line)")
        }
    }

    @Test func `a member does not apply a log that an old release started from its first entry`() async throws {
        try await Released.withData(of: Self.version) { directory in
            let inputs = try Self.entries(directory.file("alpha/log")).map { try StateMachine.Input($0) }
            let member = try StateMachine(path: nil, initialMembership: Membership(voters: [1, 2, 3]))
            #expect(throws: StateMachine.Failure.self) { try member.apply(inputs) }
            try await expectEqual(member.read { try $0.meta() }.appliedIndex, 0)
        }
    }
}
