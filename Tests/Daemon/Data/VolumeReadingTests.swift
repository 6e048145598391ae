// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Store
import Testing

@testable import VolumeData

@Suite struct VolumeReadingTests {
    /// Elsewhere its directory would be made anew, and pass for a volume without files.
    @Test func `a volume is read only where the state says it is`() throws {
        let state = try StateMachine(path: nil)
        let (home, unused, gone) = (ObjectKey(name: "home"), ObjectKey(name: "unused"), ObjectKey(name: "gone"))
        let changes: [Change] = [
            .putVolume(PutVolume(volume: home, node: "n1")), .putVolume(PutVolume(volume: unused, node: nil)),
            .putVolume(PutVolume(volume: gone, node: "n1")), .deleteVolume(VolumeChange(volume: gone)),
        ]
        for (index, change) in changes.enumerated() {
            let command = Command(at: Timestamp(milliseconds: 1_700_000_000_000), change: change)
            _ = try state.apply([.init(index: UInt64(index + 1), term: 1, command: command)])
        }
        func fault(_ key: ObjectKey, on node: NodeID) throws -> Problem.Code? {
            do { try state.read { try $0.checkHome(of: key, is: node) } } catch let problem as Problem {
                return problem.code
            }
            return nil
        }
        try expectEqual(fault(home, on: "n1"), nil)
        try expectEqual(fault(home, on: "n2"), .conflict)
        try expectEqual(fault(unused, on: "n2"), nil)
        try expectEqual(fault(gone, on: "n1"), .notFound)
        try expectEqual(fault(ObjectKey(name: "never"), on: "n1"), .notFound)
    }
}
