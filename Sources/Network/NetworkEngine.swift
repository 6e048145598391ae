// SPDX-License-Identifier: Apache-2.0
internal import Glibc
internal import Model

/// All work on the kernel, one operation after the other on one thread of its own.
actor NetworkEngine {
    /// Tracked connections that the rules would no longer make.
    enum StaleFlows {
        case none
        /// Forgetting them waits for its turn on this thread.
        case due
        /// It has failed.
        case left
    }

    private let worker: WorkerThread
    let folder: NamespaceFolder
    private let ports = PortReservations()
    let relay = PortRelay()
    /// Ports that are not published by IPv6, with why.
    var unrelayed: [HostPort: String] = [:]
    private var opened: Handles?
    var node: NodeNetwork?
    /// Why containers have IPv4 alone although IPv6 is wanted.
    var twinless: Reason?
    /// What of the host leads into the ranges, as of the last look at its routes.
    var overlap: Reason?
    /// Nothing is left of a time with IPv6.
    private var isRidOfTwins = false
    /// This node's end of the overlay as `prepare` or `connect` last made it.
    private var overlay: OverlayDevice?
    /// Of the link everybody else is reached through.
    private var uplinkMTU: Int?
    /// What containers may send in one piece: as much as fits the overlay, or the way out of a node that is alone.
    private var mtu: Int? { overlay?.mtu ?? uplinkMTU }
    /// Node's end and address of every local container; read from the kernel by `prepare`.
    var attachments: [LinkName: IPv4Address] = [:]
    /// Containers that ended and were not removed yet, and whether the rules have left each out since.
    private var silent: [IPv4Address: Bool] = [:]
    private(set) var staleFlows = StaleFlows.none
    /// As given to `connect` last.
    var remotes: [RemoteNode] = []
    var isClosed = false
    var pace = RepairPace()
    var lastThoroughLook: ContinuousClock.Instant?
    var situation: NeededTraffic.Situation?
    /// Where this node's web proxy listens.
    var webPorts: [UInt16] = []
    var servesPublicDNS = false

    nonisolated var unownedExecutor: UnownedSerialExecutor { worker.asUnownedSerialExecutor() }

    init(worker: WorkerThread, dataDirectory: String) {
        self.worker = worker
        folder = NamespaceFolder(dataDirectory: dataDirectory)
    }

    func handles() throws(NetworkError) -> Handles {
        if let opened { return opened }
        if let refusal = worker.refusal { throw refusal }
        let handles = try Handles()
        opened = handles
        return handles
    }

    private func preparedNode() throws(NetworkError) -> NodeNetwork {
        guard let node else {
            throw NetworkError(
                .notFound, "the node's network is not set up yet", hint: "the daemon retries automatically")
        }
        return node
    }

    func prepare(_ wanted: NodeNetwork) throws(NetworkError) {
        let handles = try handles()
        var node = wanted
        try NodeSetup(node: node).ensure(handles.socket)
        try folder.ensure()
        attachments = try attachmentsInKernel(handles)
        twinless = prepareTwins(handles, node)
        if twinless != nil { node.twins = nil }
        // As an earlier run left it: the firewalls it asked have not changed.
        isClosed = isClosed || handles.firewall.holds(Ruleset(node: node, isClosed: true))
        try handles.firewall.ensureTable(ruleset(node), attachments: attachments)
        try NodeSetup.ensureTracking()
        // Known before the overlay is tried: without it, containers of this node still reach each other.
        let stage = self.node?.overlay?.encryptionStage
        self.node = node
        situation = nil
        _ = try ensureOverlay(handles, node)
        // Otherwise `look` would report the old entries as damage until the next `connect`.
        if let end = node.overlay, end.encryptionStage != stage, !remotes.isEmpty { _ = try connect(remotes) }
    }

    func ruleset(_ node: NodeNetwork, _ family: RuleFamily = .v4) -> Ruleset {
        // No rule depends on these, so their change must not replace the table.
        var node: NodeNetwork = node
        node.overlay?.mtuLimit = nil
        node.overlay?.usesSeveralAddresses = false
        node.overlay?.encryption = nil
        return Ruleset(node: node, isClosed: isClosed && family == .v4, family: family)
    }

    /// - Returns: why containers go on with IPv4 alone; nil when they have both, or are to have no other.
    private func prepareTwins(_ handles: Handles, _ node: NodeNetwork) -> Reason? {
        let known = handles.twins
        handles.twins = nil
        isRidOfTwins = false
        guard let twins = node.twins else { return nil }
        do throws(NetworkError) {
            if let obstacle = TwinSetup.obstacle(mtu: try expectedMTU(handles, node)) { return obstacle }
            let new = if let known, known.twins == twins { known } else { try TwinHandles(twins) }
            try TwinSetup(node: node, twins: twins).ensure()
            try new.firewall.ensureTable(ruleset(node, new.firewall.family), attachments: attachments)
            handles.twins = new
            return nil
        } catch {
            return Reason(
                .networkFailed, "containers on this node have IPv4 only: \(error.message)", hint: error.hint)
        }
    }

    /// Of containers, once the overlay is there.
    private func expectedMTU(_ handles: Handles, _ node: NodeNetwork) throws(NetworkError) -> Int? {
        let links = try handles.socket.links()
        guard let end = node.overlay else { return Uplink.mtu(routes: try handles.socket.routes(), links: links) }
        let underlay = try OverlayDevice.underlay(of: end, links: links, addresses: try handles.socket.addresses())
        return try OverlayDevice.mtu(end, underlay: underlay)
    }

    /// The table goes last: without it nobody would judge what containers still send.
    private func removeTwins(_ handles: Handles) throws(NetworkError) {
        handles.twins = nil
        guard TwinSetup.isInKernel else { return }
        try TwinSetup.remove(except: nil)
        // Whosever twins it is for.
        let firewall = try Firewall(.v6(IPv6Twins(clusterID: "")))
        if firewall.hasTable { try firewall.removeTable() }
    }

    /// Nil while containers have IPv4 alone.
    func twins() -> IPv6Twins? { node?.twins }

    /// - Returns: the node's end, with its index; nil for a node that is alone.
    private func ensureOverlay(_ handles: Handles, _ node: NodeNetwork) throws(NetworkError) -> Int32? {
        let link = try changeOverlay(handles, node) { (setup: OverlaySetup) throws(NetworkError) in
            try setup.ensureDevice(handles.socket)
        }
        overlay = link?.device
        try followUplink(handles)
        return link?.index
    }

    /// Lets the firewall follow the device and its entries, also after a change that failed halfway.
    private func changeOverlay<Value>(
        _ handles: Handles, _ node: NodeNetwork, _ change: (OverlaySetup) throws(NetworkError) -> Value
    ) throws(NetworkError) -> Value {
        let setup = OverlaySetup(node: node)
        let result: Result<Value, NetworkError> = Result { () throws(NetworkError) -> Value in try change(setup) }
        try handles.firewall.accept(try setup.senders(handles.socket, remotes))
        return try result.get()
    }

    /// Containers take the MTU of the way out; to be called when links or routes of the node have changed.
    func followUplink(_ handles: Handles) throws(NetworkError) {
        uplinkMTU = Uplink.mtu(routes: try handles.socket.routes(), links: try handles.socket.links())
        if let mtu { try fit(handles, mtu: mtu) }
    }

    /// The node's end last: when it has the MTU, the container's has it too.
    private func fit(_ handles: Handles, mtu: Int) throws(NetworkError) {
        for link in try handles.socket.links() where link.mtu != mtu {
            guard let name = LinkName(link: link.name), attachments[name] != nil else { continue }
            let path = folder.handle(name)
            if NetworkNamespace.exists(path) {
                try NetworkNamespace.run(in: path) { () throws(NetworkError) in try Attachment.Inside.setMTU(mtu) }
            }
            try handles.socket.setMTU(link.index, mtu)
        }
    }

    func connect(_ nodes: [RemoteNode]) throws(NetworkError) -> [RefusedNode] {
        let node = try preparedNode()
        remotes = nodes
        let handles = try handles()
        guard let index = try ensureOverlay(handles, node) else {
            guard nodes.isEmpty else {
                throw NetworkError(
                    .invalid,
                    "this node is not connected to the overlay network, so it cannot reach other nodes",
                    hint: "set up the node's network with the address that it advertises to other nodes"
                )
            }
            return []
        }
        return try changeOverlay(handles, node) { (setup: OverlaySetup) throws(NetworkError) in
            try setup.connect(handles.socket, device: index, nodes)
        }
    }

    /// - Returns: the probe, whose sockets are in this node's namespace, and the nodes this one has no complete way to.
    func makeProbe(
        _ nodes: [RemoteNode]
    ) throws(NetworkError) -> (probe: OverlayProbe, broken: Set<NodeID>, conditions: OverlayDiagnosis.Conditions) {
        let node = try preparedNode()
        let (broken, conditions) = try OverlaySetup(node: node).examine(try handles().socket, nodes)
        let identifier = UInt16.random(in: 1...UInt16.max)
        return (try OverlayProbe(conditions, identifier: identifier), broken, conditions)
    }

    private func attachmentsInKernel(_ handles: Handles) throws(NetworkError) -> [LinkName: IPv4Address] {
        let names = Dictionary(
            try handles.socket.links().compactMap { link in LinkName(link: link.name).map { (link.index, $0) } },
            uniquingKeysWith: { first, _ in first }
        )
        var found: [LinkName: IPv4Address] = [:]
        for route in try handles.socket.routes() where route.isOurs && route.destination.prefix == 32 {
            if let name = names[route.link ?? 0] { found[name] = route.destination.network }
        }
        return found
    }

    func attach(_ request: AttachmentRequest) throws(NetworkError) -> NetworkAttachment {
        let name = try LinkName(request.task)
        let node = try preparedNode()
        let (address, subnet) = (request.address, node.subnet)
        guard subnet.contains(address), address > subnet[1], address < subnet[Int(subnet.count) - 1] else {
            throw NetworkError(.invalid, "\(address) is not a container address in this node's subnet \(subnet)")
        }
        if let other = attachments.first(where: { $0.value == address && $0.key != name })?.key {
            throw NetworkError(
                .alreadyExists,
                "\(address) already belongs to task `\(other.task)`",
                hint: "detach that task first"
            )
        }
        let handles = try handles()
        try folder.ensure()
        if let text = request.macAddress { try folder.setHardware(text, of: name) }
        let attachment = makeAttachment(name, address, node)
        // Known before it exists: a failure half way must not let another task have the address.
        let before = attachments.updateValue(address, forKey: name)
        try attachment.ensure(handles.socket, source: subnet[1])
        try ensureRules(handles, node, adding: name, address)
        if let before, before != address { try forget(handles, before) }
        return NetworkAttachment(namespacePath: attachment.path, interface: Attachment.interface, address: address)
    }

    func makeAttachment(_ name: LinkName, _ address: IPv4Address, _ node: NodeNetwork) -> Attachment {
        Attachment(
            name: name, address: address, path: folder.handle(name), mtu: mtu, twins: node.twins,
            hardware: folder.hardware(of: name) ?? .container(address))
    }

    private func ensureRules(
        _ handles: Handles,
        _ node: NodeNetwork,
        adding name: LinkName,
        _ address: IPv4Address
    ) throws(NetworkError) {
        for firewall in handles.firewalls {
            let ruleset = ruleset(node, firewall.family)
            if var state = firewall.state {
                state.attachments = attachments
                try firewall.apply(ruleset, state)
                continue
            }
            // Adopted after a restart: the services are not known before the first `program`.
            do throws(NetworkError) { try firewall.adopt(name, address) } catch {
                try firewall.apply(ruleset, RuleState(attachments: attachments, family: firewall.family))
            }
        }
    }

    func silence(_ task: TaskID) throws(NetworkError) {
        let handles = try handles()
        guard let address = attachments[try LinkName(task)], let state = handles.firewall.state,
            state.hasDeputy(of: address)
        else { return }
        silent[address] = false
        for firewall in handles.firewalls { try firewall.silence(address, true) }
    }

    func refusing() throws(NetworkError) -> [IPv4Address] {
        guard !attachments.isEmpty else { return [] }
        return try handles().firewall.refusing()
    }

    /// To be called when the rules are those of `state`: who is in service again is heard at once.
    private func endSilence(_ handles: Handles, _ state: RuleState) throws(NetworkError) {
        for (address, wasLeftOut) in silent {
            if !state.isEndpoint(address) {
                silent[address] = true
            } else if wasLeftOut {
                silent[address] = nil
                for firewall in handles.firewalls { try firewall.silence(address, false) }
            }
        }
    }

    func detach(_ task: TaskID) throws(NetworkError) {
        let name = try LinkName(task)
        let handles = try handles()
        let address = if let known = attachments[name] { known } else { try attachmentsInKernel(handles)[name] }
        if let link = try handles.socket.link(named: name.description) { try handles.socket.deleteLink(link) }
        try folder.remove(name)
        attachments[name] = nil
        if let address { silent[address] = nil }
        for firewall in handles.firewalls {
            guard let node, var state = firewall.state, state.attachments[name] != nil else { continue }
            state.attachments[name] = nil
            try firewall.apply(ruleset(node, firewall.family), state)
        }
        if let address { try forget(handles, address) }
    }

    /// Every connection from and to an address that has no container any more.
    private func forget(_ handles: Handles, _ address: IPv4Address) throws(NetworkError) {
        try handles.flows.delete(.openedBy(address)) { $0.source == address }
        try handles.flows.delete(.answeredBy(address)) { $0.answering == address }
        guard let twins = handles.twins else { return }
        try twins.flows.delete(.openedBy(address)) { $0.source == address }
        try twins.flows.delete(.answeredBy(address)) { $0.answering == address }
    }

    func connected(among addresses: [IPv4Address]) throws(NetworkError) -> [IPv4Address] {
        let handles = try handles()
        var found: [IPv4Address] = []
        for address in addresses {
            var isConnected = try handles.flows.isConnected(address)
            if !isConnected, let twins = handles.twins { isConnected = try twins.flows.isConnected(address) }
            if isConnected { found.append(address) }
        }
        return found
    }

    func calls(from sources: Set<IPv4Address>, includingAnswered: Bool) throws(NetworkError) -> [ContainerCalls] {
        let handles = try handles()
        let tracked: [ContainerCalls] =
            sources.isEmpty ? [] : try handles.flows.calls(from: sources, includingAnswered: includingAnswered)
        // The test traffic of `doctor` comes from the containers' addresses, and expects a refusal.
        return (handles.firewall.refusedCalls() + tracked).filter { $0.port.number != TrafficProbe.port }
    }

    func attachedTasks() throws(NetworkError) -> [TaskID] {
        var names = Set(try folder.tasks())
        for link in try handles().socket.links() {
            if let name = LinkName(link: link.name), name.isWhole { names.insert(name) }
        }
        return names.map(\.task).sorted()
    }

    func conflicts(_ ranges: AddressRanges) throws(NetworkError) -> [NetworkError] {
        let handles = try handles()
        let (routes, links) = (try handles.socket.routes(), try handles.socket.links())
        let names = links.namesByIndex
        return NodeSetup.overlap(ranges, routes: routes, linkNames: names).map { [$0] } ?? []
    }

    func freeRanges(insteadOf ranges: AddressRanges) throws(NetworkError) -> AddressRanges {
        let handles = try handles()
        let names = try handles.socket.links().namesByIndex
        return RangeConflict.avoid(ranges, NodeSetup.withoutEncrypted(try handles.socket.routes(), names))
    }

    /// - Returns: with sockets in this node's namespace.
    func makeKnock(from own: OverlayEnd) throws(NetworkError) -> OverlayKnock {
        let handles = try handles()
        let link = try OverlayDevice.underlay(
            of: own, links: try handles.socket.links(), addresses: try handles.socket.addresses())
        return try OverlayKnock(from: own.address, port: own.port, mtu: link.mtu)
    }

    func encryptionObstacle() throws(NetworkError) -> Reason? {
        if let refusal = worker.refusal { throw refusal }
        if let obstacle = try EncryptionProbe.obstacle() { return obstacle }
        guard let overlay, node?.overlay?.encryption == nil else { return nil }
        return EncryptedLink.obstacle(toContainerMTU: overlay.mtu, hasIPv6: node?.twins != nil)
    }

    func handshakes() throws(NetworkError) -> [NodeID: Timestamp] {
        guard node?.overlay?.encryption != nil, try handles().socket.link(named: EncryptedLink.name) != nil,
            let device = try WireGuardSocket().device(EncryptedLink.name)
        else { return [:] }
        var found: [NodeID: Timestamp] = [:]
        for remote in remotes { found[remote.id] = remote.encrypted.flatMap { device.peers[$0.key]?.lastHandshake } }
        return found
    }

    func addresses() throws(NetworkError) -> [TaskID: IPv4Address] {
        let found = try attachmentsInKernel(try handles())
        return Dictionary(found.map { ($0.key.task, $0.value) }, uniquingKeysWith: { first, _ in first })
    }

    func program(_ table: BalancingTable) throws(NetworkError) -> [PublishedPort] {
        let node = try preparedNode()
        let handles = try handles()
        let wanted = table.ports
        var refused: Set<PublishedPort> = []
        for port in wanted where try !ports.reserve(port) { refused.insert(port) }

        let before = handles.firewall.state
        let (state, doubled) = RuleState.make(table, attachments: attachments, refused: refused)
        for firewall in handles.firewalls {
            try firewall.apply(ruleset(node, firewall.family), state.of(firewall.family))
        }
        try endSilence(handles, state)
        if node.twins == nil, !isRidOfTwins {
            try removeTwins(handles)
            isRidOfTwins = true
        }
        let served: [PublishedPort] = state.services.flatMap(\.ports) + state.pinned.values.map(\.port)
        ports.release(except: served + Array(state.further.keys))
        // Those that cannot be had are tried again, and said, by whoever looks after the network.
        unrelayed = relay.serve(state.relayed, home(node))

        if staleFlows != .due, before.map({ $0.leavesFlows(state) }) ?? true {
            staleFlows = .due
            // The rules are in force, and whoever waits for that need not wait for this. What fails is done, or told, by `look`.
            Task { try? forgetStaleFlows() }
        }
        for address in before?.deposed(by: state) ?? [] {
            // The client's next packet then gets a reset. Direct connections, such as replication, stay.
            try handles.flows.delete(.answeredBy(address)) { $0.isTranslated && $0.answering == address }
            try handles.twins?.flows.delete(.answeredBy(address)) { $0.isTranslated && $0.answering == address }
        }
        return (Array(refused) + doubled).sorted()
    }

    /// A busy UDP flow never expires. TCP ends by itself, or with `detach`, once it is answered. Costs two walks of the kernel's table,
    /// TCP last: an answer that is under way has the time of the first one to come.
    func forgetStaleFlows() throws(NetworkError) {
        guard let node, let handles = opened, let state = handles.firewall.state else {
            staleFlows = .none
            return
        }
        staleFlows = .left
        let (published, own) = (state.published, Set(try handles.socket.addresses().map(\.address)))
        for filter in [FlowFilter.ofProtocol(HostPort.udpNumber), .unanswered(HostPort.tcpNumber)] {
            try handles.flows.delete(filter) { flow in
                state.isStale(flow, published: published, ranges: node.ranges, own: own)
            }
            // Nothing is published there.
            try handles.twins?.flows.delete(filter) { flow in
                state.isStale(flow, published: [:], ranges: node.ranges, own: [])
            }
        }
        staleFlows = .none
    }

    /// Nil while containers have IPv4 alone.
    func home(_ node: NodeNetwork) -> RelayHome? {
        node.twins.map { RelayHome(twins: $0, subnet: node.subnet) }
    }

    /// Sorted by port.
    func portTraffic() throws(NetworkError) -> [PortTraffic] {
        var found = relay.traffic
        for one in try handles().firewall.portTraffic() {
            found[one.port, default: PortTraffic(port: one.port)].led += one.led
            found[one.port, default: PortTraffic(port: one.port)].refused += one.refused
        }
        return found.values.sorted { $0.port < $1.port }
    }

    func portsInUse(_ asked: [PublishedPort]) throws(NetworkError) -> [PublishedPort] {
        if let refusal = worker.refusal { throw refusal }
        var taken: [PublishedPort] = []
        for port in asked where try port.isOnIPv4 ? ports.isTaken(port) : relay.isTaken(port) { taken.append(port) }
        return taken
    }

    func tearDown() throws(NetworkError) {
        let handles = try handles()
        try removeTwins(handles)
        try handles.firewall.removeTable()
        ports.release(except: [])
        relay.stop()
        unrelayed = [:]
        let known = Set(try folder.tasks())
        for link in try handles.socket.links() {
            guard let name = LinkName(link: link.name), name.isWhole || known.contains(name) else { continue }
            try handles.socket.deleteLink(link)
        }
        for name in known { try folder.remove(name) }
        try OverlaySetup.removeDevice(handles.socket)
        let ranges = node ?? NodeNetwork(subnet: AddressRanges.standard.containers, ranges: .standard)
        try NodeSetup(node: ranges).remove(handles.socket)
        attachments = [:]
        silent = [:]
        overlay = nil
        node = nil
        remotes = []
        isClosed = false
        situation = nil
    }
}
