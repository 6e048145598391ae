// SPDX-License-Identifier: Apache-2.0
internal import FleetProtocol
internal import Synchronization

/// Sends what a running command prints to the hub, once a second. The result never depends on it.
final class CommandOutput: Sendable {
    private let unsent: Mutex<[UInt8]> = Mutex([])

    func append(_ text: String) {
        unsent.withLock { $0 = Array(($0 + text.utf8).suffix(PartialOutput.bytesMax)) }
    }

    /// Returns when its task is cancelled, or when the hub lacks the call.
    func send(to hub: HubConnection, command id: String) async {
        while (try? await Task.sleep(for: .seconds(1))) != nil {
            let bytes = unsent.withLock { exchange(&$0, with: []) }
            guard !bytes.isEmpty else { continue }
            do { try await hub.report(PartialOutput(String(decoding: bytes, as: UTF8.self)), of: id) } catch {
                // After any other failure only this piece is lost. Sending it again could show it twice.
                if let status = (error as? FleetPlan.Failure)?.status, status < 500, status != 429 { return }
            }
        }
    }
}
