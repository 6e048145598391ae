// SPDX-License-Identifier: Apache-2.0
import FoundationEssentials
import Model
import TestSupport
import Testing

@testable import ContainerRuntime

extension ContainerdTests {
    /// Deleting an app in a crash loop cancels a start at an arbitrary moment.
    @Test func `a start that is cancelled at any moment leaves nothing behind`() async throws {
        try await ContainerdFixture.run { fixture in
            let runtime = fixture.runtime
            func startAndRemove(_ name: String, cancellingAfter delay: Duration?) async throws -> Duration {
                let spec = fixture.spec(name, ["/bin/sleep", "1000"])
                let began = ContinuousClock.now
                let start = Task { try await runtime.start(spec) }
                if let delay {
                    try await Task.sleep(for: delay)
                    start.cancel()
                }
                let started = try? await start.value
                let duration = began.duration(to: .now)
                if started != nil { try await runtime.remove(spec.id) }
                try await runtime.removeFiles(task: spec.task)
                return duration
            }
            _ = try await startAndRemove("first", cancellingAfter: nil)
            let whole = try await startAndRemove("timed", cancellingAfter: nil)
            // The calls at the beginning of a start are the shortest, so the delays are denser there.
            for step in 0..<30 {
                _ = try await startAndRemove("cancelled\(step)", cancellingAfter: whole * (step * step) / 900)
            }

            try await eventually("nothing is left", every: .milliseconds(200)) {
                var left = try await runtime.containers().map { "container \($0.id)" }
                left += try await runtime.tasksWithFiles().map { "snapshot \($0)" }
                left += runtime.remains.shims().filter { $0.id.hasPrefix("cancelled") }.map { "shim \($0.id)" }
                let paths = try await Shell.run(["find", fixture.directory, "/sys/fs/cgroup", "-name", "cancelled*"])
                left += paths.lines.filter { !$0.contains("/logs/") }
                guard left.isEmpty else { throw TestFailure("left behind: \(left)") }
                return true
            }
        }
    }
}
