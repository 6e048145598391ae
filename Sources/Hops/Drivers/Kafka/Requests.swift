// SPDX-License-Identifier: Apache-2.0
internal import Dispatch
internal import HopsModel

struct PartitionID: Hashable, Comparable, Sendable {
    var topic: String
    var partition: Int32

    static func < (left: Self, right: Self) -> Bool { (left.topic, left.partition) < (right.topic, right.partition) }
}

public struct TopicMetadata: Sendable {
    public struct Partition: Sendable {
        public var id: Int32
        /// Nil while the partition is offline.
        public var leader: Int32?
        public var replicas: [Int32]
        public var inSync: [Int32]
    }

    public var name: String
    public var partitions: [Partition]
}

struct GroupDescription: Sendable {
    var state: String
    var members: Int
    /// `CLIENT@HOST` for each assigned partition.
    var consumers: [PartitionID: String] = [:]
}

/// The blocking calls of one librdkafka client. They throw `KafkaCode`.
///
/// The client is never destroyed: that would wait for the calls that were abandoned, and for name lookups.
// librdkafka's clients are safe for several threads.
struct Requests: @unchecked Sendable {
    private let library: KafkaLibrary
    private let handle: KafkaLibrary.Handle
    private let deadline: DispatchTime

    init(properties: [(String, String)], connections: Connections, deadline: DispatchTime) throws {
        let library = try KafkaLibrary.shared.get()
        let settings = library.newSettings()
        var reason = [CChar](repeating: 0, count: 512)
        func rejected() -> HopsError {
            let text = reason.withUnsafeBufferPointer { CKafka.text($0.baseAddress) }
            return HopsError(.invalid, "invalid settings for Kafka: \(text)", hint: "check the TLS and SASL options")
        }
        connections.install(in: settings, of: library)
        for (name, value) in properties where library.set(settings, name, value, &reason, 512) != 0 { throw rejected() }
        // Only a consumer can tell brokers not to create the topics that it asks about.
        let consumer: Int32 = 1
        guard let handle = library.newClient(consumer, settings, &reason, 512) else { throw rejected() }
        (self.library, self.handle, self.deadline) = (library, handle, deadline)
    }

    /// Passes the errors so far to `Connections`.
    func poll() { _ = library.poll(handle, 0) }

    /// Requests all topics, because a request for one topic can create it.
    func metadata() throws -> (brokers: [Int32: BrokerAddress], topics: [TopicMetadata]) {
        var reply: UnsafeRawPointer?
        try KafkaCode.check(library.metadata(handle, 1, nil, &reply, milliseconds))
        guard let reply else { throw KafkaCode.transport }
        defer { library.freeMetadata(reply) }
        let metadata = reply.load(as: CKafka.Metadata.self)
        var brokers: [Int32: BrokerAddress] = [:]
        for broker in CKafka.list(metadata.brokers, metadata.brokerCount) {
            brokers[broker.id] = BrokerAddress(host: CKafka.text(broker.host), port: UInt16(clamping: broker.port))
        }
        let topics = CKafka.list(metadata.topics, metadata.topicCount).map { topic in
            let partitions = CKafka.list(topic.partitions, topic.partitionCount).map {
                TopicMetadata.Partition(
                    id: $0.id, leader: brokers[$0.leader] == nil ? nil : $0.leader,
                    replicas: CKafka.list($0.replicas, $0.replicaCount), inSync: CKafka.list($0.inSync, $0.inSyncCount))
            }
            return TopicMetadata(name: CKafka.text(topic.name), partitions: partitions.sorted { $0.id < $1.id })
        }
        return (brokers, topics.sorted { $0.name < $1.name })
    }

    /// The offsets of the oldest message and of the next one.
    func watermarks(of partitions: [PartitionID]) throws -> [PartitionID: (low: Int64, high: Int64)] {
        func offsets(at time: Int64) throws -> [PartitionID: Int64] {
            let list = makeList(partitions, offset: time)
            defer { library.freePartitions(list) }
            try KafkaCode.check(library.offsetsForTimes(handle, list, milliseconds))
            return try Self.offsets(in: list)
        }
        let (low, high) = (try offsets(at: -2), try offsets(at: -1))
        return high.reduce(into: [:]) { marks, end in marks[end.key] = low[end.key].map { ($0, end.value) } }
    }

    /// - Parameter partitions: nil for all that the group has committed.
    func committedOffsets(of group: String, in partitions: [PartitionID]?) throws -> [PartitionID: Int64] {
        let list = partitions.map { makeList($0, offset: -1001) }
        let request = library.newOffsetRequest(group, list)
        defer {
            library.freeOffsetRequest(request)
            if let list { library.freePartitions(list) }
        }
        return try admin {
            library.listOffsets(handle, [request], 1, $0, $1)
        } read: { event in
            guard let result = items(library.offsetResults, event).first else { return [:] }
            try KafkaCode.check(library.resultError(result).map(library.errorCode) ?? 0)
            return try library.resultPartitions(result).map(Self.offsets) ?? [:]
        }
    }

    func config(of topic: String, from broker: Int32) throws -> [TopicReport.Setting] {
        let topicResource: Int32 = 2
        guard let resource = library.newResource(topicResource, topic) else { throw KafkaCode.unknownTopic }
        defer { library.freeResource(resource) }
        let sources = ["unknown", "topic", "broker", "broker", "broker", "default"]
        return try admin(broker: broker) {
            library.describeConfigs(handle, [resource], 1, $0, $1)
        } read: { event in
            guard let result = items(library.resources, event).first else { return [] }
            try KafkaCode.check(library.resourceCode(result))
            return items(library.entries, result).map { entry in
                let source = Int(library.entrySource(entry))
                return TopicReport.Setting(
                    name: CKafka.text(library.entryName(entry)), value: library.entryValue(entry).map(CKafka.text),
                    source: sources[sources.indices.contains(source) ? source : 0],
                    sensitive: library.entryIsSensitive(entry) == 1)
            }.sorted { $0.name < $1.name }
        }
    }

