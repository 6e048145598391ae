// SPDX-License-Identifier: Apache-2.0
import Foundation
import TestSupport
import Testing

@Suite struct WeightsEndingTests {
    private func list(in path: String) throws -> [String] {
        let source: String = try Repository.text(path)
        return source.matches(of: /\["\.safetensors"[^\]]*\]/).map { String($0.output) }
    }

    /// The command line may not import the daemon's list.
    @Test func `the command line takes the files for weights that the daemon does`() throws {
        let daemon: [String] = try list(in: "Sources/Daemon/Orchestrator/WeightsMemory.swift")
        let command: [String] = try list(in: "Sources/CLI/Commands/Model/ModelServeCheck.swift")
        #expect(daemon.count == 1 && daemon == command)
    }
}
