// SPDX-License-Identifier: Apache-2.0
internal import ClusterMembership
internal import DaemonSupport
internal import Logging
internal import Model
internal import Replication
internal import Store

/// The addresses this node starts with: those its state has, or those its configuration asks for while they can still change.
struct AddressPlan {
    let ranges: AddressRanges
    /// The state has other ranges than these and is to get them.
    let isMoving: Bool
    /// This node's share of the ranges the state has now.
    let subnet: IPv4Subnet
    /// Nil for a node that is alone.
    let overlay: OverlayEnd?
    /// Nil unless the node is in a cluster that was formed with join tokens.
    let endpoint: NodeEndpoint?
    /// Nil unless containers are to have IPv6.
    let twins: IPv6Twins?
    /// Nil while the configuration can still choose other ranges.
    let fixed: FixedRanges?

    /// - Throws: `DaemonError` when the ranges of the configuration cannot be used.
    init(
        _ configuration: DaemonConfiguration, _ cluster: PeerConfiguration?, _ identity: NodeIdentity,
        _ state: StateMachine, _ networking: any Networking, _ log: Logger
    ) async throws {
        let (meta, settings, nodes, apps, book) = try await state.read {
            (try $0.meta(), try $0.settings(), try $0.nodes(), try $0.apps().count, try $0.addressBook())
        }
        // A node that has just joined has an empty state: what it was told while it joined counts until the log has come.
        let joined = identity.joined
        let isNew = meta.clusterID.isEmpty
        let present = isNew ? joined?.ranges ?? .standard : meta.ranges
        var wanted = configuration.ranges(insteadOf: present)
        let mayChange = cluster == nil && apps == 0 || isNew && joined == nil
        fixed =
            mayChange
            ? nil
            : FixedRanges(
                isOfCluster: cluster != nil || joined != nil, areOthersWanted: wanted != present,
                dataDirectory: configuration.dataDirectory)
        if wanted != present, !mayChange {
            log.warning(
                "address ranges not changed: they can only change on a standalone node without apps",
                metadata: ["containers": "\(present.containers)", "services": "\(present.virtual)"])
            wanted = present
        }
        if let fault = wanted.fault { throw DaemonError(fault, hint: "check --container-subnet and --virtual-subnet") }
        // The members of a peer list must all start with the same ranges.
        if mayChange, cluster == nil { wanted = try await Self.free(wanted, configuration, networking, log) }
        ranges = wanted
        isMoving = wanted != present && !isNew
        // A node keeps the subnet it has: its peer list may have changed, or be gone when the node was recovered as the last of
        // its cluster. Without one, the members of a peer list get one /24 each, in the order of their ids.
        let order = cluster?.members.firstIndex { $0.id == identity.member } ?? 0
        subnet =
            nodes.first { $0.id == identity.id }?.subnet ?? joined?.subnet
            ?? IPv4Subnet(IPv4Address(value: wanted.containers.network.value + UInt32(order) << 8), prefix: 24)
        twins = configuration.givesIPv6 ? IPv6Twins(clusterID: identity.clusterID) : nil
        let port = isNew ? joined?.overlayPort ?? settings.overlayPort : settings.overlayPort
        // Before all of the log has come the state may say less than the node was told; and no cluster ever ceases to encrypt.
        let stage: EncryptionStage = joined.map { $0.isEncrypted == true ? .on : settings.encryptionStage } ?? .off
        var encryption =
            stage == .off ? nil : try ClusterFiles(dataDirectory: configuration.dataDirectory).ensureTrafficKey()
        encryption?.stage = stage
        overlay = joined.flatMap { IPv4Address($0.localAddress) }
            .map { book.adjust(OverlayEnd(address: $0, port: port, encryption: encryption), of: identity.id) }
        let used: [IPv4Address] = book.paths(from: identity.id).map(\.local)
        endpoint = await Self.endpoint(joined, used: used, ranges: wanted)
    }

    /// Replaces the ranges that the machine uses for something else, unless the configuration names them.
    private static func free(
        _ ranges: AddressRanges, _ configuration: DaemonConfiguration, _ networking: any Networking, _ log: Logger
    ) async throws -> AddressRanges {
        let chosen: AddressRanges = configuration.ranges(insteadOf: try await networking.freeRanges(insteadOf: ranges))
        if chosen != ranges {
            log.notice(
                "chose free address ranges, because this machine has a route into the usual ones",
                metadata: ["containers": "\(chosen.containers)", "services": "\(chosen.virtual)"])
        }
        return chosen
    }

    /// - Parameter used: this node's addresses on private networks. After a boot, a VPN's may not be there yet.
    private static func endpoint(
        _ joined: NodeFile.JoinedCluster?, used: [IPv4Address], ranges: AddressRanges
    ) async -> NodeEndpoint? {
        guard let joined, let address = IPv4Address(joined.advertise), let local = IPv4Address(joined.localAddress)
        else { return nil }
        let awaited: [IPv4Address] = address.isPublic || address != local ? used.sorted() : []
        var endpoint = NodeEndpoint(address: address, local: [local])
        for other in awaited + HostAddresses.offered(by: address, local: local) {
            guard !endpoint.local.contains(other), endpoint.local.count < NodeAddresses.addressesMax,
                !ranges.containers.contains(other), !ranges.virtual.contains(other)
            else { continue }
            // Another program on an optional address must not keep the node from starting.
            let (listeners, taken) = await NonceListener.listen(
                other, ports: [joined.peerPort, joined.apiPort], nonce: [])
            for listener in listeners { await listener.close() }
            if taken.isEmpty || HostAddresses.lacks(other.description) { endpoint.local.append(other) }
        }
        return endpoint
    }

    /// The network would refuse as well, but with the advice to choose other ranges.
    /// - Throws: `DaemonError` when the host has a route into ranges that cannot change.
    func checkFixedRanges(_ networking: any Networking) async throws {
        guard let fixed else { return }
        let conflicts: [Reason] = try await networking.conflicts(ranges)
        if let conflict = conflicts.first { throw fixed.error(conflict) }
    }

    /// - Parameter nameServerPort: nil when there is no name server.
    func network(nameServerPort: UInt16?) -> NodeNetwork {
        NodeNetwork(
            subnet: isMoving ? ranges.firstSubnet : subnet, ranges: ranges, overlay: overlay,
            nameServerPort: nameServerPort, twins: twins)
    }
}
