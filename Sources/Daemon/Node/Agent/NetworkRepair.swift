// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport
package import Logging
package import Model
internal import ServiceLifecycle
internal import Synchronization

/// Repairs the network of this node twice a second, and keeps what stops the traffic of its containers.
package final class NetworkRepair: Service {
    /// What somebody removed is back within two seconds.
    package static let interval = Duration.milliseconds(500)

    private let networking: any Networking
    private let names: any NameService
    private let isSimulated: Bool
    private let log: Logger
    private let found = Mutex<[Reason]>([])
    /// By which other nodes know this one; nil for a node that is alone.
    private let address: String?
    /// The cluster address, if NAT maps it to `address`.
    private let mappedFrom: String?

    package init(
        networking: any Networking, names: any NameService, address: String?, mappedFrom: String? = nil,
        isSimulated: Bool, log: Logger
    ) {
        self.isSimulated = isSimulated
        self.address = address
        self.mappedFrom = mappedFrom
        self.names = names
        self.networking = networking
        self.log = log
    }

    /// What the last look found, after an address that is missing now.
    package var obstacles: [Reason] {
        let known: [Reason] = found.withLock { $0 }
        guard let missing = missingAddress else { return known }
        return [missing] + known
    }

    /// Nil while the machine has the address that other nodes know it by.
    package var missingAddress: Reason? {
        guard let address, HostAddresses.lacks(address) else { return nil }
        let primary: String = HostAddresses.primary()
        let candidate: String = mappedFrom ?? (primary == HostAddresses.loopback ? "ADDRESS" : primary)
        return Reason(
            .networkFailed, "this machine does not have the address \(address), which it advertises to the cluster",
            hint: "if the machine has a new address, run `hivemind node set-address \(candidate)`; otherwise add the "
                + "old address again (`ip address add \(address)/PREFIX dev LINK`)", cause: .addressMissing)
    }

    package func run() async throws {
        await cancelWhenGracefulShutdown { [self] in
            var fault: String?
            var resolvers = HostResolvers()
            var round: Int = 0
            while !Task.isCancelled {
                do {
                    take(try await networking.tend())
                    fault = nil
                } catch is CancellationError {
                    return
                } catch {
                    let text = reason(for: error).message
                    if text != fault {
                        log.warning("cannot check or repair the network of this node", metadata: ["error": "\(text)"])
                    }
                    fault = text
                }
                // This is only for the log: the DNS server checks the file itself before it uses it.
                if round % 4 == 0, let settings = await resolvers.change(names) { tell(settings) }
                // Simulated names never have any.
                if resolvers.becameEmpty(), !isSimulated {
                    log.warning(
                        """
                        the host's resolv.conf lists no DNS server: containers cannot resolve names outside \
                        the cluster
                        """)
                }
                round += 1
                guard await Clock.tick(every: Self.interval) else { return }
            }
        }
    }

    private func tell(_ settings: HostResolvers.Settings) {
        let servers: String = settings.servers.isEmpty ? "none" : settings.servers.joined(separator: ",")
        let search: String = settings.searchDomains.isEmpty ? "none" : settings.searchDomains.joined(separator: ",")
        log.notice(
            "reloaded the host's resolv.conf after a change",
            metadata: ["servers": "\(servers)", "search": "\(search)"])
    }

    private func take(_ care: NetworkCare) {
        for line in care.restored {
            log.warning(
                "restored network configuration that had been removed from this node", metadata: ["change": "\(line)"])
        }
        for line in care.opened {
            log.notice("configured the host firewall to allow container traffic", metadata: ["change": "\(line)"])
        }
        let before = found.withLock { old in
            defer { old = care.obstacles }
            return old
        }
        guard before != care.obstacles else { return }
        for reason in care.obstacles where !before.contains(reason) {
            log.warning(
                "container traffic is blocked",
                metadata: ["reason": "\(reason.message)", "hint": "\(reason.hint ?? "-")"])
        }
        if care.obstacles.isEmpty { log.notice("container traffic is no longer blocked") }
    }
}
