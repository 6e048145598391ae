// SPDX-License-Identifier: Apache-2.0
public import Model
public import Store

/// Who may call whom, by the networks that services are on and the policies of their namespaces. Pure.
///
/// A service accepts itself. By default it also accepts the members of its networks, or else its Compose project, or else its
/// namespace; exceptions add callers. Once a policy names it or its app, or its namespace denies by default, it accepts whom the
/// policies name, and the rest of its app unless a policy names the service itself. Named networks still apply then, and the
/// caller's `EgressRules` always do.
public struct Reachability: Sendable {
    /// A service with its containers.
    public struct Member: Hashable, Sendable {
        public var app: ObjectKey
        public var service: String
        /// The named networks that limit its callers.
        public let networks: [String]?
        public let projectNetwork: String?
        /// The zones that it is in as a caller: its namespace, its app, and then its networks.
        fileprivate let memberships: [Zone]
        /// The zones that it accepts by default.
        fileprivate let audience: [Zone]
        public let joinedNetworks: [String]
        public var isConfined: Bool
        /// Sorted.
        public var addresses: [IPv4Address]
        /// Run by hand beside the service, and in an app of its own.
        fileprivate var isBeside: Bool

        public init(_ row: ServiceRow, addresses: [IPv4Address] = []) {
            let run = RunOf(row.spec)
            isBeside = run != nil
            app = run.map { row.app.sibling($0.app) } ?? row.app
            service = run?.service ?? row.name
            let joined: [String]? = row.spec.standalone?.endpoints.map(\.network) ?? row.spec.joinedNetworks
            projectNetwork = row.spec.projectNetwork
            networks = projectNetwork != nil || row.spec.standalone?.isOpen == true ? nil : joined
            let namespace: String = row.app.namespace
            let (whole, own): (Zone, Zone) = (Zone("namespace \(namespace)"), Zone("app \(namespace)/\(app.name)"))
            joinedNetworks = joined ?? []
            let shared: [Zone] = joinedNetworks.map { Zone("network \(namespace)/\($0)") }
            memberships = [whole, own] + shared
            if projectNetwork != nil || networks == [] {
                audience = [own] + shared
            } else {
                audience = networks == nil ? [whole] : shared
            }
            isConfined = row.spec.confined == true
            self.addresses = addresses
        }
    }

    /// What people said about all apps.
    public struct Rules: Hashable, Sendable {
        /// Whether projects and namespaces are isolated, which takes feature level 9.
        public var isPrivate: Bool = false
        public var exceptions: NetworkExceptions = NetworkExceptions()
        /// Without the exceptions.
        public var policies: [NetworkPolicyRow] = []
        public var closedNamespaces: Set<String> = []
        public var egressPolicies: [EgressPolicyRow] = []
        public var egressClosedNamespaces: Set<String> = []
        public var administratorPolicies = AdministratorPolicies()
        /// Of external services that are no host names; none while no policy asks.
        public var externals: [ObjectKey: IPAddress] = [:]
        /// Names of jobs by their apps, which have a number behind it; none while no policy asks.
        public var jobs: [ObjectKey: String] = [:]

        public init() {}

        public init(_ state: StateView) throws {
            let rows: [NetworkPolicyRow] = try state.networkPolicies()
            isPrivate = try state.meta().level >= .level9
            exceptions = NetworkExceptions(rows.filter { $0.spec.exception != nil })
            policies = rows.filter { $0.spec.exception == nil }
            closedNamespaces = Set(try state.closedNamespaces())
            egressPolicies = try state.egressPolicies()
            egressClosedNamespaces = Set(try state.egressClosedNamespaces())
            try readJobs(state)
            if !rows.isEmpty || !egressPolicies.isEmpty {
                administratorPolicies = try state.administratorPolicies()
            }
            guard !egressPolicies.isEmpty else { return }
            for service in try state.externalServices() {
                if case .address(let address) = service.place.host { externals[service.key] = address }
            }
        }

        mutating func readJobs(_ state: StateView) throws {
            if !policies.isEmpty || !egressPolicies.isEmpty || exceptions.namesApps { jobs = try state.runningJobs() }
        }

