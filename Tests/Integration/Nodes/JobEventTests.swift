// SPDX-License-Identifier: Apache-2.0
import Expectations
import TestSupport
import Testing

extension BlackBox {
    /// What programs hear of jobs while they run.
    @Suite struct JobEvents {
        @Test func `a job is heard of from its start over how far it is to its end`() async throws {
            try await withNode("jobevents") { daemon, registry in
                let image = try await registry.push(.hello)
                let follower = try ChildProcess(
                    daemon.node.prefix + [
                        "curl", "-sSN", "--unix-socket", daemon.socket, "http://node/v1/events?kind=job",
                    ], log: daemon.directory.file("events"))
                defer { follower.signalGroup(9) }
                func heard() -> String { (try? daemon.directory.read("events")) ?? "" }
                func types() -> [String] { heard().matches(of: /"type":"(job\.[a-z]+)"/).map { String($0.1) } }
                try await eventually("all that was is told") { heard().contains("event: live\n\n") }

                let script =
                    "for i in 10 50 90; do echo ::progress $i; sleep 3; done; echo ::progress 95 nearly; sleep 0.3; exit 1"
                let id = try await daemon.cli(
                    "job", "run", "load", "--no-wait", "--image", image, "--", "sh", "-c", script
                ).checked().lines[0]
                try await eventually("lists have it, too") {
                    try await daemon.ask("/v1/jobs").items.first?["progress"].int == 50
                }
                try await eventually("its end is told") { types().last == "job.failed" }
                let told = types()
                expectEqual(told.count { $0 == "job.started" }, 1, "\(told)")
                #expect(told.count { $0 == "job.progress" } >= 4, "\(told)")
                expectEqual(told.suffix(2), ["job.progress", "job.failed"], "\(told)")
                #expect(heard().contains(#""progress_text":"nearly""#))

                // Whoever comes later is told what happened, though the job has gone on since.
                let later = try await daemon.node.run(
                    "curl", "-sSN", "--max-time", "2", "--unix-socket", daemon.socket,
                    "http://node/v1/events?kind=job&after=0")
                let past = later.stdout.matches(of: /"type":"(job\.[a-z]+)"/).map { String($0.1) }
                expectEqual(past, ["job.created", "job.started", "job.failed"], "\(id): \(later)")
            }
        }
    }
}
