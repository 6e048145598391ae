// SPDX-License-Identifier: Apache-2.0
package import Control
internal import Crypto
internal import DaemonSupport
internal import FoundationEssentials
internal import HTTPClient
package import Logging
package import Model
internal import Orchestrator
package import Replication
package import Secrets
package import Store
internal import Synchronization

/// Has a certificate ready for every domain with a web route: its own at once, one that browsers
/// believe as soon as a public authority gives it.
package struct CertificateKeeper: Controller {
    /// A public authority takes minutes, and new domains must get the cluster's own certificate meanwhile.
    package enum Issuer: CaseIterable, Sendable { case cluster, acme }

    /// Set while an issuer waits for `restSeconds`. The next write then wakes it.
    private final class Rest: Sendable {
        let isResting: Atomic<Bool> = Atomic(false)
    }

    package static let name: String = "web_certificates"
    package static let interval = Duration.seconds(1)
    private static let restSeconds: Int64 = 30
    private static let stepsMax = 100
    /// So often a name server is asked to forget a proof, with longer and longer pauses.
    private static let withdrawalsMax = 3
    /// No authority's limits are for longer.
    private static let retrySecondsMax = 7 * 86_400

    package let core: CoreOwner
    package let state: StateMachine
    package let seal: ClusterSeal
    package let log: Logger
    private let calls: NodeCalls
    private let http = HTTPClient(transfersMax: 2, proxies: .environment())
    private let waitForZone: @Sendable () async throws -> Void
    private let rest: Rest = Rest()

    /// - Parameter waitForZone: returns when the nodes' DNS servers have the current state.
    package init(
        core: CoreOwner, state: StateMachine, seal: ClusterSeal, calls: NodeCalls, log: Logger,
        waitForZone: @escaping @Sendable () async throws -> Void
    ) {
        self.waitForZone = waitForZone
        self.core = core
        self.state = state
        self.seal = seal
        self.calls = calls
        self.log = log
    }

    package var limits: WorkLimits { WorkLimits(deadline: .seconds(3600), backoff: Self.interval ... .seconds(10)) }

    package func allKeys(in state: StateView) throws -> [Issuer] {
        try state.webCertificates().isEmpty && state.servedRoutes().isEmpty ? [] : Issuer.allCases
    }

    package func keys(for touched: Touched, in state: StateView) -> [Issuer] {
        if rest.isResting.exchange(false, ordering: .sequentiallyConsistent) { return Issuer.allCases }
        for case .putWebRoute in touched.changes { return Issuer.allCases }
        for case .setDomain in touched.changes { return Issuer.allCases }
        // The first route of a cluster may come with a release. From the first certificate on, the keys poll.
        guard !touched.apps.isEmpty, (try? state.webCertificates().isEmpty) != false else { return [] }
        return touched.apps.contains { (try? state.webRoutes(to: $0).isEmpty) != true } ? Issuer.allCases : []
    }

    package func subject(of issuer: Issuer) -> ControllerSubject { .cluster }

    package struct Memory: Sendable {
        /// The applied index at the last run.
        var index: UInt64?
        var records: DomainRecords = DomainRecords()
    }

    package func makeMemory() -> Memory { Memory() }

    package func reconcile(_ issuer: Issuer, _ memory: inout Memory, as leader: Authority) async throws -> NextRun {
        guard try await !state.read({ try allKeys(in: $0) }).isEmpty else { return .done }
        let isWatching: Bool = issuer == .acme ? try await retryMovedNames(&memory.records) : false
        // While the state keeps changing, polling costs less than a run for each write.
        let isQuiet: Bool = memory.index == core.proposals.appliedIndex
        memory.index = core.proposals.appliedIndex
        if isQuiet {
            // Set before the read, so that each write is either read or wakes the keeper.
            rest.isResting.store(true, ordering: .sequentiallyConsistent)
            let later: Timestamp = Clock.now() + Self.restSeconds * 1000
            if try await next(at: later).step == nil {
                return .after(isWatching ? DomainRecords.interval : .seconds(Self.restSeconds))
            }
        }
        // Each order gets the whole deadline.
        for _ in 0..<(issuer == .acme ? 1 : Self.stepsMax) {
            guard try await look(isPublic: issuer == .acme) else { return .after(Self.interval) }
        }
        return .after(.zero)
    }

    /// Ends the pause after failed orders for each name whose DNS records have changed.
    /// - Returns: whether any name has a failed order.
    private func retryMovedNames(_ records: inout DomainRecords) async throws -> Bool {
        let (names, nodes): (Set<String>, Set<IPAddress>) = try await state.read { view in
            let rows: [WebCertificateRow] = try view.acme() == nil ? [] : view.webCertificates()
            let failed: [WebCertificateRow] = rows.filter { [.local, .acme].contains($0.source) && $0.fault != nil }
            guard !failed.isEmpty else { return ([], []) }
            let book: AddressBook = try view.addressBook()
            let nodes: [NodeRow] = try view.nodes()
            return (
                Set(failed.map(\.name)),
                Set(nodes.flatMap(book.publicAddresses) + nodes.compactMap { IPAddress($0.address) })
            )
        }
        for name in await records.moved(among: names, nodes: nodes) {
            guard let row = try await row(of: name) else { continue }
            try await update(row) { ($0.faults, $0.triedAt) = (0, Timestamp(milliseconds: 0)) }
        }
        return !names.isEmpty
    }

    private func next(at now: Timestamp) async throws -> (step: CertificatePlan.Step?, known: [WebCertificateRow]) {
        try await state.read { view in
            // Without a route there may still be a proof to take away.
            let (routes, known) = (try view.servedRoutes(), try view.webCertificates())
            guard !routes.isEmpty || !known.isEmpty else { return (CertificatePlan.Step?.none, known) }
            let given = try view.givenCertificates()
            let (acme, zone) = (try view.acme(), try view.servedZone())
            let wildcard: String? = try view.zoneWildcard()
            return (
                CertificatePlan.next(routes, known, acme, given: given, zone: zone, wildcard: wildcard, now: now), known
            )
        }
    }

    /// - Parameter isPublic: has done what a public authority is needed for, and nothing else; or the other way round.
    /// - Returns: whether there may be more to do at once.
    private func look(isPublic: Bool) async throws -> Bool {
        let now = Clock.now()
        let (step, known) = try await next(at: now)
        if let step, step.isPublic != isPublic { return false }
        switch step {
        case nil: return false
        case .account:
            let key = P256.Signing.PrivateKey()
            try await put(
                WebCertificateRow(
                    name: WebCertificateRow.Source.account.rawValue, source: .account,
                    open: try ACMEClient.thumbprint(of: key), triedAt: now), key.pemRepresentation)
        case .sign(let domain):
            let (text, end) = try await authority(known, now: now).issue(domain, now: Date(now))
            let old = known.first { $0.name == domain }
            var row = WebCertificateRow(
                name: domain, source: .local, open: old?.open, startsAt: now, endsAt: end.timestamp,
                fault: old?.fault, faults: old?.faults ?? 0, triedAt: old?.triedAt ?? Timestamp(milliseconds: 0),
                retryAt: old?.retryAt)
            row.sealedOrder = old?.sealedOrder
            try await put(row, text)
        case .examine(let given): try await examine(given, known, now: now)
        case .forget(var row):
            row.open = nil
            try await write(row)
        case .withdraw(let row, let settings): try await withdraw(row, settings)
        case .ask(let domain, let settings): try await ask(domain, settings, known, now: now)
        case .checkRenewal(let domain, let settings): try await checkRenewal(domain, settings)
        }
        return true
    }

    /// Writes down when a given one ends.
    private func examine(_ given: GivenCertificate, _ known: [WebCertificateRow], now: Timestamp) async throws {
        var row = WebCertificateRow(name: given.name, source: .given, open: "\(given.version)", triedAt: now)
        do {
            let bytes = try await WebCertificates(seal: seal).open(.secret(given.secret, given.version))
            let certificate = try KeyPair(String(utf8: bytes.bytes)).certificate
            row.startsAt = certificate.notValidBefore.timestamp
            row.endsAt = certificate.notValidAfter.timestamp
        } catch {
            guard !Task.isCancelled else { throw error }
            row.fault = Self.why(error)
            row.faults = (known.first { $0.name == row.name && $0.open == row.open }?.faults ?? 0) + 1
        }
        try await write(row)
    }

    package static func why(_ error: any Error) -> String {
        switch error {
        case let fault as ACMEClient.Fault: fault.message
        case let fault as KeyPair.Fault: "the certificate \(fault.message)"
        case let fault as ClusterSeal.Fault:
            "cannot decrypt the stored key: only voters can decrypt it, and none of them responds\(fault.text)"
        default: failureText(error)
        }
    }

    /// What is left of a proof whose daemon was stopped, or whose hook was silent.
    private func withdraw(_ row: WebCertificateRow, _ settings: ACMESettings) async throws {
        var row = row
        do {
            try await nameHook(settings, for: row.name)?.call(.cleanup, DNSHook.name(of: row.name), row.open ?? "")
            row.open = nil
        } catch let fault as ACMEClient.Fault {
            log.warning(
                "cannot remove an old DNS-01 challenge record",
                metadata: ["name": "\(DNSHook.name(of: row.name))", "reason": "\(fault.message)"])
            (row.faults, row.triedAt) = (row.faults + 1, Clock.now())
            // It harms nobody, and a certificate must not wait for it.
            if row.faults >= Self.withdrawalsMax { row.open = nil }
        }
        try await write(row)
    }

    private func ask(
        _ domain: String, _ settings: ACMESettings, _ known: [WebCertificateRow], now: Timestamp
    ) async throws {
        guard let account = known.first(where: { $0.source == .account }),
            let old = known.first(where: { $0.name == domain })
        else { return }
        // A proxy that has not loaded the account yet would fail the validation, and authorities limit such failures.
        _ = try await WebCall.states(calls, at: core.proposals.appliedIndex, within: .seconds(30))
        log.info("requesting certificate", metadata: ["domain": "\(domain)", "authority": "\(settings.directory)"])
        let new: ACMEClient.Issued
        do {
            let key = try P256.Signing.PrivateKey(pemRepresentation: try open(account))
            var client = ACMEClient(settings: settings, key: key, http: http)
            client.names = try await nameHook(settings, for: domain)
            let isOwnZone = client.names.map { $0.address == nil } ?? false
            client.names?.note = { proof in
                try await update(old) { $0.open = proof }
                if isOwnZone, proof != nil { try await waitForZone() }
            }
            client.bindingKey = { try await bindingKey(settings) }
            client.save = { try await save($0, for: old) }
            // Only an authority that suggested a renewal time knows the old certificate.
            let replaces: String? = old.renewAt == nil ? nil : renewalIdentifier(old)
            new = try await client.certificate(of: domain, pending: pendingOrder(old), replaces: replaces)
        } catch {
            // Whoever leads next asks.
            guard !Task.isCancelled else { throw error }
            log.warning(
                "cannot obtain certificate", metadata: ["domain": "\(domain)", "reason": "\(Self.why(error))"])
            let isOfAccount = (error as? ACMEClient.Fault)?.isOfAccount ?? false
            try await settle(account, fault: isOfAccount ? error : nil)
            guard !isOfAccount, let current = try await row(of: domain) else { return }
            try await write(Self.refused(current, error, now: Clock.now()))
            return
        }
        try await keep(new, of: domain, now: now)
        log.notice("certificate issued", metadata: ["domain": "\(domain)", "until": "\(new.end)"])
        try await settle(account, fault: nil)
    }

    private func save(_ order: ACMEClient.PendingOrder, for row: WebCertificateRow) async throws {
        let sealed = try await seal.seal(Secret(String(utf8: try JSON.encodeExact(order))))
        try await update(row) { $0.sealedOrder = sealed }
    }

    /// Nil also for one that cannot be read: a new order replaces it.
    private func pendingOrder(_ row: WebCertificateRow) -> ACMEClient.PendingOrder? {
        guard let sealed = row.sealedOrder, let text = try? seal.files.clusterKey()?.open(sealed) else { return nil }
        return try? JSON.decodeExact(ACMEClient.PendingOrder.self, from: Data(text.utf8))
    }

    private func renewalIdentifier(_ row: WebCertificateRow) -> String? {
        (try? KeyPair(try open(row))).flatMap { ACMERenewal.identifier(of: $0.certificate) }
    }

    private func checkRenewal(_ domain: String, _ settings: ACMESettings) async throws {
        guard let old = try await row(of: domain) else { return }
        // The request is not signed, so any key will do.
        let client = ACMEClient(settings: settings, key: P256.Signing.PrivateKey(), http: http)
        var (time, seconds) = (old.renewAt, ACMERenewal.checkSecondsAfterError)
        do {
            let renewal = try await ACMERenewal.fetch(renewalIdentifier(old), with: client)
            (time, seconds) = (renewal.time(keeping: old.renewAt), renewal.checkSeconds)
        } catch let fault as ACMEClient.Fault {
            try Task.checkCancellation()
            log.warning(
                "cannot fetch the renewal window of a certificate",
                metadata: ["domain": "\(domain)", "reason": "\(fault.message)"])
        }
        try await update(old) { ($0.renewAt, $0.renewalCheckAt) = (time, Clock.now() + Int64(seconds) * 1000) }
    }

    /// Changes the row as it is now. `old` is used if the domain has lost its route and its row meanwhile.
    private func update(_ old: WebCertificateRow, _ change: (inout WebCertificateRow) -> Void) async throws {
        var row = try await row(of: old.name) ?? old
        change(&row)
        try await write(row)
    }

    /// Authorities give few: what one gave is not asked for again because it cannot be written down at once.
    private func keep(_ new: ACMEClient.Issued, of domain: String, now: Timestamp) async throws {
        while true {
            do {
                let current = try await row(of: domain)
                var made = WebCertificateRow(
                    name: domain, source: .acme, open: current?.open, startsAt: new.start, endsAt: new.end, triedAt: now
                )
                made.renewalCheckAt = CertificatePlan.firstRenewalCheck(replacing: current, now: Clock.now())
                return try await put(made, new.text)
            } catch {
                guard !Task.isCancelled else { throw error }
                log.warning(
                    "cannot store certificate yet",
                    metadata: ["domain": "\(domain)", "error": "\(Self.why(error))"])
                try await Task.sleep(for: .seconds(5))
            }
        }
    }

    /// Remembers that the authority refuses everything, or does no more.
    private func settle(_ account: WebCertificateRow, fault: (any Error)?) async throws {
        guard fault != nil || account.fault != nil else { return }
        // Another authority may have been named meanwhile, which is told of another account.
        let current = try await state.read { try $0.webCertificates().first { $0.source == .account } }
        guard var row = current, row.open == account.open else { return }
        if let fault {
            row = Self.refused(row, fault, now: Clock.now())
        } else {
            (row.fault, row.faults, row.retryAt) = (nil, 0, nil)
        }
        try await write(row)
    }

    /// Whatever went wrong, there is a pause before the next try.
    package static func refused(_ row: WebCertificateRow, _ error: any Error, now: Timestamp) -> WebCertificateRow {
        var row = row
        (row.fault, row.faults, row.triedAt) = (why(error), row.faults + 1, now)
        row.retryAt = (error as? ACMEClient.Fault)?.retrySeconds.map { seconds in
            now + Int64(min(seconds, retrySecondsMax)) * 1000
        }
        return row
    }

    /// As it is now: an authority takes minutes.
    private func row(of domain: String) async throws -> WebCertificateRow? {
        try await state.read { try $0.webCertificates().first { $0.name == domain } }
    }

    /// - Throws: `ACMEClient.Fault`.
    private func nameHook(_ settings: ACMESettings, for domain: String) async throws -> DNSHook? {
        let zone = try await state.read { try $0.servedZone() }
        if CertificatePlan.provesInOwnZone(domain, settings, zone: zone) {
            return DNSHook(address: nil, http: http, pause: .zero)
        }
        guard let address = settings.dnsHook else { return nil }
        var hook = DNSHook(address: address, http: http)
        if let wait = settings.dnsWaitMilliseconds { hook.pause = .milliseconds(wait) }
        if let name = settings.dnsSecret { hook.login = try await secret(name, for: "the DNS hook") }
        return hook
    }

    /// - Throws: `ACMEClient.Fault`.
    private func bindingKey(_ settings: ACMESettings) async throws -> SymmetricKey {
        let name = settings.eabSecret ?? ""
        do {
            let text = try await secret(name, for: "external account binding")
            if let key = ACMESession.bindingKey(text.bytes) { return key }
            throw ACMEClient.Fault(message: "secret `\(name)` does not contain a base64url HMAC key")
        } catch var fault as ACMEClient.Fault {
            fault.isOfAccount = true
            throw fault
        }
    }

    /// - Throws: `ACMEClient.Fault`.
    private func secret(_ name: String, for purpose: String) async throws -> SecretBytes {
        let key = ObjectKey(name: name)
        guard let row = try await state.read({ try $0.secrets(namespace: key.namespace, name: name).first }) else {
            throw ACMEClient.Fault(message: "secret `\(name)` for \(purpose) does not exist")
        }
        do { return try await WebCertificates(seal: seal).open(.secret(key, row.version)) } catch {
            throw ACMEClient.Fault(message: "cannot decrypt secret `\(name)`: \(failureText(error))")
        }
    }

    /// The one there is, else a new one.
    private func authority(_ known: [WebCertificateRow], now: Timestamp) async throws -> WebAuthority {
        // What it signs does not outlive it.
        let least = Int64(WebAuthority.days) * 86_400_000
        if let row = known.first(where: { $0.source == .authority }), row.endsAt.map({ $0 - now >= least }) ?? true {
            return try WebAuthority(try open(row))
        }
        let new = try WebAuthority.make(now: Date(now))
        try await put(
            WebCertificateRow(
                name: WebCertificateRow.Source.authority.rawValue, source: .authority, open: try new.certificateText,
                endsAt: new.certificate.notValidAfter.timestamp, triedAt: now), try new.text)
        return new
    }

    private func open(_ row: WebCertificateRow) throws -> String {
        String(utf8: try WebCertificates.open(row, row.name, seal.files).bytes)
    }

    private func put(_ row: WebCertificateRow, _ text: String) async throws {
        var row = row
        row.sealed = try await seal.seal(Secret(text))
        try await write(row)
    }

    private func write(_ row: WebCertificateRow) async throws {
        try await core.propose(.putWebCertificate(row), as: .required(), deadline: .seconds(10))
    }
}
