// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import HTTPClient
internal import Idioms
internal import Model

/// Connects to the addresses of a domain as a browser does, and finds out who answers there.
struct AddressVisit: Sendable {
    typealias Step = WebRouteCheckView.Step

    enum Outcome: Hashable, Sendable {
        case cluster
        /// The status of another server's reply.
        case other(Int)
        case tlsFailed
        case unreachable
    }

    struct Reply: Hashable, Sendable {
        var outcome: Outcome
        var isOfCloudflare: Bool = false
    }

    private static let addressesMax: Int = 4
    private static let client: HTTPClient = HTTPClient(transfersMax: 16)
    /// Anyone who may create a route chooses the name. Metadata services are on these networks.
    private static let linkLocal: [IPSubnet] = ["169.254.0.0/16", "fe80::/10"].compactMap { IPSubnet($0) }
    /// The networks in which Cloudflare's proxy answers for its customers' names.
    private static let cloudflare: [IPSubnet] = [
        "104.16.0.0/13", "104.24.0.0/14", "162.158.0.0/15", "172.64.0.0/13", "188.114.96.0/20", "2606:4700::/32",
        "2a06:98c0::/29",
    ].compactMap { IPSubnet($0) }

    let domain: String
    /// See `WebTable.checkPath`.
    let path: String
    let usesHTTPS: Bool
    /// The proxy's own ports, if the domain points to a node.
    let nodePorts: WebPorts?
    let hasFronts: Bool

    func steps(for found: [IPAddress]) async -> [Step] {
        let allowed: [IPAddress] = found.filter { address in !Self.linkLocal.contains { $0.contains(address) } }
        let addresses: [IPAddress] = Array(allowed.prefix(Self.addressesMax))
        let hasIPv4: Bool = addresses.contains { $0.v4 != nil }
        let steps: [Step?] = await addresses.concurrentMap { address in
            async let plain: Reply = visit(address, isSecure: false)
            let secure: Reply? = usesHTTPS ? await visit(address, isSecure: true) : nil
            let first: Reply = await plain
            // This node may have no IPv6 of its own, which says nothing about visitors.
            if hasIPv4, address.v6 != nil, first.outcome == .unreachable { return nil }
            return step(address, plain: first, secure: secure)
        }
        return steps.compactMap { $0 }.sorted(on: \.what)
    }

    /// Pure.
    func step(_ address: IPAddress, plain: Reply, secure: Reply?) -> Step {
        let what: String = "address \(address)"
        let isCloudflare: Bool =
            plain.isOfCloudflare || secure?.isOfCloudflare == true || Self.cloudflare.contains { $0.contains(address) }
        let fault: String? = Self.fault(plain: plain.outcome, secure: secure?.outcome)
        guard let fault else {
            let isDirect: Bool = nodePorts != nil
            let way: String =
                isCloudflare ? " through Cloudflare's proxy" : isDirect ? "" : " through a proxy or a router"
            let hint: String? =
                isCloudflare && !hasFronts
                ? "to see the visitors' addresses, trust that proxy: hivemind route trusted-proxies --trusted-ips RANGES"
                : nil
            return Step(what, passed: true, "requests reach this cluster\(way)", hint: hint)
        }
        guard isCloudflare else {
            let hint: String =
                nodePorts == nil
                ? "point the DNS record to a node, or forward ports 80 and 443 to one"
                : "open ports 80 and 443 in the firewall in front of the node; behind a router, also test from outside"
            return Step(what, passed: false, fault, hint: hint)
        }
        return Step(
            what, passed: false, "this is Cloudflare's proxy, and \(fault)",
            hint:
                "at Cloudflare, set the record to DNS only; its free certificate covers only one level below your domain"
        )
    }

    private static func fault(plain: Outcome, secure: Outcome?) -> String? {
        if let secure, secure != .cluster { return fault(secure, scheme: "HTTPS") }
        // A proxy in front may redirect to HTTPS itself.
        if secure != nil, case .other(300..<400) = plain { return nil }
        return fault(plain, scheme: "HTTP")
    }

    private static func fault(_ outcome: Outcome, scheme: String) -> String? {
        switch outcome {
        case .cluster: nil
        case .other(let status):
            "an \(scheme) request does not reach this cluster: another server returns status \(status)"
        case .tlsFailed: "the TLS handshake fails"
        case .unreachable: "nothing answers \(scheme) requests"
        }
    }

    /// A router may forward the standard ports to other ports of the node.
    private func visit(_ address: IPAddress, isSecure: Bool) async -> Reply {
        let standard: UInt16 = isSecure ? 443 : 80
        let own: UInt16 = nodePorts.map { isSecure ? $0.https : $0.http } ?? standard
        let reply: Reply = await visit(address, port: own, isSecure: isSecure)
        guard reply.outcome == .unreachable, own != standard else { return reply }
        return await visit(address, port: standard, isSecure: isSecure)
    }

    private func visit(_ address: IPAddress, port: UInt16, isSecure: Bool) async -> Reply {
        // The step for the certificate judges its trust.
        var request = HTTPRequest(
            url: "\(isSecure ? "https" : "http")://\(domain):\(port)\(path)", headers: ["Connection": "close"],
            limits: HTTPLimits(connect: .seconds(3), total: .seconds(5)), followsRedirects: false, trust: .unverified)
        request.address = address.v4 == nil ? "[\(address)]" : "\(address)"
        do throws(HTTPError) {
            let stream: HTTPStream = try await Self.client.stream(request)
            let isOwn: Bool = stream.headers[WebTable.checkHeader] != nil
            return Reply(
                outcome: isOwn ? .cluster : .other(stream.status),
                isOfCloudflare: stream.headers["CF-Ray"] != nil
                    || stream.headers["Server"]?.lowercased() == "cloudflare")
        } catch {
            return Reply(outcome: error.code == .tls ? .tlsFailed : .unreachable)
        }
    }
}
