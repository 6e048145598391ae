// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import HopsModel

/// The state of an HDFS cluster, from the JMX servlets of its name nodes. Sizes are bytes.
public struct HDFSStatus: Encodable, Sendable {
    public struct NameNode: Encodable, Sendable {
        public var address: String
        /// Hadoop's word, such as `active` or `standby`, or else `unreachable`.
        public var state: String
        public var error: String?
    }

    public struct DataNode: Encodable, Sendable {
        public var name: String
        public var state: String
        public var capacity: Int64?
        public var used: Int64?
    }

    public var nameNodes: [NameNode]
    public var version: String?
    public var safeMode: Bool
    public var capacity: Int64?
    public var used: Int64?
    public var remaining: Int64?
    public var liveDataNodes: Int64?
    public var deadDataNodes: Int64?
    public var filesAndDirectories: Int64?
    public var blocks: Int64?
    public var missingBlocks: Int64?
    public var underReplicatedBlocks: Int64?
    public var dataNodes: [DataNode]

    /// Queries all name nodes concurrently. The figures are those of the active one, if there is one.
    public init(_ address: ServiceAddress) throws {
        let clients = try WebHDFS.nameNodes(of: address)
        let late = HopsError(.timedOut, "\(address.subject) did not respond in time", hint: "raise --timeout")
        let replies = concurrently(clients, within: address.timeout + .seconds(5)) { try Beans($0) }
            .map { $0 ?? .failure(late) }
        nameNodes = zip(clients, replies).map { http, reply in
            switch reply {
            case .success(let beans): NameNode(address: http.address.description, state: beans.state)
            case .failure(let error):
                NameNode(
                    address: http.address.description, state: "unreachable", error: HopsError(wrapping: error).message)
            }
        }
        let reached = replies.compactMap { try? $0.get() }
        let beans = try reached.first { $0.state == "active" } ?? reached.first ?? replies[0].get()
        version = beans["SoftwareVersion"]?.plainText ?? beans["Version"]?.plainText
        safeMode = beans["FSState"]?.plainText == "safeMode" || beans["Safemode"]?.plainText.isEmpty == false
        capacity = beans.number("CapacityTotal", "Total")
        used = beans.number("CapacityUsed", "Used")
        remaining = beans.number("CapacityRemaining", "Free")
        liveDataNodes = beans.number("NumLiveDataNodes")
        deadDataNodes = beans.number("NumDeadDataNodes")
        filesAndDirectories = beans.number("FilesTotal", "TotalFiles")
        blocks = beans.number("BlocksTotal", "TotalBlocks")
        missingBlocks = beans.number("MissingBlocks", "NumberOfMissingBlocks")
        underReplicatedBlocks = beans.number("LowRedundancyBlocks", "UnderReplicatedBlocks")
        dataNodes = beans.dataNodes("LiveNodes", state: "live") + beans.dataNodes("DeadNodes", state: "dead")
    }

    public func requireActiveNameNode() throws {
        guard !nameNodes.contains(where: { $0.state == "active" }) else { return }
        throw HopsError(
            .unreachable,
            "no name node is active: " + nameNodes.map { "\($0.address) is \($0.state)" }.joined(separator: ", "),
            hint: "list all name nodes, as in HOPS_HDFS_URL=namenode1:9870,namenode2:9870")
    }
}

/// The attributes of a name node's beans. Versions of Hadoop differ in which bean has which.
private struct Beans: Sendable {
    private let beans: [Value]

    init(_ http: ServiceHTTP) throws {
        let all = try http.json("GET", "/jmx", query: [("qry", "Hadoop:service=NameNode,name=*")])["beans"]?.list
        beans = all?.filter { $0["name"]?.plainText.hasBytePrefix("Hadoop:service=NameNode,") == true } ?? []
        guard !beans.isEmpty else { throw http.unexpected("no metrics of a name node") }
    }

    subscript(name: String) -> Value? { beans.compactMap { $0[name] }.first { !$0.isNull } }

    var state: String { (self["State"] ?? self["tag.HAState"])?.plainText.lowercased() ?? "active" }

    func number(_ names: String...) -> Int64? { names.compactMap { self[$0]?.integer }.first }

    /// These attributes are JSON inside a string.
    func dataNodes(_ attribute: String, state: String) -> [HDFSStatus.DataNode] {
        let nodes = self[attribute].flatMap { try? Value(json: $0.plainText) }?.members ?? []
        return nodes.sorted { $0.name < $1.name }.map { node in
            let duty = node.value["adminState"]?.plainText.lowercased() ?? "in service"
            return HDFSStatus.DataNode(
                name: node.name, state: duty == "in service" ? state : "\(state), \(duty)",
                capacity: node.value["capacity"]?.integer,
                used: (node.value["usedSpace"] ?? node.value["used"])?.integer)
        }
    }
}

public let probeHDFS: ServiceProbe = { address in
    let status = try HDFSStatus(address)
    try status.requireActiveNameNode()
    return status.safeMode ? "safe mode" : status.liveDataNodes.map { "live data nodes: \($0)" }
}
