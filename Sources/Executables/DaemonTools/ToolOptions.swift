// SPDX-License-Identifier: Apache-2.0
internal import Console
internal import DaemonSupport
internal import DaemonVerbs
internal import Model
internal import OfflineTools

extension OfflineOptions {
    func directory(_ terminal: Terminal) -> String {
        terminal.absolutePath(
            dataDir ?? terminal.setting("HIVEMIND_DATA_DIR") ?? DaemonConfiguration.standardDataDirectory)
    }
}

extension RestoreOptions {
    func options(_ terminal: Terminal) throws -> RestorationOptions {
        RestorationOptions(
            node: node, advertise: advertise, peerPort: peerPort, apiPort: apiPort,
            recoveryCode: try recoveryCodeFile.map { try Self.code(in: $0, terminal) }, newAuthority: newAuthority)
    }

    static func code(in file: String, _ terminal: Terminal) throws -> String {
        let bytes = try terminal.readSecret("recovery code", from: InputSource(argument: file))
        return String(utf8: bytes.prefix(1_024))
    }
}
