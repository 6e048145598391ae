// SPDX-License-Identifier: Apache-2.0
import APIClient
import Expectations
import Testing

struct DeletionTests {
    @Test func `a deletion prompts once, and continues after a name that fails`() async {
        let daemon = FakeDaemon().on("DELETE /v1/volumes/b", .empty)
        let result = await hivemind(
            "volume", "rm", "a", "b", daemon: daemon, options: .init(isTTY: true, answers: ["y"]))
        #expect(result.err.hasPrefix("delete volumes `a`, `b` and their data? [y/N] "))
        expectEqual(daemon.log, ["DELETE /v1/volumes/a", "DELETE /v1/volumes/b"])
        expectEqual(result.out, "volume `b` deleted\n")
        expectEqual(result.status, CLIExitStatus.notFound.rawValue)
    }

    @Test func `a single missing object is an error before the prompt`() async {
        let daemon = FakeDaemon()
        let result = await hivemind("secret", "rm", "a", daemon: daemon, options: .init(isTTY: true, answers: ["y"]))
        expectEqual(daemon.log, ["GET /v1/secrets/a"])
        #expect(!result.err.contains("[y/N]"))
        expectEqual(result.status, CLIExitStatus.notFound.rawValue)
    }
}
