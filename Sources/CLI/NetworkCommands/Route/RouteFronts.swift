// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import Console
internal import Model

struct RouteFronts: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "fronts", abstract: "Say which load balancers before the nodes are believed.",
        discussion: """
            Who connects to a node is the client, unless it is a front: that says for whom
            it asks. Of --trusted-ips the headers X-Forwarded-For and X-Forwarded-Proto are
            taken; those of everybody else are replaced. Every connection of
            --proxy-protocol has to begin with the PROXY protocol. Apps, --allow, --rate
            and `route logs` then see the client's address.

            Without options it shows who is believed; what is not named stays as it is.

            Examples:
              hivemind route fronts --trusted-ips 10.0.5.0/24
              hivemind route fronts --proxy-protocol 10.0.6.7
              hivemind route fronts --off
            """)

    @Option(help: ArgumentHelp("Fronts that set X-Forwarded-For; repeatable.", valueName: "cidr"))
    var trustedIps: [String] = []
    @Option(help: ArgumentHelp("Fronts that speak the PROXY protocol; repeatable.", valueName: "cidr"))
    var proxyProtocol: [String] = []
    @Flag(help: "Believe nobody any more.")
    var off = false
    @OptionGroup(title: "Common") var global: GlobalOptions
    @OptionGroup(title: "Common") var dry: DryRunOption

    func run() async throws {
        let output = try global.result()
        let client = global.client()
        let isChange = !trustedIps.isEmpty || !proxyProtocol.isEmpty
        guard !off || !isChange else {
            throw CLIError.usage("--off takes everything away: nothing else goes with it", hint: "leave out the others")
        }
        if off { _ = try await client.send(RouteAPI.deleteFronts) }
        var answer = try await client.call(RouteAPI.getFronts)
        if isChange {
            var fronts = answer.value
            if !trustedIps.isEmpty { fronts.trustedIps = try Self.ranges(trustedIps, "--trusted-ips") }
            if !proxyProtocol.isEmpty { fronts.proxyProtocol = try Self.ranges(proxyProtocol, "--proxy-protocol") }
            answer = try await client.call(RouteAPI.putFronts, body: fronts)
        }
        let fronts = answer.value
        try output.show(json: answer.body, names: []) { _ in
            func text(_ ranges: [IPSubnet]?) -> String {
                ranges?.map(\.description).joined(separator: ", ") ?? "nobody"
            }
            return "believed headers: \(text(fronts.trustedIps))\nPROXY protocol: \(text(fronts.proxyProtocol))\n"
        }
        output.next(fronts.isEmpty ? "route fronts --trusted-ips 10.0.5.0/24" : "route logs -f")
    }

    private static func ranges(_ texts: [String], _ flag: String) throws(CLIError) -> [IPSubnet] {
        var ranges: [IPSubnet] = []
        // As Traefik has them, several may stand in one.
        for text in texts.flatMap({ $0.split(separator: ",") }) {
            guard let range = IPSubnet(text) else {
                throw .usage(
                    "\(flag) `\(text)` is no range of addresses", hint: "write it like 10.0.0.0/8 or 2001:db8::/32")
            }
            ranges.append(range)
        }
        return ranges
    }
}
