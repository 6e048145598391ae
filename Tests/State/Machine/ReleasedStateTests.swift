// SPDX-License-Identifier: Apache-2.0
import Expectations
import Foundation
import Model
import Raft
import RaftLog
import Store
import TestSupport
import Testing

/// State, log and snapshots of released programs open whole, and go on.
@Suite struct ReleasedStateTests {
    private static func entries(_ path: String) throws -> [Entry] {
        let log = try LogFile(directory: try POSIXLogDirectory(path: path), minimumIndex: 0)
        let end = log.extent.last.index + 1
        var entries: [Entry] = []
        while UInt64(entries.count) + 1 < end {
            entries += try log.entries(UInt64(entries.count) + 1..<end, bytesMax: 1 << 20)
        }
        return entries
    }

    private static func lines(_ version: String, _ name: String) throws -> [String] {
        try String(contentsOfFile: Released.file(version, name), encoding: .utf8).split(separator: "\n")
            .map(String.init)
    }

    /// A refusal changes no row, so the state does not show its text. A missing `refusals.txt` is written, once.
    /// From level 7 on the text may be reworded, so only the index and the code count.
    private static func compareRefusals(_ results: [Applied], with version: String) throws {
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
            Set(lines.map { line in line.prefix { $0 != ":" || FeatureLevel.known(to: version) < .level7 } })
        }
        expectEqual(compared(found).symmetricDifference(compared(try lines(version, "refusals.txt"))).sorted(), [])
    }

    /// Applies the log of the node `alpha` to a new state, which must equal the state that the node has left.
    private static func replay(_ directory: TemporaryDirectory, of version: String) async throws
        -> (inputs: [StateMachine.Input], results: [Applied])
    {
        let kept = try StateMachine(path: directory.file("alpha/state.sqlite"))
        let level = FeatureLevel.known(to: version)
        try await expectEqual(kept.read { try $0.meta() }.level, level)
        let inputs = try entries(directory.file("alpha/log")).map { try StateMachine.Input($0) }
        let founder = try #require(try await kept.read { try $0.nodes() }.first { $0.name == "alpha" }).member
        let made = try StateMachine(path: nil, initialMembership: Membership(voters: [founder]))
        let results = try made.apply(inputs).results
        let (keptRows, madeRows) = (try await StateFixture.dump(kept), try await StateFixture.dump(made))
        let different = Set(keptRows).symmetricDifference(madeRows).sorted()
        // From level 7 on, rows may differ in the text that the digest skips.
        #expect(different == [] || level >= .level7)
        try expectEqual(kept.digest(), made.digest(), "\(different)")
        return (inputs, results)
    }

    private static func compareEncodings(in directory: TemporaryDirectory, of version: String) throws {
        for entry in try entries(directory.file("alpha/log")) {
            guard case .command(let command) = try StateMachine.Input(entry).content else { continue }
            try expectEqual(entry.payload, command.encoded(), "\(command)")
            #expect(command.change.level <= .known(to: version), "\(command)")
        }
    }

    /// What a command of a released program does is part of its level: members of both versions apply it side by side.
    @Test(arguments: Released.versions)
    func `the log of a released program leads to the state it had`(version: String) async throws {
        try await Released.withData(of: version) { directory in
            let (inputs, results) = try await Self.replay(directory, of: version)
            try Self.compareRefusals(results, with: version)
            var kinds: Set<String> = []
            for case .command(let command) in inputs.map(\.content) {
                kinds.insert(String("\(command.change)".prefix { $0 != "(" }))
            }
            // Or the record says little.
            #expect(kinds.count >= (version == "0.1.0" ? 25 : 70), "\(kinds.sorted())")
            let level = FeatureLevel.known(to: version)
            guard level >= .level6 else { return }
            let added = try Self.lines(version, "commands.txt").map { $0.split(separator: " ").map(String.init) }
                .filter { $0[0] == "\(level.rawValue)" }.map { $0[1] }
            #expect(!added.isEmpty && kinds.isSuperset(of: added), "steps.txt must reach every new command")
        }
    }

    /// Simulated nodes copy no files, so only this log has backups and restores that succeed.
    @Test(arguments: Released.versions(with: "data-ids.tar.xz"))
    func `the log of a released node that lost and restored data leads to the state it had`(version: String)
        async throws
    {
        try await Released.withArchive("data-ids", of: version) { directory in
            let codes = try await Self.replay(directory, of: version).results.compactMap { result -> Problem.Code? in
                guard case .refused(let problem) = result.outcome else { return nil }
                return problem.code
            }
            #expect(codes.contains(.conflict), "a volume with foreign data cannot be deleted")
            try Self.compareEncodings(in: directory, of: version)
        }
    }

    @Test(arguments: Released.versions)
    func `a state of a released program rises and goes on`(version: String) async throws {
        try await Released.withData(of: version) { directory in
            let state = try StateMachine(path: directory.file("alpha/state.sqlite"))
            let before = try await StateFixture.dump(state)
            let meta = try await state.read { try $0.meta() }
            func apply(_ offset: UInt64, _ change: Change) throws -> Applied.Outcome? {
                let command = Command(at: meta.logTime, change: change)
                return try state.apply([
                    .init(index: meta.appliedIndex + offset, term: meta.appliedTerm, command: command)
                ])
                .results.first?.outcome
            }
            let raise = Change.raiseLevel(RaiseLevel(level: .newest))
            guard case .refused(let problem)? = try apply(1, raise) else {
                throw TestFailure("a node that does not know the level was left behind")
            }
            #expect(problem.detail.contains("`alpha` runs \(version)"))
            var node = try #require(try await state.read { try $0.nodes() }.first)
            node.version = FeatureLevel.newest.release
            try expectEqual(apply(2, .putNode(node)), .done(.changed))
            try expectEqual(apply(3, raise), .done(.changed))
            try expectEqual(apply(4, .setNetwork(SetNetwork(overlayPort: 4_795))), .done(.changed))
            let again = try StateMachine(path: directory.file("alpha/state.sqlite"))
            try await expectEqual(again.read { try $0.meta() }.level, .newest)
            try await expectEqual(again.read { try $0.settings() }.overlayPort, 4_795)
            // Everything else is as it was, although a later level may append columns.
            let after = Set(try await StateFixture.dump(again))
            let gone = before.filter { row in
                !after.contains(row) && !after.contains { $0.utf8.starts(with: (row.dropLast() + ", ").utf8) }
            }
            #expect(
                gone.allSatisfy { row in ["meta ", "nodes ", "settings "].contains(where: row.hasPrefix) }, "\(gone)")
        }
    }

    /// A change to a released schema step would give upgraded nodes and new nodes different tables.
    @Test(arguments: Released.versions)
    func `the schema of a released level is unchanged`(version: String) async throws {
        try await Released.withData(of: version) { directory in
            let released = try StateMachine(path: directory.file("alpha/state.sqlite"))
            let fixture = try StateFixture(withNode: false)
            try fixture.apply(.raiseLevel(RaiseLevel(level: .known(to: version))))
            let definitions = "SELECT sql FROM sqlite_master WHERE sql IS NOT NULL ORDER BY name"
            let (old, new) = (try await released.query(definitions), try await fixture.state.query(definitions))
            #expect(old.rows.count > 20)
            expectEqual(old.rows.filter { !new.rows.contains($0) }, [], "changed or removed")
            expectEqual(new.rows.filter { !old.rows.contains($0) }, [], "additions belong in `Schema.unreleased`")
        }
    }

    @Test(arguments: Released.versions)
    func `the commands in a released log are encoded as they were`(version: String) async throws {
        try await Released.withData(of: version) { try Self.compareEncodings(in: $0, of: version) }
    }

    /// The recorded logs lack some rare kinds. `commands.txt` has every kind: its level, its name, and its bytes in Base64.
    @Test func `every kind of command in a released level keeps its bytes and its level, and none is added`() throws {
        let version = try #require(Released.versions.last)
        func name(_ change: Change) -> String { String("\(change)".prefix { $0 != "(" }) }
        func line(_ command: Command) throws -> String {
            "\(command.change.level.rawValue) \(name(command.change)) \(Data(try command.encoded()).base64EncodedString())"
        }
        var released: Set<String> = []
        for recorded in try Self.lines(version, "commands.txt") {
            let bytes = try #require(recorded.split(separator: " ").last.flatMap { Data(base64Encoded: String($0)) })
            let command = try Command(decoding: Array(bytes))
            try expectEqual(line(command), recorded)
            released.insert(name(command.change))
        }
        for change in CommandTests.changes where change.level <= .known(to: version) {
            let added = try line(Command(at: Timestamp(milliseconds: 0), change: change))
            #expect(released.contains(name(change)), "a new command needs the newest level in `Change.level`: \(added)")
        }
    }

    @Test(arguments: Released.versions)
    func `snapshots of a released program are put in force, and ours are of its form until the level rises`(
        version: String
    ) async throws {
        try await Released.withData(of: version) { directory in
            let theirs = try SnapshotStore(path: directory.file("alpha/snapshots"))
            let newest = try #require(theirs.newest)
            let state = try StateMachine(path: directory.file("new"))
            try expectEqual(state.install(newest, from: theirs), newest.meta)
            #expect(try state.read { try $0.apps() }.map(\.key.name).contains("web"))
            let ours = try SnapshotStore(path: directory.file("ours"))
            let taken = try ours.take(from: state, at: Timestamp(milliseconds: 0))
            expectEqual(taken.schemaVersion, newest.schemaVersion)
            expectEqual(taken.schemaVersion, FeatureLevel.known(to: version).rawValue)
        }
    }
}
