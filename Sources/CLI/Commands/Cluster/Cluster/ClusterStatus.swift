// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import Console
internal import FoundationEssentials
internal import Model

struct ClusterStatus: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "status", abstract: "Show the leader, members and replication status.",
        discussion: """
            Shows the connected node's view of the cluster, so it also works without a
            leader. Only the leader reports the replication progress of other members.
            """,
        examples: "cluster status")

    @OptionGroup var global: GlobalOptions
    @OptionGroup var read: ReadOption

    func run() async throws {
        let (client, output) = try global.connect()
        let cluster = try await client.call(ClusterAPI.get, query: read.query)
        let view = cluster.value
        guard !output.format.isForPrograms else {
            return try output.show(json: cluster.body, names: view.members.map(\.name)) { _ in "" }
        }
        let status = try await client.call(SystemAPI.status)
        let block = Self.block(view, status.value)
        try output.show(cluster, names: [], as: block)
        output.warn(view.uiWarning)
        if view.leader == nil {
            output.next("cluster status --socket OTHER", afterReading: true)
        } else if view.members.count > 1 {
            output.next("cluster transfer-leader", "node ls", afterReading: true)
        } else {
            output.next("node ls", afterReading: true)
        }
    }

    static func block(_ cluster: ClusterView, _ node: StatusView) -> Block {
        var block = Block()
        block.add("cluster", cluster.id)
        block.add(
            "leader", cluster.leader ?? "none: the cluster cannot accept writes", cluster.leader == nil ? .bad : .good)
        block.add("term", cluster.term)
        block.add("committed", cluster.commitIndex)
        block.add("nodes", cluster.nodes)
        if let downAfter = cluster.downAfter { block.add("down after", "\(downAfter) without a response") }
        if let level = cluster.featureLevel { block.add("feature level", level) }
        if let versions = cluster.versions {
            let text = versions.sorted(on: \.key).map { "\($0.key) \($0.value)" }.joined(separator: ", ")
            block.add("versions", text, .busy)
        }
        if let port = cluster.overlayPort, port != OverlayEnd.standardPort { block.add("overlay port", port) }
        if cluster.encryption == "wireguard" { block.add("traffic", "encrypted between nodes with WireGuard", .good) }
        if let stage = cluster.encryptionStage { block.add("traffic", EncryptionWait.text(ofStage: stage), .busy) }
        if let failure = cluster.encryptionFailure { block.add("traffic", "not encrypted: \(failure.message)", .bad) }
        block.add("domain", cluster.domain)
        block.add("web UI", cluster.uiUrl)
        block.add("DNS records for your provider", DNSRecordText.table(cluster.dnsRecords ?? []))
        block.add(
            "this node",
            cluster.leader == node.node ? "\(node.node), \(node.role), leader" : "\(node.node), \(node.role)")
        let behind = cluster.commitIndex - min(cluster.commitIndex, node.appliedIndex)
        block.add("applied", behind == 0 ? "\(node.appliedIndex)" : "\(node.appliedIndex), \(behind) behind")
        if let log = node.log {
            let size = log.bytes.map { ", \(Format.bytes($0))" } ?? ""
            block.add("log", "entries \(log.firstIndex) to \(log.lastIndex)\(size)")
        }
        if let fsync = node.fsync {
            block.add(
                "fsync",
                "p50 \(Format.milliseconds(fsync.p50Ms)), p99 \(Format.milliseconds(fsync.p99Ms)) "
                    + "(\(plural(Int(fsync.samples), "sample")) in \(fsync.windowSeconds)s)")
        }
        if let snapshot = node.snapshot {
            block.add(
                "snapshot", "at Raft index \(snapshot.index), \(Format.bytes(snapshot.bytes)), \(snapshot.createdAt)")
        }
        for condition in node.conditions { block.add("condition", condition, .bad) }
        for member in cluster.members {
            if let refusal = member.refusal { block.add("rejected", "\(member.name): \(refusal)", .bad) }
        }
        block.add("members", members(cluster))
        return block
    }

    private static func members(_ cluster: ClusterView) -> Table {
        Table(
            [
                "NAME", .wide("ID"), "ROLE", "ADDRESS", .right("MATCH"), .right("LAG"), "LAST CONTACT",
            ],
            cluster.members.map { member in
                let isLeader = member.name == cluster.leader
                let contact = member.lastContactMs.map { Int64($0) }
                return [
                    Cell(member.name), Cell(member.id.raw),
                    Cell(isLeader ? "\(member.role), leader" : member.role, isLeader ? .good : .plain),
                    Cell(member.address), Cell(member.matchIndex.map { "\($0)" }),
                    Cell(member.lag.map { "\($0)" }, (member.lag ?? 0) > 1000 ? .busy : .plain),
                    isLeader
                        ? Cell("self", .dim)
                        : Cell(contact.map { Format.contact(milliseconds: $0) }, (contact ?? 0) > 2000 ? .bad : .plain),
                ]
            })
    }
}
