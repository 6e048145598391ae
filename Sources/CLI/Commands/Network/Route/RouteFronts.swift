// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import Console
internal import Model

struct RouteFronts: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "trusted-proxies", abstract: "Show or set the trusted proxies in front of the nodes.",
        discussion: """
            A trusted proxy, such as a load balancer, can report the address of the real
            client. The X-Forwarded-For and X-Forwarded-Proto headers are accepted from
            --trusted-ips and overwritten for all other senders. Every connection from a
            --proxy-protocol address must start with a PROXY protocol header. Apps,
            --allow, --rate and `route logs` then see the real client's address.

            Without options, shows the trusted proxies. Settings that you do not specify
            stay unchanged.
            """,
        examples: "route trusted-proxies --trusted-ips 10.0.5.0/24", "route trusted-proxies --proxy-protocol 10.0.6.7",
        "route trusted-proxies --off")

    @Option("Address range of proxies whose X-Forwarded-For header is trusted. Repeatable.", valueName: "cidr")
    var trustedIps: [String] = []
    @Option("Address range of proxies that use the PROXY protocol. Repeatable.", valueName: "cidr")
    var proxyProtocol: [String] = []
    @Flag(help: "Remove all trusted proxies.")
    var off = false
    @OptionGroup var global: GlobalOptions
    @OptionGroup var dry: DryRunOption

    func run() async throws {
        let (client, output) = try global.connect()
        let isChange = !trustedIps.isEmpty || !proxyProtocol.isEmpty
        guard !off || !isChange else {
            throw CLIError.usage("cannot use --off with other settings", hint: "remove --off or the other flags")
        }
        if off { _ = try await client.send(RouteAPI.deleteFronts) }
        let answer =
            isChange
            ? try await client.edit(RouteAPI.getFronts, RouteAPI.putFronts) { try changed($0 ?? WebFronts()) }
            : try await client.call(RouteAPI.getFronts)
        let fronts = answer.value
        try output.show(json: answer.body, names: []) { _ in
            func text(_ ranges: [IPSubnet]?) -> String {
                ranges?.map(\.description).joined(separator: ", ") ?? "none"
            }
            return "X-Forwarded-For trusted from: \(text(fronts.trustedIps))\nPROXY protocol: "
                + "\(text(fronts.proxyProtocol))\n"
        }
        output.next(fronts.isEmpty ? "route trusted-proxies --trusted-ips 10.0.5.0/24" : "route logs -f")
    }

    private func changed(_ present: WebFronts) throws -> WebFronts {
        var fronts: WebFronts = present
        if !trustedIps.isEmpty { fronts.trustedIps = try Self.ranges(trustedIps, "--trusted-ips") }
        if !proxyProtocol.isEmpty { fronts.proxyProtocol = try Self.ranges(proxyProtocol, "--proxy-protocol") }
        return fronts
    }

    private static func ranges(_ texts: [String], _ flag: String) throws(CLIError) -> [IPSubnet] {
        var ranges: [IPSubnet] = []
        // As Traefik has them, several may stand in one.
        for text in texts.flatMap({ $0.split(separator: ",") }) {
            guard let range = IPSubnet(text) else {
                throw .usage(
                    "invalid \(flag) `\(text)`: expected an address range",
                    hint: "use CIDR notation, such as 10.0.0.0/8 or 2001:db8::/32")
            }
            ranges.append(range)
        }
        return ranges
    }
}
