// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Testing

@testable import Orchestrator

@Suite struct PullWaitTests {
    private let broken = Reason(.registryUnreachable, "the connection was lost")

    private func report(_ wait: inout PullWait, mebibytes: Int64, second: Int64) -> String? {
        let layer = PullProgress.Layer(digest: "sha256:a", receivedBytes: mebibytes << 20, sizeBytes: 100 << 20)
        let pull = PullProgress(image: "team//web:1", layers: [layer])
        return wait.advanced(pull, now: Timestamp(milliseconds: second * 1000))?.message
    }

    @Test func `a short pull is not reported, and a long one every few seconds`() {
        var wait = PullWait()
        expectEqual(report(&wait, mebibytes: 1, second: 0), nil)
        expectEqual(report(&wait, mebibytes: 100, second: 8), "pulling web:1: 100 of 100 MiB after 8 s")
        expectEqual(report(&wait, mebibytes: 100, second: 10), nil)
        expectEqual(report(&wait, mebibytes: 100, second: 16), "pulling web:1: 100 of 100 MiB after 16 s")
    }

    @Test func `attempts count as progress only while they get further`() {
        var wait = PullWait()
        _ = report(&wait, mebibytes: 1, second: 0)
        expectEqual(wait.failed(broken).cause, .pulling)
        for _ in 0..<3 { expectEqual(wait.failed(broken), broken) }
        expectEqual(report(&wait, mebibytes: 1, second: 60), nil)
        expectEqual(report(&wait, mebibytes: 2, second: 62), "pulling web:1: 2 of 100 MiB after 62 s")
    }
}
