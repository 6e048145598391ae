// SPDX-License-Identifier: Apache-2.0
internal import Backend
internal import DaemonSupport
internal import FoundationEssentials
internal import Glibc
internal import HTTPAPI
internal import Logging
internal import Model
internal import NodeUpgrade
internal import Programs

/// Keeps browsers logged in while the node restarts for `cluster init`, a new address or an upgrade.
struct PageHandover: Codable {
    /// Longer than the trial of an upgrade. An older file is from a restart that did not finish.
    private static let ageMillisecondsMax: Int64 = 900_000

    var savedAt: Timestamp
    var logins: PageSessions.Saved
    var port: Int?

    private static func path(_ dataDirectory: String) -> String { dataDirectory + "/page-logins.json" }

    static func save(_ backend: NodeBackend, _ listener: PageListener, in dataDirectory: String) {
        unlink(path(dataDirectory))
        guard let logins = backend.page.saved(now: Clock.now()) else { return }
        let handover = PageHandover(savedAt: Clock.now(), logins: logins, port: listener.knownPort)
        do { try replaceFile(path(dataDirectory), with: try JSON.encode(handover)) } catch {
            backend.log.warning("cannot keep the logins of the web UI", metadata: ["error": "\(error)"])
        }
    }

    static func restore(_ backend: NodeBackend, _ listener: PageListener, from dataDirectory: String) {
        guard let data = fileContents(path(dataDirectory)) else { return }
        // If a daemon on trial crashes, the old daemon needs the file.
        if !UpgradeProcess.isOnTrial { unlink(path(dataDirectory)) }
        guard let handover = try? JSON.decode(PageHandover.self, from: data),
            Clock.now() - handover.savedAt < ageMillisecondsMax
        else { return }
        backend.page.restore(handover.logins, now: Clock.now())
        if let port = handover.port { listener.reopen(on: port) }
    }
}
