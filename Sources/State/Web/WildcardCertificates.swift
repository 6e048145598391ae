// SPDX-License-Identifier: Apache-2.0
internal import Model

extension StateView {
    /// The name of the wildcard certificate that the cluster orders without a route, because it serves that zone.
    public func zoneWildcard() throws -> String? {
        guard let domain = try clusterDomain(), domain.servesDNS, try acme() != nil, try meta().level == .newest
        else { return nil }
        return "*.\(domain.name)"
    }

    /// The certificates by name. A domain that a wildcard certificate serves has that certificate's row.
    public func servedCertificates() throws -> [String: WebCertificateRow] {
        WildcardCertificates(try servedRoutes(), try webCertificates()).served
    }
}

/// Finds the wildcard certificate that serves a route without a certificate of its own. Pure.
public struct WildcardCertificates: Sendable {
    /// See `StateView.servedCertificates`.
    public private(set) var served: [String: WebCertificateRow]

    public init(_ routes: [WebRouteRow], _ certificates: [WebCertificateRow]) {
        let own: [String: WebCertificateRow] = Dictionary(certificates.map { ($0.name, $0) }) { $1 }
        served = own
        let wildcards: [WebRouteRow] = routes.filter { $0.address.isWildcard && $0.spec.https != .off }
        for route in routes where route.spec.https != .off && route.spec.certificate == nil {
            let domain: String = route.address.domain
            guard let name = Self.name(covering: domain) else { continue }
            if let ordered = own[name], ordered.source == .acme, ordered.sealed != nil {
                // A wildcard that has lost its route is not renewed any more.
                let ownEnd: Timestamp? = own[domain]?.source == .acme ? own[domain]?.endsAt : nil
                let isOutlived: Bool = ownEnd.map { $0 > ordered.endsAt ?? $0 } ?? false
                if !isOutlived { served[domain] = ordered }
                continue
            }
            // Browsers may not trust a user's certificate, so it replaces no ordered one and stays in its namespace.
            guard own[domain]?.source != .acme else { continue }
            let wildcard: WebRouteRow? = wildcards.first {
                $0.address.domain == name && $0.namespace == route.namespace
            }
            guard let secret = wildcard?.spec.certificate else { continue }
            let given: WebCertificateRow? = own[
                GivenCertificate.name(of: ObjectKey(namespace: route.namespace, name: secret))]
            if let given, given.fault == nil { served[domain] = given }
        }
    }

    /// A wildcard covers one label.
    public static func name(covering domain: String) -> String? {
        guard !domain.hasPrefix("*"), let dot = domain.firstIndex(of: ".") else { return nil }
        return "*" + domain[dot...]
    }
}
