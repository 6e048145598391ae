// SPDX-License-Identifier: Apache-2.0
import APIClient
import Expectations
import Testing

@testable import DaemonTools
@testable import DaemonVerbs

@Suite struct UninstallTests {
    private func directory(_ environment: [String: String]) throws -> String {
        let terminal = FakeTerminal().terminal(FakeDaemon(), FakeTerminal.Options(environment: environment))
        return try UninstallCommand.directory(terminal, script: "/no/such/script")
    }

    @Test func `the data directory is the one that the caller's variables name`() throws {
        try expectEqual(directory(["HIVEMIND_DATA_DIR": "/mine"]), "/mine")
    }

    @Test func `containers are found to be stopped though another setting of the daemon is wrong`() throws {
        let environment = ["HIVEMIND_DATA_DIR": "/mine", "HIVEMIND_LISTEN": "nowhere at all"]
        let terminal = FakeTerminal().terminal(FakeDaemon(), FakeTerminal.Options(environment: environment))
        try expectEqual(AdminStopContainers.directory(nil, terminal), "/mine")
    }

    @Test func `no data directory is guessed where the script names none`() {
        #expect(throws: CLIError.self) { try directory([:]) }
    }
}
