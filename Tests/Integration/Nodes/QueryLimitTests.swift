// SPDX-License-Identifier: Apache-2.0
import Expectations
import TestSupport
import Testing

extension BlackBox {
    @Suite struct QueryLimits {
        @Test func `one SQL query is limited in time and memory, and holds up no other`() async throws {
            try await withTestDaemon("query", ["--runtime", "simulated"]) { daemon in
                // One call of a function, which SQLite cannot interrupt.
                let endless = "select instr(printf('%.*c', 8000000, 'a'), printf('%.*c', 4000000, 'a') || 'b')"
                let start = ContinuousClock.now
                async let slow = daemon.cli("query", endless)
                #expect(try await daemon.cli("query", "select 41 + 1").checked().stdout.contains("42"))

                // Random bytes take so long on busy CPUs that the time limit can come first.
                func row(of columns: Int) -> String {
                    "select "
                        + (1...columns).map { "cast(zeroblob(\(7_000_000 + $0)) || x'00' as blob)" }.joined(
                            separator: ", ")
                }
                let wide = try await daemon.cli("query", row(of: 60))
                #expect(wide.status == 2 && wide.stderr.contains("MiB of memory"), "\(wide)")
                let cut = try await daemon.json("query", row(of: 2))
                #expect(cut["rows"].array.isEmpty)
                expectEqual(cut["truncated"].bool, true)

                let stopped = try await slow
                #expect(stopped.stderr.contains("ran longer than 5 s"), "\(stopped)")
                #expect(ContinuousClock.now - start < .seconds(30))
            }
        }
    }
}
