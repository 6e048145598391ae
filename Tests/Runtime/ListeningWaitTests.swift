// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Testing

@testable import ContainerRuntime

struct ListeningWaitTests {
    @Test(.timeLimit(.minutes(1)))
    func `nobody waits for the ports of a process that has ended`() async throws {
        let process = try OwnedProcess("/bin/true", [])
        expectEqual(process.wait(), 0)
        let result = await ListeningWait.result(for: [.init(80)], of: process.pid, withinMilliseconds: 3_600_000)
        expectEqual(result.outcome, .failed)
    }
}
