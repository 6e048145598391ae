// SPDX-License-Identifier: Apache-2.0
internal import FoundationEssentials
package import Logging
internal import ServiceLifecycle
internal import UnixSignals

/// SIGHUP: certificate, key and authority are read again, for connections to come. Open ones stay as they are. A node
/// that has none goes on, too: whoever reloads every service of a machine does not mean to stop this one.
package struct CertificateReload: Service {
    package let transport: PeerTransport?
    package let log: Logger

    package init(transport: PeerTransport?, log: Logger) {
        self.transport = transport
        self.log = log
    }

    package func run() async throws {
        for await _ in await UnixSignalsSequence(trapping: .sighup).cancelOnGracefulShutdown() {
            guard let transport else {
                log.info("no certificates to reload: this is a standalone node")
                continue
            }
            do {
                try await transport.reloadCertificates()
                log.info(
                    "certificates reloaded",
                    metadata: ["valid until": "\(transport.certificateExpiry.formatted(.iso8601))"])
            } catch {
                log.error(
                    "cannot reload the certificates; keeping the previous ones", metadata: ["error": "\(error)"])
            }
        }
    }
}
