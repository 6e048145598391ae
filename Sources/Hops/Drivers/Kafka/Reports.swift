// SPDX-License-Identifier: Apache-2.0
internal import Dispatch
internal import HopsFiles
public import HopsModel

public struct TopicReport: Encodable, Sendable {
    public struct Partition: Encodable, Sendable {
        public var partition: Int32
        public var leader: Int32?
        public var replicas: [Int32]
        public var isr: [Int32]
        public var lowWatermark: Int64?
        public var highWatermark: Int64?
        /// An upper bound: compaction and transaction markers leave gaps between offsets.
        public var messages: Int64?
    }

    public struct Setting: Encodable, Sendable {
        public var name: String
        public var value: String?
        /// `topic`, `broker`, `default` or `unknown`.
        public var source: String
        public var sensitive: Bool
    }

    public struct Group: Encodable, Sendable {
        public var group: String
        public var state: String?
        public var members: Int?
        public var lag: Int64?
    }

    public var name: String
    public var messages: Int64?
    public var partitions: [Partition]
    public var config: [Setting]?
    public var consumerGroups: [Group]?
    /// The details that the cluster did not report, each with the reason.
    public var missing: [String]
}

public struct LagReport: Encodable, Sendable {
    public struct Partition: Encodable, Sendable {
        public var topic: String
        public var partition: Int32
        public var committedOffset: Int64?
        public var lowWatermark: Int64?
        public var highWatermark: Int64?
        public var lag: Int64?
        public var consumer: String?
    }

    public var group: String
    public var state: String?
    public var members: Int?
    /// The total lag of the partitions with a committed offset. Nil if there are none, or a watermark is missing.
    public var totalLag: Int64?
    public var partitions: [Partition]
    /// The details that the cluster did not report, each with the reason.
    public var missing: [String]
}

private typealias Watermarks = [PartitionID: (low: Int64, high: Int64)]

extension KafkaClient {
    /// - Returns: the report, and the reason if a broker's watermarks are missing from it.
    public func describe(topic name: String) throws -> (report: TopicReport, failure: HopsError?) {
        guard let topic = topics.first(where: { $0.name.utf8.elementsEqual(name.utf8) }) else {
            throw HopsError(
                .notFound, "\(settings.subject) has no topic `\(name)` that you may describe",
                hint: HopsError.hint(for: name, among: topics.map(\.name)))
        }
        let ids = topic.partitions.map { PartitionID(topic: name, partition: $0.id) }
        let broker = topic.partitions.compactMap(\.leader).first ?? brokers.keys.min() ?? 0
        let configCall = start { try $0.config(of: name, from: broker) }
        var missing: [String] = []
        let (marks, failure) = watermarks(of: ids, missing: &missing)
        let groups = consumerGroups(of: ids, marks: marks, missing: &missing)
        var config: [TopicReport.Setting]?
        do { config = try finish(configCall, "DescribeConfigs", from: [broker]) } catch {
            missing.append("config: \(error.message)")
        }
        let partitions = zip(topic.partitions, ids).map { partition, id in
            TopicReport.Partition(
                partition: partition.id, leader: partition.leader, replicas: partition.replicas, isr: partition.inSync,
                lowWatermark: marks[id]?.low, highWatermark: marks[id]?.high,
                messages: marks[id].map { max(0, $0.high - $0.low) })
        }
        let report = TopicReport(
            name: name, messages: sum(partitions.map(\.messages)), partitions: partitions, config: config,
            consumerGroups: groups, missing: missing)
        return (report, failure)
    }

    /// - Returns: the report, and the reason if the lag of a partition is missing from it.
    public func lag(of group: String) throws -> (report: LagReport, failure: HopsError?) {
        guard !group.isEmpty else { throw HopsError(.invalid, "the name of the consumer group is empty") }
        let listing = listGroups(named: group)
        let all = topics.flatMap { topic in topic.partitions.map { PartitionID(topic: topic.name, partition: $0.id) } }
        // On a cluster that has never had a group, the search for a coordinator would create this topic.
        let hasGroups =
            listing.names != [] || !listing.missing.isEmpty || all.contains { $0.topic == "__consumer_offsets" }
        // Not every broker understands a request for all partitions, so only large clusters get one.
        let committed =
            hasGroups && !all.isEmpty ? try offsets(of: [group], in: all.count > 2000 ? nil : all)[0].get() : [:]
        let description = listing.descriptions[group]
        guard !committed.isEmpty || listing.names?.contains(group) == true else {
            throw HopsError(
                .notFound, "\(settings.subject) has no committed offsets of a consumer group `\(group)`",
                hint: HopsError.hint(for: group, among: listing.names ?? []) ?? "check the consumer's group.id")
        }
        let used = Set(committed.keys.map(\.topic) + (description?.consumers.keys.map(\.topic) ?? []))
        let ids = all.filter { used.contains($0.topic) }
        var missing = listing.missing.map { "state and members: \($0)" }
        let (marks, failure) = watermarks(of: ids, missing: &missing)
        let partitions = ids.map { id in
            LagReport.Partition(
                topic: id.topic, partition: id.partition, committedOffset: committed[id], lowWatermark: marks[id]?.low,
                highWatermark: marks[id]?.high, lag: distance(from: committed[id], to: marks[id]?.high),
                consumer: description?.consumers[id])
        }
        let total = sum(partitions.filter { $0.committedOffset != nil }.map(\.lag))
        let report = LagReport(
            group: group, state: description?.state, members: description?.members,
            totalLag: committed.isEmpty ? nil : total,
            partitions: partitions, missing: missing)
        let offline = HopsError(
            .unreachable, "the lag of `\(group)` is incomplete, because a partition has no leader",
            hint: "start the brokers that hold its replicas")
        return (report, failure ?? (total == nil ? offline : nil))
    }

