// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import FeatureAPI
internal import Model
internal import Store

// The checks of encryption and tokens. Pure.
extension ComplianceFacts {
    static let day: Int64 = 86_400_000

    func checkEncryption(_ report: inout ReportBuilder) {
        let clusters: [Bool] = nodes.count > 1 ? [isEncrypted] : []
        report.check("encryption.node-traffic", "Container traffic between nodes is encrypted", clusters) {
            (isOn: Bool) in
            guard !isOn else { return [] }
            let fix: Fix = Fix(
                "Open UDP port 4486 between the nodes, and turn on encryption. Apps keep running.",
                ["hivemind cluster set --encrypt"], isManual: true)
            let evidence: String = "its \(nodes.count) nodes exchange container traffic over unencrypted VXLAN"
            return [Finding(.medium, "cluster \(cluster)", evidence, fix: fix)]
        }
        report.check("encryption.node-certificates", "Node certificates are valid", hasAuthority ? nodes : []) {
            certificate(of: $0)
        }
        report.check("encryption.routes", "Routes serve only HTTPS", routes) { plainHTTP($0) }
        report.check("encryption.environment", "No password is in an environment variable", workloads) {
            Self.plainSecrets($0)
        }
        report.check("encryption.log-targets", "Logs leave the node over TLS", logTargets) { (target: LogTargetView) in
            let isLocal: Bool = target.host == "localhost" || IPAddress(target.host)?.isLoopback == true
            guard !isLocal, ![LogProtocol.syslogTLS, .lokiTLS, .otlpTLS].contains(target.kind) else { return [] }
            var words: [String] = ["log-target", "create", target.name, "--to", "-"]
            words += target.audit == true ? ["--audit"] : target.traces ? ["--traces"] : []
            for app in target.apps { words += ["--app", app] }
            for namespace in target.namespaces { words += ["--namespace", namespace] }
            let fix: Fix = Fix(
                "Enter a URL with TLS on standard input. Repeat --headers-file if the target needs them.",
                [command(words)],
                isManual: true)
            let evidence: String = "it sends to \(target.host) by \(target.kind.rawValue), without TLS"
            return [Finding(.medium, "log-target \(target.name)", evidence, fix: fix)]
        }
    }

    private func certificate(of node: NodeRow) -> [Finding] {
        let subject: String = "node \(node.name)"
        let fix: Fix = Fix(
            "Start the node if it is down, and renew the certificates.", ["hivemind security certs renew"])
        guard let shown = certificates.first(where: { $0.node == node.id })?.shown else {
            return [Finding(.medium, subject, "it has not reported its certificate", fix: fix, status: .unknown)]
        }
        // A healthy node renews its certificate long before the last tenth of its life.
        guard shown.notAfter - now < (shown.notAfter - shown.notBefore) / 10 else { return [] }
        return [Finding(.high, subject, "its certificate is valid only until \(shown.notAfter)", fix: fix)]
    }

    private func plainHTTP(_ route: WebRouteRow) -> [Finding] {
        let mode: WebRouteSpec.HTTPS = route.spec.https ?? .auto
        let isTrusted: Bool = route.spec.certificate != nil || trustedDomains.contains(route.address.domain)
        guard mode == .off || (mode == .auto && !isTrusted) else { return [] }
        let evidence: String =
            mode == .off ? "HTTPS is off" : "it also serves HTTP, because it has no certificate that browsers trust"
        let words: [String] = ["route", "create", route.address.description, "--namespace", route.namespace]
        let fix: Fix = Fix("Redirect HTTP to HTTPS.", [command(words + ["--https", "only"])])
        return [Finding(mode == .off ? .medium : .low, "route \(route.address)", evidence, fix: fix)]
    }

    func checkTokens(_ report: inout ReportBuilder) {
        let valid: [APITokenView] = tokens.filter { $0.expiresAt > now }
        let title: String = "API tokens rotate, or expire within 90 days (admins: 30 days)"
        report.check("tokens.lifetime", title, valid) { (token: APITokenView) in
            let isAdmin: Bool = token.role == "admin"
            let days: Int64 = isAdmin ? 30 : 90
            let interval: Int64? = token.rotate.flatMap { try? DurationText.milliseconds($0) }
            // The extra minute allows for the clocks of different nodes.
            guard min(token.expiresAt - now, interval ?? Int64.max) > days * Self.day + 60_000 else { return [] }
            let fix: Fix = Fix(
                "Revoke the token. If it is in use, first replace it with one that has --ttl \(days)d or --rotate 7d.",
                [command(["auth", "token", "revoke", token.id])])
            let evidence: String =
                "`\(token.name)` has the role \(token.role), is valid until \(token.expiresAt) and "
                + (token.rotate.map { "rotates only every \($0)" } ?? "does not rotate")
            return [Finding(isAdmin ? .high : .medium, "token \(token.id)", evidence, fix: fix)]
        }
        let open: [JoinTokenRow] = joinTokens.filter { $0.expiresAt > now && $0.usesLeft != 0 }
        report.check("tokens.join", "Join tokens have a limit of uses and expire within a day", open) {
            (token: JoinTokenRow) in
            let isLong: Bool = token.expiresAt - now > Self.day + 60_000
            guard isLong || token.usesLeft == nil else { return [] }
            let machines: String = token.usesLeft.map { plural($0, "machine") } ?? "any number of machines"
            let fix: Fix = Fix(
                "Revoke the token. Nodes that have joined stay in the cluster.",
                [command(["cluster", "token", "revoke", token.id])])
            let evidence: String = "it admits \(machines) until \(token.expiresAt)"
            return [Finding(isLong ? .medium : .low, "join token \(token.id)", evidence, fix: fix)]
        }
    }
}
