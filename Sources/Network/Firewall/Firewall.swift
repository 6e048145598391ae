// SPDX-License-Identifier: Apache-2.0
internal import Model

/// The table `inet hivemind`, or its twin for IPv6: knows what it last put there and changes only what differs.
final class Firewall {
    /// Every command reads the list of chains: past this many, besides those known to be needed, the spare ones are deleted.
    private static let chainsMax = 256
    /// Elements of a collection that are counted: the kernel begins anew for each part of a long list.
    private static let countedMax = 1_000
    /// How many elements ranges come to is up to nftables and the kernel.
    private static let ofRanges: Set<RuleElements.Collection> = [.clients, .port_clients, .ranges, .port_ranges]

    private struct Applied {
        var ruleset: Ruleset
        var state: RuleState
        var chains: Set<BalanceChain>
        /// How many were in use when that was last found out, which takes all elements.
        var chainsNeeded: Int
    }

    private let context: RuleContext
    /// Transactions made since this was last set to 0.
    var transactions: UInt32 = 0
    private var applied: Applied?
    /// Of the table that was filled last. A copy from a saved rule set has the same rules, and the elements of its time.
    private var handle: UInt64?
    /// How many elements each collection was given.
    private var sizes: [RuleElements.Collection: Int] = [:]
    /// Every new table gets these.
    private var senders: OverlaySenders = OverlaySenders()
    private var areSendersWritten: Bool = false

    let family: RuleFamily

    init(_ family: RuleFamily = .v4) throws(NetworkError) {
        context = try RuleContext(family)
        self.family = family
    }

    /// What the table holds; nil until it was written by this object.
    var state: RuleState? { applied?.state }

    /// Leaves a table of an earlier run as it is, so that connections go on; makes one when there is none.
    func ensureTable(_ ruleset: Ruleset, attachments: [LinkName: IPv4Address]) throws(NetworkError) {
        if var state = applied?.state {
            if applied?.ruleset == ruleset && context.hasChain(ruleset.marker) { return }
            state.attachments = attachments
            return try replace(ruleset, state)
        }
        guard !context.hasTable() else { return }
        try replace(ruleset, RuleState(attachments: attachments, family: family))
    }

    /// Makes the table equal to `state`: by the differences when it is known what is there, by filling the table of an
    /// earlier run anew, else (another version's table, or the kernel refused the differences because someone changed
    /// it) by another table.
    func apply(_ ruleset: Ruleset, _ state: RuleState) throws(NetworkError) {
        do throws(NetworkError) {
            if let applied, applied.ruleset == ruleset { return try change(applied, to: state) }
            if context.hasChain(ruleset.marker) { return try refill(ruleset, state) }
        } catch {
            // Somebody changed the table: what was known of it is wrong, and another one does not depend on it.
            applied = nil
        }
        try replace(ruleset, state)
    }

    private func change(_ applied: Applied, to state: RuleState) throws(NetworkError) {
        let (gone, come) = applied.state.difference(to: state)
        var (transactions, chains) = gone.changes(to: come, chains: applied.chains)
        var chainsNeeded: Int = applied.chainsNeeded
        if chains.count > Self.chainsMax + max(chainsNeeded, state.guards.count + state.limits.count) {
            let needed = state.chains
            chainsNeeded = needed.count
            let spare = chains.subtracting(needed).sorted().map { "delete chain \(family.table) \($0)\n" }
            if !spare.isEmpty { transactions.append(spare.joined()) }
            chains.formIntersection(needed)
        }
        for transaction in transactions { try run(transaction) }
        for (collection, list) in gone.elements { sizes[collection, default: 0] -= list.count }
        for (collection, list) in come.elements { sizes[collection, default: 0] += list.count }
        self.applied = Applied(ruleset: applied.ruleset, state: state, chains: chains, chainsNeeded: chainsNeeded)
    }

    private func refill(_ ruleset: Ruleset, _ state: RuleState) throws(NetworkError) {
        applied = nil
        let there = Set(context.chains().compactMap(BalanceChain.init(name:)))
        let elements = state.elements
        let (transactions, chains) = elements.refill(chains: there)
        for transaction in transactions { try run(transaction) }
        remember(elements)
        applied = Applied(ruleset: ruleset, state: state, chains: chains, chainsNeeded: elements.chains.count)
    }

