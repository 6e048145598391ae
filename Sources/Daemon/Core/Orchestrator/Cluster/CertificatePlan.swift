// SPDX-License-Identifier: Apache-2.0
public import Model
public import Store

/// Which certificate of a domain the cluster makes or has made next. Pure.
public struct CertificatePlan: Hashable, Sendable {
    public enum Step: Hashable, Sendable {
        /// Make the key that the public authority is to know the cluster by.
        case account
        /// By the cluster's own authority.
        case sign(domain: String)
        /// Look when a given one ends.
        case examine(GivenCertificate)
        /// It has ended, and no route is for its domain any more.
        case forget(WebCertificateRow)
        /// Have its name server forget the proof of a try that broke off.
        case withdraw(WebCertificateRow, ACMESettings)
        /// By the public one.
        case ask(domain: String, ACMESettings)
        /// Fetch the renewal window that the authority suggests (RFC 9773).
        case checkRenewal(domain: String, ACMESettings)

        /// It takes as long as others take.
        public var isPublic: Bool {
            switch self {
            case .account, .withdraw, .ask, .checkRenewal: true
            case .sign, .examine, .forget: false
            }
        }
    }

    static let dayMilliseconds: Int64 = 86_400_000
    /// Until every node answers for a new account.
    static let accountMilliseconds: Int64 = 5_000
    /// After so many failures in a row.
    static let pauses: [Int64] = [0, 60_000, 300_000, 1_800_000, 7_200_000, 43_200_000]
    /// Between two tries to renew one that still holds, unless it would end meanwhile.
    static let renewalMilliseconds: Int64 = 3_600_000
    /// Between two such tries, however short its life is.
    static let renewalMillisecondsMin: Int64 = 30_000
    /// Of one whose beginning nobody wrote down.
    private static let usualMilliseconds = 90 * dayMilliseconds
    private static let alertMilliseconds = 14 * dayMilliseconds

    /// - Parameters:
    ///   - given: what routes show of secrets.
    ///   - zone: the domain for which the nodes answer DNS queries.
    ///   - wildcard: see `StateView.zoneWildcard`.
    /// - Returns: the one that is most urgent; nil when all is well.
    public static func next(
        _ routes: [WebRouteRow], _ certificates: [WebCertificateRow], _ acme: ACMESettings?,
        given: [GivenCertificate] = [], zone: String? = nil, wildcard: String? = nil, now: Timestamp
    ) -> Step? {
        let known = Dictionary(certificates.map { ($0.name, $0) }, uniquingKeysWith: { $1 })
        var names: Set<String> = Set(
            routes.filter { $0.spec.https != .off && $0.spec.certificate == nil }.map(\.address.domain))
        if let wildcard, names.contains(where: { WildcardCertificates.name(covering: $0) == wildcard }) {
            names.insert(wildcard)
        }
        let domains: [String] = names.sorted()
        // Any certificate is better than none, or than one that has ended.
        for domain in domains {
            guard let row = known[domain], row.sealed != nil else { return .sign(domain: domain) }
            guard let end = row.endsAt else { continue }
            // It was signed while the cluster's clock was ahead.
            let isEarly: Bool = row.startsAt ?? now > now + dayMilliseconds
            if end <= now || (row.source == .local && (isEarly || isEnding(row, end, now: now))) {
                return .sign(domain: domain)
            }
        }
        if let step = tidy(routes, certificates, acme, given, known, now: now) { return step }
        guard let acme else { return nil }
        if acme.dnsHook != nil || zone != nil {
            let left = certificates.first { row in
                row.open != nil && (row.source == .local || row.source == .acme)
                    && now - row.triedAt >= pause(after: row)
            }
            if let left { return .withdraw(left, acme) }
        }
        // One order runs at a time, and a domain's server can make it slow. So the namespaces take turns.
        var owners: [String: String] = [:]
        var lastTries: [String: Int64] = [:]
        for route in routes {
            let tried: Int64 = known[route.address.domain]?.triedAt.milliseconds ?? 0
            owners[route.address.domain] = route.namespace
            lastTries[route.namespace] = max(lastTries[route.namespace] ?? 0, tried)
        }
        func lastTry(_ domain: String) -> Int64 { owners[domain].flatMap { lastTries[$0] } ?? 0 }
        let served: [String: WebCertificateRow] = WildcardCertificates(routes, certificates).served
        // Certificate authorities limit the certificates of a domain, so a name orders its own only if no wildcard can serve it.
        func isCovered(_ domain: String) -> Bool {
            if served[domain]?.source == .given { return true }
            guard let name = WildcardCertificates.name(covering: domain), let row = known[name] else { return false }
            guard names.contains(name) else {
                return row.source == .acme && !isEnding(row, row.endsAt ?? now, now: now)
            }
            return row.fault == nil && refusal(of: name, by: acme, zone: zone) == nil
        }
        let due: [String] = domains.filter { domain in
            guard let row = known[domain], !isCovered(domain) else { return false }
            return isDue(row, now: now) && refusal(of: domain, by: acme, zone: zone) == nil
        }
        if let domain = due.min(by: { lastTry($0) < lastTry($1) }) {
            guard let account = certificates.first(where: { $0.source == .account }) else { return .account }
            // What it refuses the account, it refuses for every domain.
            let isOpen = mayTry(account, now: now) && now - account.triedAt >= accountMilliseconds
            return isOpen ? .ask(domain: domain, acme) : nil
        }
        for domain in domains {
            guard let row = known[domain], row.source == .acme, row.renewalCheckAt ?? now <= now, !isCovered(domain)
            else { continue }
            return .checkRenewal(domain: domain, acme)
        }
        return nil
    }

