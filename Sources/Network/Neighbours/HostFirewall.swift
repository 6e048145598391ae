// SPDX-License-Identifier: Apache-2.0
internal import CNetlink
internal import Glibc
internal import Model
internal import Programs

/// The rules of other programs in the node's namespace: reads them, and has those programs let through what the node
/// needs where they have a place for it.
///
/// On a thread of its own: such programs take their time. Rules nobody keeps are never changed.
actor HostFirewall {
    struct Report: Sendable {
        /// What was done, a line each.
        var done: [String] = []
        /// What is stopped all the same.
        var reasons: [Reason] = []
    }

    private let worker: WorkerThread
    /// What each was asked for last.
    private var asked: [Keeper: NeededTraffic.Situation] = [:]
    private var pace = RepairPace()
    /// What the last look was about and found, until something changes.
    private var last: (situation: NeededTraffic.Situation, reasons: [Reason])?

    nonisolated var unownedExecutor: UnownedSerialExecutor { worker.asUnownedSerialExecutor() }

    init(worker: WorkerThread) { self.worker = worker }

    /// - Parameters:
    ///   - anew: rules may have changed since the last time.
    ///   - closing: called before a program is asked to let through all that comes from containers' addresses, with true,
    ///     and with false when none does any more: the node's own table keeps out who only pretends to have one.
    func look(
        _ situation: NeededTraffic.Situation, anew: Bool, closing: @Sendable (Bool) async throws -> Void
    ) async throws -> Report {
        if let refusal = worker.refusal { throw refusal }
        if !anew, let last, last.situation == situation { return Report(reasons: last.reasons + fights()) }
        last = nil
        let needed = NeededTraffic.all(situation)
        var (filter, report, tried) = (try readRules(), Report(), Set<Keeper>())
        var blockades = Blockade.all(filter, needed)
        var faults: [Reason] = []
        var isPutOff = false
        // One behind the other: Docker's rules may hide those of ufw.
        for _ in Keeper.allCases {
            let wanting = Set(blockades.compactMap { Keeper(of: $0.culprit.chain, in: filter) })
            let outdated = Keeper.allCases.filter { $0.hasOurs(filter) && asked[$0] != situation }
            let keepers = wanting.union(outdated).subtracting(tried)
            guard !keepers.isEmpty else { break }
            for keeper in keepers.sorted(by: { $0.rawValue < $1.rawValue }) {
                tried.insert(keeper)
                // What the node wants anew, as for a port or another node, is no repair: it neither waits nor counts.
                let isRepair: Bool = asked[keeper] == situation
                if isRepair, !pace.allows(keeper.rawValue, at: .now) {
                    isPutOff = true
                    continue
                }
                do {
                    if keeper != .docker { try await closing(true) }
                    let steps = try ask(keeper, situation, filter)
                    asked[keeper] = situation
                    if !steps.isEmpty {
                        if isRepair { pace.count(keeper.rawValue, at: .now) }
                        report.done.append(
                            "allowed container traffic in \(keeper.rawValue): \(steps.joined(separator: "; "))")
                    }
                } catch let error as NetworkError {
                    faults.append(error.reason)
                }
            }
            filter = try readRules()
            blockades = Blockade.all(filter, needed)
        }
        try await closing(Keeper.allCases.contains { $0 != .docker && $0.hasOurs(filter) })
        report.reasons = blockades.map { blockade in
            blockade.reason(situation, keeper: Keeper(of: blockade.culprit.chain, in: filter))
        }
        if !blockades.isEmpty { report.reasons += faults }
        // What was not asked because of the pace is to be asked later.
        if !isPutOff { last = (situation, report.reasons) }
        report.reasons += fights()
        return report
    }

    /// These end with time, also while no rule changes.
    private func fights() -> [Reason] {
        var reasons: [Reason] = []
        for keeper in Keeper.allCases where pace.isFighting(keeper.rawValue, at: .now) {
            reasons.append(
                Reason(
                    .networkFailed,
                    "something keeps removing the \(keeper.rawValue) rules that allow container traffic",
                    hint: "find the program that changes the firewall; the daemon restores the rules at increasing "
                        + "intervals"))
        }
        return reasons
    }

    /// Has every program forget what it was asked for.
    /// - Parameter everywhere: also those whose rules are not in force now. They keep their settings for the whole machine,
    ///   whatever the namespace.
    func withdraw(everywhere: Bool) throws(NetworkError) -> [String] {
        if let refusal = worker.refusal { throw refusal }
        asked = [:]
        let filter = try readRules()
        var done: [String] = []
        for keeper in Keeper.allCases {
            let isAsleep = everywhere && keeper == .ufw && HostProgram("ufw") != nil
            if keeper.hasOurs(filter) || isAsleep { done += try ask(keeper, nil, filter) }
        }
        guard everywhere else { return done }
        for name in FirewalldRules.names {
            let path = "/etc/firewalld/policies/\(name).xml"
            if unlink(path) == 0 { done.append("rm \(path)") }
        }
        return done
    }

    /// From the node itself.
    func reaches(_ address: IPv4Address, within limit: Duration) throws(NetworkError) -> Bool {
        if let refusal = worker.refusal { throw refusal }
        return TrafficProbe.reaches(address, from: nil, within: limit)
    }

    // MARK: - Reading

    private func readRules() throws(NetworkError) -> PacketFilter {
        let context = try RuleContext(isJSON: true)
        var filter = PacketFilter()
        var dormant: Set<String> = []
        for table in try context.tables() where !table.hasSuffix(" \(Ruleset.name)") {
            if let heading = try KernelTable(table).heading(), heading.isDormant {
                dormant.insert(table)
                continue
            }
            guard let text = context.list(table) else { continue }
            filter.chains.merge(try NftablesJSON.parse(text)) { $1 }
        }
        // iptables writes conditions that only it can read.
        for (family, name) in [("ip", "iptables"), ("ip6", "ip6tables")] {
            let isThere = filter.chains.keys.contains {
                $0.table.hasPrefix("\(family) ") && ["INPUT", "FORWARD"].contains($0.name)
            }
            guard isThere, let program = HostProgram("\(name)-nft-save") ?? HostProgram("\(name)-save") else {
                continue
            }
            let own = IptablesText.parse(try program.checked([]), family: family)
            let tables = Set(own.chains.keys.map(\.table))
            filter.chains = filter.chains.filter { !tables.contains($0.key.table) }.merging(own.chains) { $1 }
        }
        // iptables lists them like any other.
        filter.chains = filter.chains.filter { !dormant.contains($0.key.table) }
        if LegacyTables.hasFilter, let program = HostProgram("iptables-legacy-save") {
            let own = IptablesText.parse(try program.checked([]), family: LegacyTables.family)
            filter.chains.merge(own.chains) { $1 }
        }
        return filter
    }

    // MARK: - Asking

    /// - Parameter situation: nil to take everything back.
    /// - Returns: what was done, as commands.
    private func ask(
        _ keeper: Keeper, _ situation: NeededTraffic.Situation?, _ filter: PacketFilter
    ) throws(NetworkError) -> [String] {
        switch keeper {
        case .docker:
            var done: [String] = []
            for table in Set(filter.chains.keys.map(\.table)).sorted() where filter.has("DOCKER", in: table) {
                let isLegacy = table.hasPrefix(LegacyTables.family)
                let isIPv6 = table.hasPrefix("ip6 ")
                let name = isIPv6 ? "ip6tables" : "iptables"
                let program = try program("\(name)-\(isLegacy ? "legacy" : "nft")", or: name)
                let node = situation?.node
                let containers =
                    isIPv6 ? node?.twins.map { IPSubnet.v6($0.space) } : node.map { IPSubnet.v4($0.ranges.containers) }
                let wanted = containers.map(DockerRules.wanted) ?? []
                for step in DockerRules.steps(filter, in: table, wanted) {
                    try program.checked(["-w", "5"] + step)
                    done.append(([name] + step).joined(separator: " "))
                }
            }
            return done
        case .ufw:
            let program = try program("ufw")
            var done: [String] = []
            let shown = try program.checked(["show", "added"])
            let hasIPv6 = filter.chains.keys.contains { $0.name == "ufw6-user-forward" }
            let wanted = situation.map { UfwRules.wanted($0, hasIPv6: hasIPv6) } ?? []
            for step in UfwRules.steps(shown: shown, wanted) {
                try program.checked(step)
                done.append((["ufw"] + step).joined(separator: " "))
            }
            return done
        case .firewalld: return try askFirewalld(situation.map(FirewalldRules.wanted) ?? [], filter)
        }
    }

    private func program(_ name: String, or other: String? = nil) throws(NetworkError) -> HostProgram {
        guard let program = HostProgram(name) ?? other.flatMap({ HostProgram($0) }) else {
            throw NetworkError(
                .notFound, "this node has firewall rules of `\(name)`, but that program is not installed",
                hint: "install `\(name)`")
        }
        return program
    }

    /// Each call takes it a third of a second: there are as few as can be.
    private func askFirewalld(
        _ wanted: [FirewalldRules.Policy], _ filter: PacketFilter
    ) throws(NetworkError) -> [String] {
        let program = try program("firewall-cmd")
        var done: [String] = []
        func change(_ arguments: [String]) throws(NetworkError) {
            try program.checked(arguments)
            done.append((["firewall-cmd"] + arguments).joined(separator: " "))
        }
        let kept = try program.checked(["--permanent", "--get-policies"]).split(whereSeparator: \.isWhitespace)
        var needsReload = false
        for name in FirewalldRules.names {
            let isInForce = filter.chains.keys.contains { $0.name.hasSuffix("_\(name)") }
            let isKept = kept.contains { $0 == name }
            guard let policy = wanted.first(where: { $0.name == name }) else {
                if isKept { try change(["--permanent", "--delete-policy=\(name)"]) }
                needsReload = needsReload || isInForce
                continue
            }
            if isKept {
                // Both lists: for now, and for the next start.
                for list in isInForce ? [[], ["--permanent"]] : [["--permanent"]] {
                    let there = Set(
                        try program.checked(list + ["--policy=\(name)", "--list-rich-rules"]).split(separator: "\n")
                            .map(String.init))
                    let rules = policy.rules.map(\.text)
                    let gone = there.subtracting(rules).sorted().map { "--remove-rich-rule=\($0)" }
                    let new = rules.filter { !there.contains($0) }.map { "--add-rich-rule=\($0)" }
                    for changes in [gone, new] where !changes.isEmpty {
                        try change(list + ["--policy=\(name)"] + changes)
                    }
                }
            } else {
                try make(policy, program)
                done.append("firewall-cmd --permanent --new-policy=\(name)")
            }
            needsReload = needsReload || !isInForce
        }
        for list in FirewalldRules.needsZone(filter) ? [[], ["--permanent"]] : [[String]]() {
            let zone = try program.run(list + ["--get-zone-of-interface=\(FirewalldRules.links)"])
            if zone.status != 0, !wanted.isEmpty {
                try change(list + ["--add-interface=\(FirewalldRules.links)"])
            } else if zone.status == 0, wanted.isEmpty, let name = zone.text.split(separator: "\n").last {
                try change(list + ["--zone=\(name)", "--remove-interface=\(FirewalldRules.links)"])
            }
        }
        guard needsReload else { return done }
        // What a person set for now only must outlive our reload.
        let settings = try program.checked(["--list-all-zones"])
        guard FirewalldRules.isSame(settings, try program.checked(["--permanent", "--list-all-zones"])) else {
            throw NetworkError(
                .busy, "the changes to the firewalld policies `\(Keeper.mark)-…` take effect at the next reload",
                hint: "run `firewall-cmd --reload`; this discards runtime-only settings unless you first run "
                    + "`firewall-cmd --runtime-to-permanent`")
        }
        try change(["--reload"])
        return done
    }

    private func make(_ policy: FirewalldRules.Policy, _ program: HostProgram) throws(NetworkError) {
        var template = Array("/tmp/hivemind-XXXXXX".utf8CString)
        guard mkdtemp(&template) != nil else { throw .system("cannot create a directory in /tmp", errno: errno) }
        let folder = String(decoding: template.dropLast().map { UInt8(truncatingIfNeeded: $0) }, as: UTF8.self)
        let path = "\(folder)/\(policy.name).xml"
        defer {
            unlink(path)
            rmdir(folder)
        }
        do {
            let file = try Descriptor(opening: path, O_WRONLY | O_CREAT | O_EXCL, mode: 0o600)
            let text = policy.xml
            guard write(file.raw, text, text.utf8.count) == text.utf8.count else {
                throw .system("cannot write `\(path)`", errno: errno)
            }
        }
        try program.checked(["--permanent", "--new-policy-from-file=\(path)"])
    }
}

