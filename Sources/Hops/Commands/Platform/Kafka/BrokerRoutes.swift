// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import BaseText
internal import HopsCluster
internal import HopsDrivers
internal import HopsModel
internal import HopsPlatform
internal import Model
internal import Synchronization

/// Reaches the brokers of a Hivemind cluster from outside it: each advertised address gets a port forward to its task.
final class BrokerRoutes: Sendable {
    private let bootstrap: ServiceAddress
    private let platform: Platform?
    private let forwarded = Mutex<[BrokerAddress: ServiceAddress]>([:])

    init(_ bootstrap: ServiceAddress, platform: Platform?) { (self.bootstrap, self.platform) = (bootstrap, platform) }

    @Sendable func route(_ broker: BrokerAddress) throws -> BrokerAddress {
        let isBootstrap = broker.host == bootstrap.host && broker.port == bootstrap.port
        guard let target = try isBootstrap ? bootstrap : forward(to: broker) else {
            // Such a name means something only in the cluster. Here it could resolve to an unrelated machine.
            let isLocal = [".internal", ".local", ".consul"].contains(where: broker.host.hasByteSuffix)
            guard isLocal || broker.host.hasBytePrefix("127.") || !broker.host.containsBytes(".") else { return broker }
            throw HopsError(.unreachable, "it names no single task of this namespace")
        }
        let (host, port) = try target.endpoint()
        return BrokerAddress(host: host, port: port)
    }

    func forwardingFailure() -> HopsError? {
        ([bootstrap] + forwarded.withLock { Array($0.values) }).compactMap { $0.forwardingFailure() }.first
    }

    private func forward(to broker: BrokerAddress) throws -> ServiceAddress? {
        if let known = forwarded.withLock({ $0[broker] }) { return known }
        guard let platform, let cluster = platform.cluster, let task = try task(named: broker.host, platform)
        else { return nil }
        let address = bootstrap.sibling(host: broker.host, port: broker.port) {
            try cluster.forward(app: task.app, task: "\(task.id)", port: broker.port, localPort: $0)
        }
        return forwarded.withLock { known in
            known[broker] = known[broker] ?? address
            return known[broker]
        }
    }

    /// The task with this IP address or DNS name, such as `2.kafka`, `10-210-0-5.kafka` or `broker1`.
    private func task(named host: String, _ platform: Platform) throws -> TaskView? {
        let namespace = try platform.namespace()
        let tasks = try platform.tasks()
        let labels = host.lowercased().splitBytes(at: ".")
        let addresses = [host, labels.first?.replacingBytes("-", with: ".")]
        if let task = tasks.first(where: { $0.address.map { addresses.contains("\($0)") } == true }) { return task }
        let replica = labels.first.flatMap { Int($0) }
        let name = Array(labels.dropFirst(replica == nil ? 0 : 1))
        let services = try platform.services().filter { service in
            let spellings = [service.hostName, "\(service.name).\(service.app).\(namespace).hive.internal"]
            return spellings.contains { !name.isEmpty && $0.splitBytes(at: ".").starts(with: name) }
                || service.spec.aliases?.contains(name.joined(separator: ".")) == true
        }
        // A short name means a service of the same app first.
        let own = services.filter { $0.app == bootstrap.workload?.app }
        let matches = tasks.filter { task in
            (own.isEmpty ? services : own).contains { $0.app == task.app && $0.name == task.service }
                && (replica == nil || task.replica == replica)
        }
        return matches.count == 1 ? matches[0] : nil
    }
}