        /// As in Docker, a service that is only on internal networks publishes no ports.
        public func publishesPorts(of service: ServiceRow) -> Bool {
            service.spec.confined != true || !isPrivate || exceptions.keepsPorts(of: service.name, in: service.app)
        }

        /// No policy or default denies anything.
        var isEmpty: Bool {
            policies.isEmpty && closedNamespaces.isEmpty && egressPolicies.isEmpty && egressClosedNamespaces.isEmpty
        }
    }

    public enum Passage: Hashable, Sendable {
        case open
        /// Of the container that is called, sorted.
        case ports([HostPort])
        case refused

        public func allows(_ port: HostPort) -> Bool {
            if case .ports(let ports) = self { return ports.contains(port) }
            return self == .open
        }

        /// What both let through.
        func and(_ other: Self) -> Self {
            switch (self, other) {
            case (.refused, _), (_, .refused): return .refused
            case (.open, _): return other
            case (_, .open): return self
            case (.ports(let own), .ports(let others)):
                let shared = own.filter { others.contains($0) }
                return shared.isEmpty ? .refused : .ports(shared)
            }
        }
    }

    public let members: [Member]
    private let isPrivate: Bool
    private let exceptions: NetworkExceptions
    private let closedNamespaces: Set<String>
    private let policies: [ObjectKey: [NetworkPolicyRow]]
    private let administrator: AdministratorPolicies
    private let egress: EgressRules
    private let jobs: [ObjectKey: ObjectKey]
    // Indices into `members`: whoever is called looks at few of them.
    private let byApp: [ObjectKey: [Int]]
    private let byJob: [ObjectKey: [Int]]
    private let byNamespace: [String: [Int]]
    private let byZone: [Zone: [Int]]

    /// - Parameter members: in any order, each service once.
    public init(_ members: [Member], _ rules: Rules) {
        let members = Self.joined(members).sorted { ($0.app, $0.service) < ($1.app, $1.service) }
        self.members = members
        (isPrivate, exceptions) = (rules.isPrivate, rules.exceptions)
        closedNamespaces = rules.closedNamespaces
        policies = Dictionary(grouping: rules.policies) {
            $0.key.sibling($0.spec.to.app)
        }
        administrator = rules.administratorPolicies
        egress = EgressRules(rules)
        byApp = Dictionary(grouping: members.indices) { members[$0].app }
        jobs = rules.jobs.reduce(into: [:]) { jobs, job in
            jobs[job.key] = job.key.sibling(job.value)
        }
        var byJob: [ObjectKey: [Int]] = [:]
        for (app, name) in jobs { byJob[name, default: []] += byApp[app] ?? [] }
        self.byJob = byJob
        byNamespace = Dictionary(grouping: members.indices) { members[$0].app.namespace }
        var byZone: [Zone: [Int]] = [:]
        for (index, member) in members.enumerated() {
            for zone in member.memberships.dropFirst(2) { byZone[zone, default: []].append(index) }
        }
        self.byZone = byZone
    }

    /// What runs beside a service is among its containers.
    private static func joined(_ members: [Member]) -> [Member] {
        guard members.contains(where: \.isBeside) else { return members }
        var joined = members.filter { !$0.isBeside }
        for member in members where member.isBeside {
            if let index = joined.firstIndex(where: { $0.app == member.app && $0.service == member.service }) {
                joined[index].addresses = (joined[index].addresses + member.addresses).sorted()
            } else {
                joined.append(member)
            }
        }
        return joined
    }

    /// Services as they are deployed, without containers.
    public init(_ state: StateView) throws {
        self.init(try state.services().filter { !$0.removed }.map { Member($0) }, try Rules(state))
    }

    /// Those that say something about a service, by name.
    public func policies(for callee: Member) -> [NetworkPolicyRow] {
        if policies.isEmpty { return [] }
        let all = (policies[callee.app] ?? []).filter { $0.spec.to.service.map { $0 == callee.service } ?? true }
        // Policies add up, so a tenant's policy would widen an administrator's rule. It may be older than that rule.
        let protected = all.filter { administrator.policies.contains($0.key) }, namespace = callee.app.namespace
        guard protected.isEmpty else { return protected }
        guard administrator.ingressDefaults.contains(namespace) else { return all }
        return all.filter { $0.spec.from.allSatisfy { $0.isWithin(namespace) } }
    }

