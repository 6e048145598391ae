// SPDX-License-Identifier: Apache-2.0
import TestSupport

extension BlackBox {
    /// A client that asks without a pause and writes down each answer, one connection each.
    struct SteadyClient {
        let process: ChildProcess
        let log: String

        init(_ side: TestNamespace, _ url: String, log: String) throws {
            let loop = """
                while :; do
                    curl --noproxy '*' -s -o /dev/null -m 5 -w '%{http_code} %{time_total}\\n' \(url) || echo "failed $?"
                done
                """
            process = try ChildProcess(side.prefix + ["bash", "-c", loop], log: log)
            self.log = log
        }

        /// One line a request, `200 <seconds>` for a good one.
        func stop() async throws -> [String] {
            try await process.kill9()
            return try await Shell.run(["cat", log]).checked().lines
        }
    }
}