    /// What is not urgent, and done here.
    private static func tidy(
        _ routes: [WebRouteRow], _ certificates: [WebCertificateRow], _ acme: ACMESettings?,
        _ given: [GivenCertificate], _ known: [String: WebCertificateRow], now: Timestamp
    ) -> Step? {
        for certificate in given {
            guard let row = known[certificate.name], row.open == "\(certificate.version)" else {
                return .examine(certificate)
            }
            if row.fault != nil, mayTry(row, now: now) { return .examine(certificate) }
        }
        let served = Set(routes.map(\.address.domain))
        for row in certificates where row.source == .acme && !served.contains(row.name) {
            // Its name server may still have to forget a proof.
            if (row.endsAt ?? now) <= now, row.open == nil || acme?.dnsHook == nil { return .forget(row) }
        }
        return nil
    }

    // MARK: - When

    /// A third of its life is left.
    private static func isEnding(_ row: WebCertificateRow, _ end: Timestamp, now: Timestamp) -> Bool {
        end - now < life(of: row, end) / 3
    }

    private static func life(of row: WebCertificateRow, _ end: Timestamp) -> Int64 {
        row.startsAt.map { end - $0 } ?? usualMilliseconds
    }

    /// Whether the public authority is to be asked for it now.
    private static func isDue(_ row: WebCertificateRow, now: Timestamp) -> Bool {
        guard let end = row.endsAt, mayTry(row, now: now) else { return false }
        guard row.source == .acme, row.triedAt.milliseconds > 0 else { return true }
        // Of what was left at the last try, not of its life: authorities date the beginning back.
        let half: Int64 = (end - row.triedAt) / 2
        let rest: Int64 = min(renewalMilliseconds, max(renewalMillisecondsMin, half))
        guard let renewAt = row.renewAt else { return isEnding(row, end, now: now) && now - row.triedAt >= rest }
        // A suggestion that comes too late must leave time for failed attempts.
        return now >= renewAt || (end - now < life(of: row, end) / 4 && now - row.triedAt >= rest)
    }

    /// When to fetch the renewal window of a new certificate; nil means now.
    ///
    /// After a renewal that the authority requested, the check waits. Otherwise an authority that always answers "renew now"
    /// would cause one order after the other.
    public static func firstRenewalCheck(replacing old: WebCertificateRow?, now: Timestamp) -> Timestamp? {
        guard let renewAt = old?.renewAt, renewAt <= now else { return nil }
        return now + renewalMilliseconds
    }

    private static func mayTry(_ row: WebCertificateRow, now: Timestamp) -> Bool {
        if let retryAt = row.retryAt, now < retryAt { return false }
        return now - row.triedAt >= pause(after: row)
    }

    private static func pause(after row: WebCertificateRow) -> Int64 { pauses[min(row.faults, pauses.count - 1)] }

    // MARK: - What a public authority takes