    /// Whether policies decide who calls it, instead of the default isolation.
    public func isRestricted(_ callee: Member) -> Bool { isRestricted(callee, policies(for: callee)) }

    public func exceptions(for callee: Member) -> [NetworkPolicyRow] { exceptions.entries(for: callee).map(\.row) }

    /// The services to which a policy or an exception applies.
    public func targets(of row: NetworkPolicyRow) -> [Member] {
        let app: ObjectKey = row.key.sibling(row.spec.to.app)
        let indices: [Int]? = row.spec.to == .wholeNamespace ? byNamespace[app.namespace] : byApp[app]
        return (indices ?? []).map { members[$0] }.filter { member in
            if row.spec.exception == nil { return policies(for: member).contains(row) }
            if row.spec.from.contains(where: \.isOutside) {
                return member.isConfined && member.service == row.spec.to.service
            }
            return exceptions(for: member).contains(row)
        }
    }

    private func isRestricted(_ callee: Member, _ policies: [NetworkPolicyRow]) -> Bool {
        !policies.isEmpty || closedNamespaces.contains(callee.app.namespace)
    }

    /// The ports that the callee's policies allow, regardless of its networks.
    public func policyPassage(from caller: Member, to callee: Member) -> Passage {
        let policies: [NetworkPolicyRow] = policies(for: callee)
        return isRestricted(callee, policies) ? passage(of: caller, to: callee, naming: policies) : .open
    }

    public func passage(from caller: Member, to callee: Member) -> Passage {
        passage(from: caller, to: callee, policies(for: callee))
    }

    private func passage(from caller: Member, to callee: Member, _ policies: [NetworkPolicyRow]) -> Passage {
        let admission = admission(of: caller, to: callee, policies)
        return admission == .refused
            ? .refused : admission.and(egressPassage(from: caller, to: callee))
    }

    private func admission(of caller: Member, to callee: Member, _ policies: [NetworkPolicyRow]) -> Passage {
        let isolation: Passage = defaultPassage(from: caller, to: callee)
        return isRestricted(callee, policies)
            ? isolation.and(passage(of: caller, to: callee, naming: policies)) : isolation
    }

    private func passage(of caller: Member, to callee: Member, naming policies: [NetworkPolicyRow]) -> Passage {
        let isOwn: Bool = caller.service == callee.service || policies.allSatisfy { $0.spec.to.service == nil }
        return caller.app == callee.app && isOwn ? .open : passage(of: caller, through: policies)
    }

    /// The passage that networks, projects and namespaces leave, with their exceptions.
    public func defaultPassage(from caller: Member, to callee: Member) -> Passage {
        if caller.app == callee.app, caller.service == callee.service { return .open }
        if callee.networks == nil, !isPrivate || isRestricted(callee) { return .open }
        if caller.memberships.contains(where: callee.audience.contains) { return .open }
        return passage(of: caller, through: exceptions(for: callee))
    }

    private func passage(of caller: Member, through policies: [NetworkPolicyRow]) -> Passage {
        var ports: Set<HostPort> = []
        for policy in policies where policy.names(caller, as: jobs[caller.app]) {
            guard let port = policy.spec.to.port else { return .open }
            ports.insert(port)
        }
        return ports.isEmpty ? .refused : .ports(ports.sorted())
    }

