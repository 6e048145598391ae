// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import Model

/// The settings that `cluster create` was given. Pure.
struct WantedCluster: Sendable {
    struct Port: Sendable {
        let kind: String
        let number: Int
        let purpose: String
        /// What else the user can do if it is taken.
        var alternative: String?
        /// Hivemind listens only at the node's address, so another program may have the port at other addresses.
        var isShared: Bool = false
    }

    var domain: String?
    var servesDNS: Bool = false
    var encrypts: Bool = true
    var email: String?
    var acmeDirectory: String?
    /// PEM.
    var acmeAuthority: String?
    /// One for each server, or none.
    var addresses: [IPv4Address] = []
    var peerPort: Int?
    var apiPort: Int?

    var nodePorts: (api: Int, peers: Int) { (apiPort ?? Int(StandardPorts.api), peerPort ?? Int(StandardPorts.peers)) }

    /// The ports that a node needs.
    func ports(web: [Int]) -> [Port] {
        let (api, peers): (Int, Int) = nodePorts
        let overlay = Int(encrypts ? StandardPorts.encrypted : OverlayEnd.standardPort)
        let webAlternative = "set web-ports in its /etc/hivemind/daemon.yaml"
        var ports: [Port] = web.map {
            Port(kind: "tcp", number: $0, purpose: "web routes", alternative: webAlternative)
        }
        ports += [
            Port(kind: "tcp", number: api, purpose: "the API", alternative: "pass --api-port", isShared: true),
            Port(kind: "tcp", number: peers, purpose: "the nodes", alternative: "pass --peer-port", isShared: true),
            Port(kind: "udp", number: overlay, purpose: "container traffic"),
        ]
        for kind in servesDNS ? ["udp", "tcp"] : [] {
            ports.append(Port(kind: kind, number: 53, purpose: "DNS", alternative: "omit --serve-dns", isShared: true))
        }
        return ports
    }

    /// Nil if the command asks for no certificates. The current settings stay, unless they are for another CA.
    func acme(replacing current: ACMESettings?) -> ACMESettings? {
        guard email != nil || acmeDirectory != nil else { return nil }
        var settings: ACMESettings = current ?? ACMESettings()
        if let acmeDirectory, acmeDirectory != settings.directory {
            settings = ACMESettings(email: settings.email, directory: acmeDirectory)
        }
        settings.email = email ?? settings.email
        settings.authority = acmeAuthority ?? settings.authority
        return settings
    }

    /// Another domain or encryption suggests that the user means another cluster, so neither is changed.
    func conflict(with cluster: ClusterView, on destination: SSHDestination) -> CLIError? {
        let start = "\(destination) already belongs to cluster \(cluster.id)"
        if let domain, let other = cluster.domain, other != domain {
            return CLIError(
                .conflict, "\(start), whose domain is \(other)",
                hint: "pass --domain \(other), or change it with: hivemind cluster set --domain \(domain)")
        }
        guard (cluster.encryption == "wireguard") != encrypts else { return nil }
        return CLIError(
            .conflict, "\(start), which is \(encrypts ? "not " : "")encrypted",
            hint: encrypts ? "add --no-encrypt, or first run: hivemind cluster set --encrypt" : "omit --no-encrypt")
    }
}