    /// Why the authority is not asked for a domain; nil when it is.
    public static func refusal(of domain: String, by acme: ACMESettings, zone: String? = nil) -> Reason? {
        let last = domain.split(separator: ".").last ?? ""
        if last.allSatisfy(\.isNumber) {
            return Reason(
                .waiting, "certificates for IP addresses are not requested from a public certificate authority",
                hint: "use a domain name")
        }
        if isPrivate(acme) { return nil }
        let isWildcard = domain.hasPrefix("*.")
        guard isPublic(domain.dropFirst(isWildcard ? 2 : 0)) else {
            return Reason(
                .waiting, "public certificate authorities do not issue certificates for names that end in `\(last)`",
                hint: "add the output of `hivemind route acme --pem` to your browser's trusted certificates, "
                    + "or use your own ACME server: `hivemind route acme --directory URL --ca-file FILE`")
        }
        // Its proof is an entry of its name server.
        guard isWildcard, acme.dnsHook == nil, !isName(domain, in: zone) else { return nil }
        return Reason(
            .waiting, "a wildcard certificate from a public certificate authority requires a DNS hook",
            hint: "set one with `hivemind route acme --dns-hook URL`, or provide a certificate: hivemind "
                + "route create '\(domain)' --app APP --certificate SECRET")
    }

    public static func isName(_ domain: String, in zone: String?) -> Bool {
        zone.map { domain == $0 || domain.hasSuffix(".\($0)") } ?? false
    }

    /// Whether the nodes answer the domain's DNS-01 challenge themselves. A hook cannot write to their zone. Otherwise
    /// HTTP-01 is preferred, because it also works before the domain is delegated.
    public static func provesInOwnZone(_ domain: String, _ acme: ACMESettings, zone: String?) -> Bool {
        isName(domain, in: zone) && (domain.hasPrefix("*.") || acme.dnsHook != nil)
    }

    /// The name of the domain's DNS-01 record (RFC 8555, 8.4). A wildcard's is that of the domain above it.
    public static func challengeName(of domain: String) -> String {
        "_acme-challenge.\(domain.hasPrefix("*.") ? domain.dropFirst(2) : domain[...])"
    }

    /// Somebody's own: it knows names that nobody else does.
    private static func isPrivate(_ acme: ACMESettings) -> Bool {
        if acme.authority != nil { return true }
        let host = acme.directory.dropFirst("https://".count).prefix { $0 != "/" && $0 != ":" }
        return !isPublic(host)
    }

    /// Whether everybody can find it.
    private static func isPublic(_ name: Substring) -> Bool {
        let labels = name.split(separator: ".")
        let ownOnly: Set<Substring> = ["local", "localhost", "internal", "test", "lan", "home", "invalid", "example"]
        guard labels.count > 1, let last = labels.last else { return false }
        return !ownOnly.contains(last) && !last.allSatisfy(\.isNumber)
    }

    // MARK: - Who is told

    /// Certificates that end soon and were not renewed, of all kinds; of short lives, when a sixth is left.
    static func alerts(_ state: StateView, now: Timestamp) throws -> [Alert] {
        let routes = try state.servedRoutes().filter { $0.spec.https != .off }
        // Most clusters have none.
        if routes.isEmpty { return [] }
        let known: [String: WebCertificateRow] = try state.servedCertificates()
        var shown: [String: (route: WebRouteRow, certificate: WebCertificateRow)] = [:]
        for route in routes {
            let domain = route.address.domain
            if let secret = route.spec.certificate {
                let name = GivenCertificate.name(of: ObjectKey(namespace: route.namespace, name: secret))
                if let row = known[name] { shown[domain] = (route, row) }
            } else if shown[domain] == nil, let row = known[domain] {
                shown[domain] = (route, row)
            }
        }
        var alerts: [Alert] = []
        for (domain, pair) in shown {
            guard let end = pair.certificate.endsAt else { continue }
            guard end - now < min(alertMilliseconds, life(of: pair.certificate, end) / 6) else { continue }
            var hint = "hivemind route check '\(pair.route.address)'\(pair.route.app.namespaceFlag)"
            if pair.certificate.source == .given, let secret = pair.route.spec.certificate {
                hint = "cat fullchain.pem privkey.pem | hivemind secret set \(secret)\(pair.route.app.namespaceFlag)"
            }
            alerts.append(
                Alert(
                    rule: "certificate_old", kind: "route", namespace: pair.route.namespace, name: domain,
                    message: "the certificate of `\(domain)` expires at \(end) and has not been renewed", hint: hint))
        }
        return alerts
    }
}

extension StateView {
    /// The domain for which the nodes answer DNS queries.
    public func servedZone() throws -> String? { try clusterDomain().flatMap { $0.servesDNS ? $0.name : nil } }
}