    /// - Returns: the groups of the brokers that answered, and the error of one that did not.
    func groupNames() throws -> (names: [String], failure: KafkaCode?) {
        try admin {
            library.listGroups(handle, $0, $1)
        } read: { event in
            let names = items(library.listedGroups, event).map { CKafka.text(library.groupName($0)) }
            let failure = items(library.listErrors, event).first.map { KafkaCode(library.errorCode($0)) }
            return (Set(names).sorted(), failure)
        }
    }

    /// This is the older call, because librdkafka 2.0 aborts if a broker does not support the newer one.
    func describeGroups(named name: String?) throws -> [String: GroupDescription] {
        var reply: UnsafeRawPointer?
        let code = library.describeGroups(handle, name, &reply, milliseconds)
        guard let reply else { throw KafkaCode(code) }
        defer { library.freeGroups(reply) }
        let list = reply.load(as: CKafka.Groups.self)
        var descriptions: [String: GroupDescription] = [:]
        for group in CKafka.list(list.groups, list.count) where group.code == 0 {
            var description = GroupDescription(state: CKafka.text(group.state), members: Int(group.memberCount))
            let members = CKafka.text(group.protocolType) == "consumer" ? group.memberCount : 0
            for member in CKafka.list(group.members, members) {
                let consumer = CKafka.text(member.client) + "@" + CKafka.text(member.host).drop { $0 == "/" }
                for partition in Self.assignment(CKafka.list(member.assignment, member.assignmentSize)) {
                    description.consumers[partition] = consumer
                }
            }
            descriptions[CKafka.text(group.name)] = description
        }
        return descriptions
    }

    /// Reads a ConsumerProtocolAssignment: a version, then topics with their partitions.
    private static func assignment(_ bytes: [UInt8]) -> [PartitionID] {
        var (rest, partitions) = (bytes.dropFirst(2), [PartitionID]())
        func take(_ count: Int) -> ArraySlice<UInt8>? {
            defer { rest = rest.dropFirst(count) }
            return rest.count < count ? nil : rest.prefix(count)
        }
        func number(_ size: Int) -> Int? { take(size)?.reduce(0) { $0 << 8 | Int($1) } }
        for _ in 0..<(number(4) ?? 0) {
            guard let name = number(2).flatMap(take), let count = number(4) else { break }
            for _ in 0..<min(count, rest.count / 4) {
                let partition = Int32(truncatingIfNeeded: number(4) ?? 0)
                partitions.append(PartitionID(topic: String(decoding: name, as: UTF8.self), partition: partition))
            }
        }
        return partitions
    }

    private var milliseconds: Int32 {
        let now = DispatchTime.now().uptimeNanoseconds
        return Int32(clamping: (max(deadline.uptimeNanoseconds, now) - now) / 1_000_000 + 1)
    }

    private func makeList(_ partitions: [PartitionID], offset: Int64) -> UnsafeRawPointer {
        let list = library.newPartitions(Int32(clamping: partitions.count))
        for id in partitions {
            library.addPartition(list, id.topic, id.partition).assumingMemoryBound(to: CKafka.Offset.self).pointee
                .offset = offset
        }
        return list
    }

    private static func offsets(in pointer: UnsafeRawPointer) throws -> [PartitionID: Int64] {
        let list = pointer.load(as: CKafka.Offsets.self)
        var offsets: [PartitionID: Int64] = [:]
        for element in CKafka.list(list.elements, list.count) where KafkaCode(element.code) != .unknownTopic {
            try KafkaCode.check(element.code)
            let id = PartitionID(topic: CKafka.text(element.topic), partition: element.partition)
            if element.offset >= 0 { offsets[id] = element.offset }
        }
        return offsets
    }

    private func items(
        _ read: @convention(c) (KafkaLibrary.Handle, KafkaLibrary.Count) -> UnsafePointer<KafkaLibrary.Handle>?,
        _ owner: KafkaLibrary.Handle
    ) -> [KafkaLibrary.Handle] {
        var count = 0
        let start = read(owner, &count)
        return CKafka.list(start, count)
    }

    /// - Parameter broker: replaces the controller as the receiver, since a cluster may name none.
    private func admin<Reply>(
        broker: Int32? = nil, send: (_ options: KafkaLibrary.Handle, _ queue: KafkaLibrary.Handle) -> Void,
        read: (_ event: KafkaLibrary.Handle) throws -> Reply
    ) throws -> Reply {
        let (options, queue) = (library.newOptions(handle, 0), library.newQueue(handle))
        defer {
            library.freeOptions(options)
            library.freeQueue(queue)
        }
        var reason = [CChar](repeating: 0, count: 256)
        try KafkaCode.check(library.setTimeout(options, min(milliseconds, 3_600_000), &reason, 256))
        if let broker { try KafkaCode.check(library.setBroker(options, broker, &reason, 256)) }
        send(options, queue)
        guard let event = library.nextEvent(queue, -1) else { throw KafkaCode.timedOut }
        defer { library.freeEvent(event) }
        try KafkaCode.check(library.eventCode(event))
        return try read(event)
    }
}
