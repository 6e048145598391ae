// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import DaemonSupport
internal import DaemonVerbs
internal import OfflineTools

extension AdminAnswerNames: DaemonTool {
    func perform() async throws {
        do { try await NameStandIn.run(state: state, sockets: sockets, file: file) } catch let error as DaemonError {
            throw CLIError(.usage, error.message, hint: error.hint)
        }
    }
}
