// SPDX-License-Identifier: Apache-2.0
internal import FoundationEssentials
internal import Idioms
package import Model
internal import Programs
package import Raft

/// `node.json`: who the node of a data directory is. Written last when a directory is made, so that one with it is whole.
package struct NodeFile: Codable, Hashable {
    package var id: NodeID
    package var name: String
    /// The machine's name when the node took it for its own; nil when a user chose another, and in old files.
    package var host: String?
    package var clusterId: String
    package var memberId: MemberID
    /// True once the node has a log: it may have promised things in it, so another one is never begun. False for an
    /// observer.
    package var hasLog: Bool?
    /// Of the cluster whose place this one took when its quorum was lost; certificates of it are still about.
    package var formerClusterId: String?
    /// Nil for a node that is alone, or whose cluster is a list of peers.
    package var joined: JoinedCluster?
    /// The address that the user chose for a standalone node. Nil selects that of the default route.
    package var standaloneAddress: String?

    package init(
        id: NodeID, name: String, host: String? = nil, clusterId: String, memberId: MemberID, hasLog: Bool? = nil,
        formerClusterId: String? = nil, joined: JoinedCluster? = nil
    ) {
        self.id = id
        self.name = name
        self.host = host
        self.clusterId = clusterId
        self.memberId = memberId
        self.hasLog = hasLog
        self.formerClusterId = formerClusterId
        self.joined = joined
    }

    private enum CodingKeys: String, CodingKey {
        case id, name, host, clusterId, memberId, hasLog, formerClusterId, standaloneAddress, joined = "place"
    }

    package static let fileName = "node.json"

    /// - Throws: `Problem` when there is none or it cannot be read.
    package static func read(_ dataDirectory: String) throws(Problem) -> NodeFile {
        let path = "\(dataDirectory)/\(fileName)"
        guard let data = fileContents(path) else {
            throw Problem(
                .notFound, "`\(dataDirectory)` is not the data directory of a node: it has no `\(fileName)`",
                hint: "specify the daemon's data directory with --data-dir DIR")
        }
        do {
            return try JSON.decode(NodeFile.self, from: data)
        } catch {
            throw Problem(.internal, "cannot read `\(path)`: \(error)", hint: "restore it from a backup")
        }
    }

    /// Where the node of a cluster is found, and what it knew when it came.
    package struct JoinedCluster: Codable, Hashable {
        /// Host at which other nodes reach this one.
        package var advertise: String
        /// The machine's own address, if NAT maps `advertise` to it.
        package var mappedTo: String?
        package var peerPort: Int
        package var apiPort: Int
        package var subnet: IPv4Subnet
        package var ranges: AddressRanges
        /// Of the overlay, for as long as the own state does not say it; nil is the standard one.
        package var overlayPort: UInt16?
        /// Nodes encrypt what containers say to those of others. Nil: they do not.
        package var isEncrypted: Bool?
        /// Nodes that were there, for as long as the own state names none.
        package var seeds: [Seed]
        /// Nodes that moved together with this one, at their new addresses. Kept until this node's state is current.
        package var movedPeers: [Seed]?

        package init(
            advertise: String, peerPort: Int, apiPort: Int, subnet: IPv4Subnet, ranges: AddressRanges,
            overlayPort: UInt16? = nil, isEncrypted: Bool? = nil, seeds: [Seed]
        ) {
            self.advertise = advertise
            self.peerPort = peerPort
            self.apiPort = apiPort
            self.subnet = subnet
            self.ranges = ranges
            self.overlayPort = overlayPort
            self.isEncrypted = isEncrypted
            self.seeds = seeds
        }

        /// The address to listen on.
        package var localAddress: String { mappedTo ?? advertise }

        /// With ports that nobody can listen on the node would never start again.
        /// - Throws: `badRequest`.
        package func checkPorts() throws(Problem) { try Self.checkPorts(peer: peerPort, api: apiPort) }

        package static func checkPorts(peer peerPort: Int, api apiPort: Int) throws(Problem) {
            for (what, port) in [("nodes", peerPort), ("the API", apiPort)] where !(1...65_535).contains(port) {
                throw Problem(
                    .badRequest, "invalid port \(port) for \(what)",
                    hint: "use a port from 1 to 65535, or omit it to use the default")
            }
            guard peerPort != apiPort else {
                throw Problem(
                    .badRequest, "the peer port and the API port cannot both be \(apiPort)",
                    hint: "use two different ports")
            }
        }
    }

    package struct Seed: Codable, Hashable {
        package var node: NodeID
        package var member: MemberID
        package var name: String
        package var peerAddress: String
        /// The node's address on a private network that it shares with this one.
        package var privateHost: String?

        package init(node: NodeID, member: MemberID, name: String, peerAddress: String) {
            self.node = node
            self.member = member
            self.name = name
            self.peerAddress = peerAddress
        }
    }

    package func write(_ dataDirectory: String) throws {
        try replaceFile("\(dataDirectory)/\(Self.fileName)", with: try JSON.encode(self, pretty: true))
    }

    /// What changes when nobody chose a name and the machine has this one; nil when nothing does. A node that is alone is
    /// called like its machine; others know a node of a cluster by its name, which stays.
    func following(host now: String) -> NodeFile? {
        var file = self
        if let host {
            guard host != now, joined == nil else { return nil }
            file.name = NodeIdentity.label(now)
        } else if name != NodeIdentity.label(now) {
            return nil
        }
        file.host = now
        return file
    }
}
