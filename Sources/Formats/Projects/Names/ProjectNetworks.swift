// SPDX-License-Identifier: Apache-2.0
internal import Compose
internal import Idioms
internal import Model

/// Which services of a project hear each other, and others. Pure.
struct ProjectNetworks: Sendable {
    private let networks: [String: Project.Network]
    /// False if all services are on the implicit `default` network. `ServiceSpec.projectNetwork` stands for that one.
    private let namesNetworks: Bool

    init(_ project: Project) {
        networks = Dictionary(keepingFirst: project.networks.map { ($0.name, $0) })
        let usual = networks["default"].map {
            !$0.isExternal && !$0.isInternal && $0.realName == "\(project.name)_default"
        }
        namesNetworks =
            usual == false || project.services.contains { $0.networks.contains { $0.network != "default" } }
    }

    /// By real names, so that apps which name the same network share it.
    func place(_ service: Project.Service, in spec: inout ServiceSpec) {
        let used = service.networks.compactMap { networks[$0.network] }
        guard namesNetworks, spec.isInCluster, !used.isEmpty else { return }
        spec.networks = Set(used.map(\.realName)).sorted()
        spec.confined = used.allSatisfy(\.isInternal) ? true : nil
    }

    /// As in Docker, a service that is only on internal networks publishes nothing.
    /// - Parameter deployed: keeps its ports in the spec, where an upgrade's exception may still publish them.
    static func closePorts(of service: Project.Service, in spec: inout ServiceSpec, deployed: ServiceSpec?)
        -> [KeyFinding]
    {
        guard spec.confined == true, !spec.ports.isEmpty else { return [] }
        let isKept: Bool = deployed?.confined == true && deployed?.ports.isEmpty == false
        if !isKept { spec.ports = [] }
        let outcome: String =
            isKept ? "the ports are published only while an upgrade's exception exists" : "the ports are not published"
        let message: String = "\(outcome), because the service is only on internal networks; add another network"
        return [KeyFinding(.changed, service.name, "ports", message, at: service.place(of: "ports"))]
    }

    /// A word on each key that is not as it would be anyway.
    static func findings(of network: Project.Network) -> [KeyFinding] {
        let name = "networks.\(network.name)"
        if network.isExternal {
            let message = "shared with other apps in the namespace that use this network; it does not have to exist"
            return [KeyFinding(.honoured, nil, name, message, at: network.place)]
        }
        var findings: [KeyFinding] = []
        for (option, value) in network.values["driver_opts"]?.map?.entries ?? [] {
            guard let fault = BridgeOptions.fault(option, value.text ?? "\(value.bool ?? true)") else { continue }
            findings.append(KeyFinding(.refused, nil, "\(name).driver_opts", fault, at: value.place))
        }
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
            "services that are only on internal networks can reach only other containers, and publish no ports"
        ),
        "ipam": (.changed, "the cluster assigns IP addresses; connect by service name"),
        "labels": (.ignored, "network labels are not used"),
    ]
}
