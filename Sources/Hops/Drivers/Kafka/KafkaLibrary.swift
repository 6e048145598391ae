// SPDX-License-Identifier: Apache-2.0
internal import Glibc
internal import HopsFiles

/// The functions of librdkafka 2, as rdkafka.h declares them. None of them writes to a cluster.
struct KafkaLibrary: Sendable {
    typealias Handle = OpaquePointer
    typealias Text = UnsafePointer<CChar>
    typealias Buffer = UnsafeMutablePointer<CChar>
    typealias Count = UnsafeMutablePointer<Int>
    typealias Context = UnsafeMutableRawPointer?
    typealias Reply = UnsafeMutablePointer<UnsafeRawPointer?>
    typealias OnError = @convention(c) (Handle?, Int32, Text?, Context) -> Void
    typealias OnLog = @convention(c) (Handle?, Int32, Text?, Text?) -> Void
    typealias OnConnect = @convention(c) (Int32, UnsafePointer<sockaddr>?, Int32, Text?, Context) -> Int32
    typealias OnResolve =
        @convention(c) (
            Text?, Text?, UnsafePointer<addrinfo>?, UnsafeMutablePointer<UnsafeMutablePointer<addrinfo>?>?, Context
        ) -> Int32

    static let shared = Result { try KafkaLibrary() }

    /// 0xMMmmrrxx: major, minor, revision and pre-release.
    let version: @convention(c) () -> Int32
    let newSettings: @convention(c) () -> Handle
    let set: @convention(c) (Handle, Text, Text, Buffer, Int) -> Int32
    let setContext: @convention(c) (Handle, Context) -> Void
    let setOnError: @convention(c) (Handle, OnError) -> Void
    let setOnLog: @convention(c) (Handle, OnLog) -> Void
    let setOnConnect: @convention(c) (Handle, OnConnect) -> Void
    let setOnResolve: @convention(c) (Handle, OnResolve) -> Void
    let newClient: @convention(c) (Int32, Handle, Buffer, Int) -> Handle?
    let poll: @convention(c) (Handle, Int32) -> Int32
    let codeText: @convention(c) (Int32) -> Text

    let metadata: @convention(c) (Handle, Int32, Handle?, Reply, Int32) -> Int32
    let describeGroups: @convention(c) (Handle, Text?, Reply, Int32) -> Int32
    let freeMetadata, freeGroups, freePartitions: @convention(c) (UnsafeRawPointer) -> Void
    let newPartitions: @convention(c) (Int32) -> UnsafeRawPointer
    let addPartition: @convention(c) (UnsafeRawPointer, Text, Int32) -> UnsafeMutableRawPointer
    let offsetsForTimes: @convention(c) (Handle, UnsafeRawPointer, Int32) -> Int32

    let newQueue: @convention(c) (Handle) -> Handle
    let nextEvent: @convention(c) (Handle, Int32) -> Handle?
    let newOptions: @convention(c) (Handle, Int32) -> Handle
    let setTimeout, setBroker: @convention(c) (Handle, Int32, Buffer, Int) -> Int32
    let freeQueue, freeEvent, freeOptions, freeResource, freeOffsetRequest: @convention(c) (Handle) -> Void
    let eventCode, errorCode, resourceCode, entrySource, entryIsSensitive: @convention(c) (Handle) -> Int32
    let entryName, entryValue, groupName: @convention(c) (Handle) -> Text?
    let resources, entries, listedGroups, listErrors,
        offsetResults: @convention(c) (Handle, Count) -> UnsafePointer<Handle>?
    let describeConfigs, listOffsets: @convention(c) (Handle, UnsafePointer<Handle>, Int, Handle, Handle) -> Void
    let listGroups: @convention(c) (Handle, Handle, Handle) -> Void
    let newResource: @convention(c) (Int32, Text) -> Handle?
    let newOffsetRequest: @convention(c) (Text, UnsafeRawPointer?) -> Handle
    let resultError: @convention(c) (Handle) -> Handle?
    let resultPartitions: @convention(c) (Handle) -> UnsafeRawPointer?