extension Keeper {
    /// Whether it lets something through for us.
    func hasOurs(_ filter: PacketFilter) -> Bool {
        switch self {
        case .docker: filter.chains.values.contains { $0.rules.contains { $0.comment == Self.mark } }
        case .ufw:
            filter.chains.contains { key, chain in
                key.name.hasPrefix("ufw-user-")
                    && chain.rules.contains { rule in
                        rule.conditions.contains {
                            $0.test == .input(["\(LinkName.prefix)*"]) || $0.test == .output(["\(LinkName.prefix)*"])
                        }
                    }
            }
        case .firewalld:
            filter.chains.keys.contains { key in FirewalldRules.names.contains { key.name.hasSuffix("_\($0)") } }
        }
    }
}

/// The tables of iptables from before nftables, which a host may still use beside it.
enum LegacyTables {
    static let family = "legacy"

    /// Asking for a table makes it: this only looks which there are.
    static var hasFilter: Bool {
        let names: String = readText("/proc/thread-self/net/ip_tables_names") ?? ""
        return names.split(separator: "\n").contains { $0.hasPrefix("filter") }
    }

    /// Number of rules and their size, which change with most changes; nil without such a table.
    static func size() -> [UInt32]? {
        guard hasFilter else { return nil }
        let descriptor = socket(AF_INET, Int32(SOCK_RAW.rawValue | SOCK_CLOEXEC.rawValue), Int32(IPPROTO_RAW))
        guard descriptor >= 0 else { return nil }
        defer { close(descriptor) }
        // struct ipt_getinfo: the name, then 13 numbers, of which these are the last two.
        var info = [UInt8](repeating: 0, count: 84)
        info.replaceSubrange(0..<6, with: Array("filter".utf8))
        var length = socklen_t(info.count)
        guard getsockopt(descriptor, Int32(IPPROTO_IP), 64, &info, &length) == 0 else { return nil }
        return info.withUnsafeBytes { raw in [76, 80].map { raw.loadUnaligned(fromByteOffset: $0, as: UInt32.self) } }
    }
}
