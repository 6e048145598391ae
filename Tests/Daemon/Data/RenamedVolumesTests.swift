// SPDX-License-Identifier: Apache-2.0
import Expectations
import Foundation
import Model
import Store
import TestSupport
import Testing

@testable import SimulatedEffects
@testable import VolumeData

/// Directories that follow the names volumes have in the state.
@Suite struct RenamedVolumesTests {
    private let data = ObjectKey(name: "data"), notes = ObjectKey(name: "notes")

    private func state(_ changes: [Change]) throws -> StateMachine {
        let state = try StateMachine(path: nil)
        let all: [Change] =
            [.raiseLevel(RaiseLevel(level: .newest)), .putVolume(PutVolume(volume: data, node: "n"))] + changes
        for (index, change) in all.enumerated() {
            let command = Command(at: Timestamp(milliseconds: 1000), change: change)
            let applied = try state.apply([.init(index: UInt64(index) + 1, term: 1, command: command)])
            if case .refused(let problem) = applied.results.first?.outcome { throw problem }
        }
        return state
    }

    @Test func `whoever asks by either name has the files of before`() async throws {
        let directory = try TemporaryDirectory("renamed")
        defer { directory.remove() }
        let base = SimulatedVolumes(directory: directory.file("volumes"))
        let before = try await RenamedVolumes(base: base, state: state([])).ensure(data)
        try Data("mine".utf8).write(to: URL(fileURLWithPath: before.path + "/file"))

        let rename = Change.renameVolume(RenameVolume(volume: data, name: "notes"))
        let volumes = try RenamedVolumes(base: base, state: state([rename]))
        // A container that is started at that moment was told the old one.
        let late = try await volumes.ensure(data)
        #expect(try await volumes.ensure(notes) == late && late.path != before.path)
        try expectEqual(FileManager.default.contentsOfDirectory(atPath: late.path), ["file"])
        try await expectEqual(base.list(), [notes])
        try await volumes.delete(data)
        try await expectEqual(base.list(), [notes])

        // Once that is done, the old name is another volume's.
        let end = Change.renameVolume(RenameVolume(volume: data, name: "notes", isDone: true))
        let again = Change.putVolume(PutVolume(volume: data, node: "n"))
        let apart = try RenamedVolumes(base: base, state: state([rename, end, again]))
        try await expectEqual(apart.ensure(data).path, before.path)
        try await expectEqual(base.list(), [data, notes])
        #expect(try FileManager.default.contentsOfDirectory(atPath: before.path).isEmpty)
    }
}