    /// Asks all leaders concurrently, so that one that fails does not hide the others.
    private func watermarks(of ids: [PartitionID], missing: inout [String]) -> (Watermarks, HopsError?) {
        let wanted = Set(ids)
        var byLeader: [Int32: [PartitionID]] = [:]
        for topic in topics {
            for partition in topic.partitions {
                let id = PartitionID(topic: topic.name, partition: partition.id)
                guard wanted.contains(id) else { continue }
                if let leader = partition.leader {
                    byLeader[leader, default: []].append(id)
                } else {
                    missing.append("watermarks: partition \(id.partition) of `\(id.topic)` has no leader")
                }
            }
        }
        let calls = byLeader.sorted { $0.key < $1.key }.map { leader, ids in
            (leader, start { try $0.watermarks(of: ids) })
        }
        var (marks, failure) = (Watermarks(), HopsError?.none)
        for (leader, call) in calls {
            do { marks.merge(try finish(call, "ListOffsets", from: [leader])) { $1 } } catch {
                missing.append("watermarks of broker \(leader): \(error.message)")
                failure = failure ?? error
            }
        }
        return (marks, failure)
    }

    private func consumerGroups(of ids: [PartitionID], marks: Watermarks, missing: inout [String]) -> [TopicReport
        .Group]?
    {
        let listing = listGroups(named: nil)
        missing += listing.missing.map { "consumer groups: \($0)" }
        guard let names = listing.names else { return nil }
        var (groups, failures) = ([TopicReport.Group](), [(group: String, error: HopsError)]())
        for (name, outcome) in zip(names, ids.isEmpty ? [] : offsets(of: names, in: ids)) {
            do {
                let (committed, description) = (try outcome.get(), listing.descriptions[name])
                guard !committed.isEmpty || ids.contains(where: { description?.consumers[$0] != nil }) else { continue }
                let lags = committed.map { distance(from: $1, to: marks[$0]?.high) }
                groups.append(
                    .init(
                        group: name, state: description?.state, members: description?.members,
                        lag: lags.isEmpty ? nil : sum(lags)))
            } catch { failures.append((name, error)) }
        }
        if let (name, error) = failures.first {
            let others = failures.count > 1 ? " and \(failures.count - 1) more" : ""
            missing.append("offsets of the group `\(name)`\(others): \(error.message)")
        }
        return groups
    }

    /// Uses at most half of the remaining time, since offsets matter more.
    private func listGroups(named name: String?)
        -> (names: [String]?, descriptions: [String: GroupDescription], missing: [String])
    {
        let (now, end) = (DispatchTime.now().uptimeNanoseconds, deadline.uptimeNanoseconds)
        let (limit, everyBroker) = (DispatchTime(uptimeNanoseconds: now / 2 + end / 2), brokers.keys.sorted())
        var names: [String]?
        do {
            let listed = try finish(start { try $0.groupNames() }, "ListGroups", from: everyBroker, until: limit)
            if listed.failure == nil || !listed.names.isEmpty { names = listed.names }
            if let code = listed.failure { return (names, [:], [explain(code, in: "ListGroups").message]) }
            guard name.map(listed.names.contains) ?? !listed.names.isEmpty else { return (names, [:], []) }
            let call = start { try $0.describeGroups(named: name) }
            let described = try finish(call, "DescribeGroups", from: everyBroker, until: limit)
            // A broker lists no dead groups, but this call reports those of Kafka 4's consumer protocol as dead.
            let hidden = listed.names.filter { described[$0]?.state == "Dead" }
            let gaps = hidden.prefix(20).map {
                "DescribeGroups does not describe `\($0)`, which probably uses the consumer protocol of Kafka 4"
            }
            return (names, described.filter { $0.value.state != "Dead" }, gaps)
        } catch { return (names, [:], [error.message]) }
    }

    private func offsets(of groups: [String], in ids: [PartitionID]?) -> [Result<[PartitionID: Int64], HopsError>] {
        // Each request in flight needs a thread.
        stride(from: 0, to: groups.count, by: 32).flatMap { first in
            let calls = groups[first...].prefix(32).map { group in
                Result {
                    guard .now() < deadline else { throw explain(.timedOut, in: "OffsetFetch") }
                    let requests = try requests(forGroup: group)
                    return BlockingCall { try requests.committedOffsets(of: group, in: ids) }
                }
            }
            return calls.map { call in
                Result { try finish(call.get(), "OffsetFetch", from: nil) }.mapError(HopsError.init(wrapping:))
            }
        }
    }
}

private func distance(from committed: Int64?, to end: Int64?) -> Int64? {
    committed.flatMap { committed in end.map { max(0, $0 - committed) } }
}

/// Nil if a term is unknown. The terms are not negative.
private func sum(_ terms: [Int64?]) -> Int64? {
    terms.reduce(0) { total, term in total.flatMap { total in term.map { total + min($0, .max - total) } } }
}