    private init() throws {
        let library = try SharedLibrary("librdkafka.so.1", package: "librdkafka1")
        func load<Function>(_ name: String) throws -> Function { try library.function("rd_kafka_" + name) }
        version = try load("version")
        (newSettings, set, setContext) = try (load("conf_new"), load("conf_set"), load("conf_set_opaque"))
        (setOnError, setOnLog) = try (load("conf_set_error_cb"), load("conf_set_log_cb"))
        (setOnConnect, setOnResolve) = try (load("conf_set_connect_cb"), load("conf_set_resolve_cb"))
        (newClient, poll, codeText) = try (load("new"), load("poll"), load("err2str"))
        (metadata, freeMetadata) = try (load("metadata"), load("metadata_destroy"))
        (describeGroups, freeGroups) = try (load("list_groups"), load("group_list_destroy"))
        (newPartitions, addPartition) = try (load("topic_partition_list_new"), load("topic_partition_list_add"))
        (freePartitions, offsetsForTimes) = try (load("topic_partition_list_destroy"), load("offsets_for_times"))
        (newQueue, nextEvent, freeQueue) = try (load("queue_new"), load("queue_poll"), load("queue_destroy"))
        (eventCode, freeEvent, errorCode) = try (load("event_error"), load("event_destroy"), load("error_code"))
        (newOptions, freeOptions) = try (load("AdminOptions_new"), load("AdminOptions_destroy"))
        (setTimeout, setBroker) = try (load("AdminOptions_set_request_timeout"), load("AdminOptions_set_broker"))
        (describeConfigs, resources) = try (load("DescribeConfigs"), load("DescribeConfigs_result_resources"))
        (newResource, freeResource) = try (load("ConfigResource_new"), load("ConfigResource_destroy"))
        (resourceCode, entries) = try (load("ConfigResource_error"), load("ConfigResource_configs"))
        (entryName, entryValue) = try (load("ConfigEntry_name"), load("ConfigEntry_value"))
        (entrySource, entryIsSensitive) = try (load("ConfigEntry_source"), load("ConfigEntry_is_sensitive"))
        (listGroups, groupName) = try (load("ListConsumerGroups"), load("ConsumerGroupListing_group_id"))
        listedGroups = try load("ListConsumerGroups_result_valid")
        listErrors = try load("ListConsumerGroups_result_errors")
        listOffsets = try load("ListConsumerGroupOffsets")
        newOffsetRequest = try load("ListConsumerGroupOffsets_new")
        freeOffsetRequest = try load("ListConsumerGroupOffsets_destroy")
        offsetResults = try load("ListConsumerGroupOffsets_result_groups")
        (resultError, resultPartitions) = try (load("group_result_error"), load("group_result_partitions"))
    }
}

/// A value of `rd_kafka_resp_err_t` other than zero.
struct KafkaCode: Error, Equatable {
    static let transport = Self(-195), timedOut = Self(-185), tls = Self(-181), authentication = Self(-169)
    static let allBrokersDown = Self(-187), unknownTopic = Self(3)

    let number: Int32

    init(_ number: Int32) { self.number = number }

    static func check(_ number: Int32) throws { if number != 0 { throw Self(number) } }

    var isTimeout: Bool { [-185, -166, -158, 7].contains(number) }
    var isUnsupported: Bool { number == -165 || number == 35 }
    var isDenied: Bool { (29...31).contains(number) }
}

/// The library's public structs, field by field.
enum CKafka {
    typealias Text = UnsafePointer<CChar>?

    struct Broker { let id: Int32, host: Text, port: Int32 }
    struct Partition {
        let id: Int32, code: Int32, leader: Int32
        let replicaCount: Int32, replicas: UnsafePointer<Int32>?
        let inSyncCount: Int32, inSync: UnsafePointer<Int32>?
    }
    struct Topic { let name: Text, partitionCount: Int32, partitions: UnsafePointer<Partition>?, code: Int32 }
    struct Metadata {
        let brokerCount: Int32, brokers: UnsafePointer<Broker>?
        let topicCount: Int32, topics: UnsafePointer<Topic>?
    }
    struct Member {
        let id: Text, client: Text, host: Text
        let metadata: UnsafeRawPointer?, metadataSize: Int32
        let assignment: UnsafePointer<UInt8>?, assignmentSize: Int32
    }
    struct Group {
        let broker: Broker, name: Text, code: Int32, state: Text, protocolType: Text, assignor: Text
        let members: UnsafePointer<Member>?, memberCount: Int32
    }
    struct Groups { let groups: UnsafePointer<Group>?, count: Int32 }
    struct Offset {
        let topic: Text, partition: Int32
        var offset: Int64
        let metadata: UnsafeRawPointer?, metadataSize: Int, context: UnsafeRawPointer?
        let code: Int32, reserved: UnsafeRawPointer?
    }
    struct Offsets { let count: Int32, capacity: Int32, elements: UnsafePointer<Offset>? }

    static func list<Element>(_ start: UnsafePointer<Element>?, _ count: some BinaryInteger) -> [Element] {
        start == nil || count <= 0 ? [] : Array(UnsafeBufferPointer(start: start, count: Int(count)))
    }

    static func text(_ pointer: Text) -> String { pointer.map { String(cString: $0) } ?? "" }
}
