// SPDX-License-Identifier: Apache-2.0
internal import APIModel
public import ArgumentParser
internal import HopsCluster
internal import HopsFiles
internal import HopsModel
internal import HopsPlatform
internal import HopsTerminal
internal import Model

public struct CertsCommand: ParsableCommand {
    public static let configuration = CommandConfiguration(
        commandName: "certs", abstract: "[internal] Check and renew TLS certificates.",
        subcommands: [CertsStatus.self, RenewCerts.self])

    public init() {}
}

private struct Certificate: Encodable {
    var kind, name: String
    var issuer, serial: String?
    var expires: Model.Timestamp?
    var daysLeft: Int64?
    var status: String

    init(kind: String, name: String, issuer: String?, expires: Model.Timestamp?, status: String?) {
        (self.kind, self.name, self.issuer, self.expires) = (kind, name, issuer, expires)
        let left = expires.map { $0.milliseconds &- HopsModel.Timestamp.now.microseconds / 1000 }
        daysLeft = left.map { Int64((Double($0) / 86_400_000).rounded(.down)) }
        self.status = left ?? 0 < 0 ? "expired" : status ?? (left == nil ? "missing" : "valid")
    }

    init(_ node: CertificateView) {
        self.init(
            kind: "node", name: node.node, issuer: "cluster CA", expires: node.notAfter,
            status: node.isRenewing == true ? "renewing" : nil)
        serial = node.serial
    }

    static func print(_ certificates: [Certificate], on output: Output) throws {
        try output.list(certificates, ["KIND", "NAME", "STATUS", "EXPIRES", "DAYS LEFT", "ISSUER"]) {
            [
                $0.kind, $0.name, $0.status, $0.expires?.description ?? "-", $0.daysLeft.map { "\($0)" } ?? "-",
                $0.issuer ?? "-",
            ]
        }
    }
}

private struct CertsStatus: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "status", abstract: "[internal] Show when the certificates of nodes and routes expire.")
    @OptionGroup var options: ClusterOptions

    func run() throws {
        let platform = try options.platform()
        let namespace = try platform.namespace()
        var certificates: [Certificate] = []
        if try platform.identity().role == APIRole.admin.rawValue {
            do {
                let nodes = try platform.call(SecurityAPI.certificates).items
                certificates = nodes.map { .init($0) }
            } catch let error as HopsError where error.code == .conflict {
                Output.note("nodes have certificates only after `hivemind cluster init`; showing those of routes")
            }
        } else {
            Output.note("only an admin may see the certificates of nodes; showing those of routes")
        }
        var domains: Set<String> = []
        for route in try platform.call(RouteAPI.list).items
        where route.namespace == namespace && route.spec.https != .off && domains.insert(route.domain).inserted {
            certificates.append(
                Certificate(
                    kind: "route", name: route.domain, issuer: route.certificateSource,
                    expires: route.certificateEndsAt, status: nil))
        }
        try Certificate.print(certificates, on: options.output)
    }
}

private struct RenewCerts: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "renew", abstract: "[internal] Renew the certificates of nodes. It needs an admin.",
        discussion: "Hivemind renews the certificates that it obtained for routes automatically.")
    @Argument(help: "Names of nodes (default: all).") var nodes: [String] = []
    @OptionGroup var confirmation: ConfirmOption
    @OptionGroup var options: ClusterOptions

    func run() throws {
        let platform = try options.platform()
        let cluster = try platform.requireCluster()
        guard try platform.identity().role == APIRole.admin.rawValue else {
            throw HopsError(
                .denied, "only an admin may renew certificates",
                hint: "run this as root on a node, or with an admin's context; a container is never an admin")
        }
        try confirmation.require(
            "replace the certificate of \(nodes.isEmpty ? "every node" : nodes.joined(separator: ", "))")
        var request = CertificateRenewRequest()
        request.nodes = nodes.nonEmpty
        var current = try cluster.call(SecurityAPI.renewCertificates, body: request, timeout: platform.timeout).items
        let renewing = Set(current.filter { $0.isRenewing == true }.map(\.node) + nodes)
        let hint = "a node that is down renews when it returns; run `hops certs status`"
        try cluster.poll("the new certificates", timeout: max(platform.timeout, .seconds(60)), hint: hint) {
            current = try platform.call(SecurityAPI.certificates).items
                .filter { nodes.isEmpty || renewing.contains($0.node) }
            return !current.contains { $0.isRenewing == true }
        }
        try Certificate.print(current.map { .init($0) }, on: options.output)
    }
}
