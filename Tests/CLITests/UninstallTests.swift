// SPDX-License-Identifier: Apache-2.0
import Testing

@testable import CLI

@Suite struct UninstallTests {
    private func directory(_ file: String, _ environment: [String: String] = [:]) throws -> String {
        let terminal = FakeTerminal().terminal(FakeDaemon(), FakeTerminal.Options(environment: environment))
        return try UninstallCommand.directory(terminal, serviceVariables: file)
    }

    @Test func `the data directory is the one that the variables of the service name`() throws {
        let file: String = "HIVEMIND_DATA_DIR=/old\n HIVEMIND_DATA_DIR = \"/srv/my hive\" \n#HIVEMIND_DATA_DIR=/no\n"
        #expect(try directory(file) == "/srv/my hive")
        #expect(try directory("HIVEMIND_DATA_DIR=data", ["PWD": "/home/a"]) == "/data")
        #expect(try directory(file, ["HIVEMIND_DATA_DIR": "/mine"]) == "/mine")
    }
}
