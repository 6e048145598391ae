// SPDX-License-Identifier: Apache-2.0
import APIClient
import APIModel
import Expectations
import Model
import Testing

/// A deploy prints its address while the release is still watched, and its routes exist by then.
struct EarlyAddressTests {
    private static let deploy = ["app", "deploy", "web", "--image", "nginx", "--port", "8080:80"]

    /// Its rollout starts, is watched for two polls and then ends.
    private static func daemon(endingAs end: OperationView) -> FakeDaemon {
        var watched = Sample.operation(Sample.rollout(.running, updated: 3))
        watched.watchRemainingMs = 7_400
        watched.urls = ["https://a.example.com"]
        return DeployTests.daemon(Sample.rollout(.running, updated: 0))
            .on("GET /v1/operations/op1", .ok(watched), .ok(watched), .ok(end))
    }

    @Test func `the address and the remaining time are printed once`() async {
        let result = await hivemind(
            Self.deploy, daemon: Self.daemon(endingAs: Sample.operation(Sample.rollout(.succeeded))))
        let lines = result.err.split(separator: "\n")
        expectEqual(result.status, 0, "\(result)")
        #expect(
            result.err.contains("app `web` is ready at:\n  https://a.example.com\n  0.0.0.0:8080 -> 80/tcp"),
            "\(result)")
        expectEqual(
            lines.count { $0.hasPrefix("watching release 2 for 8 more seconds; Ctrl-C is safe") }, 1, "\(result)")
    }

    /// - Parameter latePolls: how often the rollout still runs after its watch period.
    @Test(arguments: [(0, 130...130), (1, 160...160), (20, 5_000...10_000)])
    func `the result is fetched when the watch period ends, and less often if it is late`(
        latePolls: Int, milliseconds: ClosedRange<Int>
    ) async {
        let daemon = DeployTests.daemon(Sample.rollout(.running, updated: 0))
        var watched = Sample.operation(Sample.rollout(.running, updated: 3))
        for remaining in [10] + [Int64](repeating: 0, count: latePolls) {
            watched.watchRemainingMs = remaining
            daemon.on("GET /v1/operations/op1", .ok(watched))
        }
        daemon.on("GET /v1/operations/op1", .ok(Sample.operation(Sample.rollout(.succeeded))))
        let fake = FakeTerminal()
        let result = await hivemind(Self.deploy, daemon: daemon, fake: fake)
        expectEqual(result.status, 0, "\(result)")
        #expect(milliseconds.contains(Int(fake.elapsed / .milliseconds(1))))
    }

    @Test func `the operation's notes are printed, and its failure fails the deploy`() async {
        var end = Sample.operation(Sample.rollout(.succeeded))
        end.notes = ["https://a.example.com routes to web:80"]
        end.failures = [Reason(.deadlineExceeded, "node `b` still serves the previous release")]
        let result = await hivemind(Self.deploy, daemon: Self.daemon(endingAs: end))
        #expect(result.status == 9 && result.err.contains("is deployed, but node `b` still serves"), "\(result)")
        #expect(result.err.contains("routes to web:80"), "\(result)")
    }
}