    /// Itself and the others that get through; nil if it accepts everybody.
    /// Without policies, the namespaces that it accepts as a whole are left out.
    public func callers(of callee: Member) -> [(caller: Member, passage: Passage)]? {
        let policies: [NetworkPolicyRow] = policies(for: callee)
        let isRestricted: Bool = isRestricted(callee, policies)
        if !isRestricted, audience(of: callee).contains(.everyone) { return nil }
        var candidates: Set<Int> = Set(byApp[callee.app] ?? [])
        for zone in isRestricted ? [] : callee.audience { candidates.formUnion(byZone[zone] ?? []) }
        for caller in (isRestricted ? policies : exceptions(for: callee)).flatMap(\.spec.from) {
            switch caller {
            case .app(let name, _):
                let key = ObjectKey(namespace: callee.app.namespace, name: name)
                candidates.formUnion((byApp[key] ?? []) + (byJob[key] ?? []))
            case .allNamespaces where isRestricted: candidates.formUnion(members.indices)
            case .namespace(let name) where isRestricted: candidates.formUnion(byNamespace[name] ?? [])
            case .namespace, .clients: break
            }
        }
        return candidates.sorted().compactMap { index in
            let passage = passage(from: members[index], to: callee, policies)
            return passage == .refused ? nil : (members[index], passage)
        }
    }

    /// The zones that a service without policies accepts.
    private func audience(of callee: Member) -> [Zone] {
        if !isPrivate, callee.networks == nil { return [.everyone] }
        return exceptions.isEmpty ? callee.audience : callee.audience + exceptions.entries(for: callee).map(\.zone)
    }

    /// Clients outside of the cluster that published ports let in; nil for all. None holds another one of the same port.
    public func clients(of callee: Member) -> [OutsideRange]? {
        if callee.isConfined, isPrivate, !exceptions.keepsPorts(of: callee.service, in: callee.app) { return [] }
        let policies = policies(for: callee)
        guard isRestricted(callee, policies) else { return nil }
        var all: [OutsideRange] = []
        for policy in policies {
            for case .clients(let range) in policy.spec.from {
                all.append(OutsideRange(range: range, port: policy.spec.to.port))
            }
        }
        return OutsideRange.widest(all)
    }

    /// Itself and all others that a service may call and that hear it; nil when nothing limits its calls.
    public func goals(of caller: Member) -> [(callee: Member, passage: Passage)]? {
        let policies = egress.policies(for: caller, as: jobs[caller.app])
        guard egress.isLimited(caller, policies) else { return nil }
        var candidates = Set(byApp[caller.app] ?? [])
        for policy in policies {
            for goal in policy.spec.to {
                switch goal.place {
                case .app(let name, _):
                    candidates.formUnion(byApp[policy.key.sibling(name)] ?? [])
                case .allNamespaces: candidates.formUnion(members.indices)
                case .namespace(let name): candidates.formUnion(byNamespace[name] ?? [])
                case .clients: break
                }
            }
        }
        return candidates.sorted().compactMap { index in
            let passage = passage(from: caller, to: members[index])
            return passage == .refused ? nil : (members[index], passage)
        }
    }

    /// The ports that the caller's egress rules allow, regardless of the callee's rules.
    public func egressPassage(from caller: Member, to callee: Member) -> Passage {
        egress.passage(from: caller, as: jobs[caller.app], to: callee)
    }

    /// Addresses outside of the cluster that a service may call; nil for all. None holds another one of the same port.
    public func ranges(of caller: Member) -> [OutsideRange]? {
        let policies = egress.policies(for: caller, as: jobs[caller.app])
        return egress.isLimited(caller, policies) ? egress.ranges(policies) : nil
    }

    /// Policies for the calls of a service, by name.
    public func egressPolicies(for caller: Member) -> [EgressPolicyRow] {
        egress.policies(for: caller, as: jobs[caller.app])
    }

    /// What keeps a service from calling others, in words: `policy out`; none where nothing does.
    public func egressRefusals(of caller: Member) -> [String] { egress.refusals(of: caller, as: jobs[caller.app]) }

    /// What keeps others from a service, in words: `policy db`, `network shop_back`.
    public func refusals(of callee: Member) -> [String] {
        let policies = policies(for: callee)
        var words = policies.map { "policy `\($0.key.name)`" }
        if policies.isEmpty, isRestricted(callee, policies) {
            words.append("the default policy of namespace `\(callee.app.namespace)`")
        }
        if words.isEmpty, callee.networks == nil, !audience(of: callee).contains(.everyone) {
            return [callee.projectNetwork.map { "network `\($0)`" } ?? "namespace `\(callee.app.namespace)`"]
        }
        return words + (callee.networks ?? []).map { "network `\($0)`" }
    }
}

