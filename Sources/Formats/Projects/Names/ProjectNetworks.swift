// SPDX-License-Identifier: Apache-2.0
internal import Compose
internal import Model

/// Which services of a project hear each other, and others. Pure.
struct ProjectNetworks: Sendable {
    private let networks: [String: Project.Network]
    /// False where all are on the network that nobody wrote: such services are open to other apps as well, as one without a
    /// Compose file is.
    let keepsApart: Bool

    init(_ project: Project) {
        networks = Dictionary(project.networks.map { ($0.name, $0) }, uniquingKeysWith: { first, _ in first })
        let usual = networks["default"].map {
            !$0.isExternal && !$0.isInternal && $0.realName == "\(project.name)_default"
        }
        keepsApart =
            usual == false || project.services.contains { $0.networks.contains { $0.network != "default" } }
    }

    /// By real names, so that apps which name the same network share it.
    func place(_ service: Project.Service, in spec: inout ServiceSpec) {
        let used = service.networks.compactMap { networks[$0.network] }
        guard keepsApart, spec.isInCluster, !used.isEmpty else { return }
        spec.networks = Set(used.map(\.realName)).sorted()
        spec.confined = used.allSatisfy(\.isInternal) ? true : nil
    }

    /// A word on each key that is not as it would be anyway.
    static func findings(of network: Project.Network) -> [KeyFinding] {
        let name = "networks.\(network.name)"
        if network.isExternal {
            let message = "shared with other apps in the namespace that use this network; it does not have to exist"
            return [KeyFinding(.honoured, nil, name, message, at: network.place)]
        }
        var findings: [KeyFinding] = []
        for key in network.keys {
            let isUsual = key == "driver" && ["bridge", "overlay", "default"].contains(network.driver ?? "")
            guard !isUsual, let entry = words[key] else { continue }
            findings.append(KeyFinding(entry.verdict, nil, "\(name).\(key)", entry.message, at: network.place(of: key)))
        }
        return findings
    }

    private static let words: [String: (verdict: KeyFinding.Verdict, message: String)] = [
        "attachable": (.ignored, "apps in the namespace that use the same network name always share it"),
        "driver": (.changed, "containers always use the cluster network; publish ports, or use network_mode: host"),
        "driver_opts": (.ignored, "the cluster network has no driver options"),
        "enable_ipv4": (.ignored, "the nodes' configuration determines the IP versions that containers use"),
        "enable_ipv6": (.ignored, "the nodes' configuration determines the IP versions that containers use"),
        "internal": (
            .honoured,
            "services that are only on internal networks can reach only other containers; published ports stay "
                + "open"
        ),
        "ipam": (.changed, "the cluster assigns IP addresses; connect by service name"),
        "labels": (.ignored, "network labels are not used"),
    ]
}