    /// Makes one more attachment known to a table of an earlier run, whose services are not known yet.
    func adopt(_ link: LinkName, _ address: IPv4Address) throws(NetworkError) {
        var addition = RuleElements(family)
        addition.add(link, address)
        try run(RuleElements(family).changes(to: addition, chains: []).transactions.joined())
    }

    /// Lets only these machines send to the VXLAN device. For the table of IPv4.
    func accept(_ wanted: OverlaySenders) throws(NetworkError) {
        guard wanted != senders || !areSendersWritten else { return }
        senders = wanted
        areSendersWritten = false
        // A missing table, or that of an earlier version, gets them when it is replaced.
        guard context.hasChain(OverlaySenders.chain) else { return }
        try run(wanted.replacement)
        areSendersWritten = true
    }

    /// Whether connections to an address that begin now get no answer, for a moment (`Ruleset.silence`).
    func silence(_ address: IPv4Address, _ isSilent: Bool) throws(NetworkError) {
        let element = "element \(family.table) silent { \(family.text(address)) }\n"
        // One that is there already is no fault, one that has ended by itself would be.
        try run("add \(element)" + (isSilent ? "" : "delete \(element)"))
    }

    /// False when somebody removed the table or rules in it, switched it off, put a copy in its place, or left a collection with
    /// fewer elements than it was given, as far as they are counted. What elements say is not looked at.
    func isIntact(_ ruleset: Ruleset) throws(NetworkError) -> Bool {
        // Until the services are known the table of an earlier run goes on balancing, another version's too.
        guard applied != nil else { return context.hasTable() }
        let table = KernelTable(family.table)
        guard let heading = try table.heading(), heading.handle == handle, !heading.isDormant else { return false }
        for (collection, size) in sizes where size > 0 {
            let least: Int = Self.ofRanges.contains(collection) ? 1 : min(size, Self.countedMax)
            guard try table.has(least, in: collection.rawValue) else { return false }
        }
        for (set, values) in senders.elements {
            guard try table.has(values.count, in: set) else { return false }
        }
        let outline: String = context.outline()
        return Ruleset.ruleCounts(outline) == ruleset.ruleCounts && outline.contains("chain \(ruleset.marker) {")
    }

    /// Puts the table back as it was; connections that were translated go on.
    func restore(_ ruleset: Ruleset, attachments: [LinkName: IPv4Address]) throws(NetworkError) {
        try replace(ruleset, applied?.state ?? RuleState(attachments: attachments, family: family))
    }

    /// What came to published ports by IPv4. The kernel is asked only while there are some.
    func portTraffic() -> [PortTraffic] {
        guard let ports = applied?.state.published.keys, !ports.isEmpty else { return [] }
        let (led, refused) = (context.packets(.port_led), context.packets(.port_refused))
        return ports.map { PortTraffic(port: $0, led: led[$0] ?? 0, refused: refused[$0] ?? 0) }
    }

    /// Containers that have just refused a connection.
    func refusing() -> [IPv4Address] { context.refusing() }

    func refusedCalls() -> [ContainerCalls] { context.refusedCalls() }

    /// Whether the table is that of `ruleset`, this run's or an earlier one's.
    func holds(_ ruleset: Ruleset) -> Bool { context.hasChain(ruleset.marker) }

    /// Whosever it is.
    var hasTable: Bool { context.hasTable() }

    func removeTable() throws(NetworkError) {
        applied = nil
        try run("add table \(family.table)\ndelete table \(family.table)\n")
    }

    /// What the table is known by, now that it was filled.
    private func remember(_ elements: RuleElements) {
        // The rules are in force all the same. Without it the next look replaces the table, or tells what fails.
        let heading: KernelTable.Heading? = try? KernelTable(family.table).heading()
        handle = heading?.handle
        sizes = [:]
        for (collection, list) in elements.elements { sizes[collection] = list.count }
    }

    private func run(_ text: String) throws(NetworkError) {
        try context.run(text)
        transactions &+= 1
    }

    private func replace(_ ruleset: Ruleset, _ state: RuleState) throws(NetworkError) {
        applied = nil
        let elements = state.elements
        try run(ruleset.replacement(elements) + "\n" + senders.additions)
        areSendersWritten = true
        remember(elements)
        applied = Applied(ruleset: ruleset, state: state, chains: elements.chains, chainsNeeded: elements.chains.count)
    }
}