extension NetworkPolicyRow {
    /// - Parameter job: whose run the caller is; nil for an app.
    fileprivate func names(_ caller: Reachability.Member, as job: ObjectKey?) -> Bool {
        spec.from.contains { item in
            switch item {
            case .app(let app, let service):
                [caller.app, job].contains(key.sibling(app))
                    && (service ?? caller.service) == caller.service
            case .allNamespaces: true
            case .namespace(let name): caller.app.namespace == name
            case .clients: false
            }
        }
    }
}

// MARK: - As rules of a node

extension Reachability {
    /// The same as `guards` of a value made of both. Only policies need the members sorted and indexed.
    static func guards(_ members: [Member], _ rules: Rules) -> NetworkGuards? {
        rules.isEmpty ? Reachability([], rules).guards(of: members) : Reachability(members, rules).guards()
    }

    /// Nil while everybody may call everybody.
    public func guards() -> NetworkGuards? { guards(of: members) }

    /// Zones cost the same for each container. A policy costs what its service has, and those at the other end.
    private func guards(of members: [Member]) -> NetworkGuards? {
        var guards: [NetworkGuard] = []
        var limits: [NetworkLimit] = []
        var (guardNumbers, limitNumbers) = (Set<UInt32>(), Set<UInt32>())
        var numbering: ZoneNumbering = ZoneNumbering()
        let hasZones: Bool = isPrivate || members.contains { $0.networks != nil }
        for member in members where !member.addresses.isEmpty {
            if hasZones {
                for zone in member.memberships { numbering.join(zone, member.addresses) }
                for pass in exceptions.passes(of: member, as: jobs[member.app]) {
                    numbering.join(pass.zone, member.addresses, port: pass.port)
                }
            }
            if isRestricted(member) {
                let peers = Self.peers((callers(of: member) ?? []).map { ($0.caller, $0.passage) })
                guards.append(
                    NetworkGuard(
                        number: Self.number(of: member, &guardNumbers), addresses: member.addresses,
                        callers: peers.open, portCallers: peers.ports, clients: clients(of: member) ?? []))
            } else if hasZones {
                numbering.accept(audience(of: member), at: member.addresses)
            }
            if let goals = goals(of: member) {
                let peers = Self.peers(goals.map { ($0.callee, $0.passage) })
                limits.append(
                    NetworkLimit(
                        number: Self.number(of: member, &limitNumbers), addresses: member.addresses, goals: peers.open,
                        portGoals: peers.ports, ranges: ranges(of: member) ?? OutsideRange.everywhere))
            }
        }
        let confined = members.filter(\.isConfined).flatMap(\.addresses).sorted()
        if guards.isEmpty, limits.isEmpty, confined.isEmpty, !hasZones { return nil }
        return NetworkGuards(
            guards: guards.sorted { $0.number < $1.number }, confined: confined,
            limits: limits.sorted { $0.number < $1.number }, zones: hasZones ? numbering.zones : nil)
    }

    /// Containers at the other end, by the ports that are open between them.
    private static func peers(_ members: [(Member, Passage)]) -> (open: [IPv4Address], ports: [PortPeers]) {
        var (open, ports) = ([IPv4Address](), [HostPort: [IPv4Address]]())
        for (member, passage) in members {
            switch passage {
            case .open: open += member.addresses
            case .ports(let list): for port in list { ports[port, default: []] += member.addresses }
            case .refused: break
            }
        }
        return (
            open.sorted(),
            ports.filter { !$0.value.isEmpty }.sorted { $0.key < $1.key }.map {
                PortPeers(port: $0.key, addresses: $0.value.sorted())
            }
        )
    }

    /// By its name, so that a change elsewhere leaves its rules alone; the next free one in the rare case that two have the same.
    private static func number(of member: Member, _ taken: inout Set<UInt32>) -> UInt32 {
        let name = "\(member.app.namespace)/\(member.app.name)/\(member.service)"
        var number = UInt32(StableHash.of(name.utf8) >> 33)
        while !taken.insert(number).inserted { number = (number + 1) & 0x7fff_ffff }
        return number
    }
}
