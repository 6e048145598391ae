// SPDX-License-Identifier: Apache-2.0
public import ArgumentParser
internal import HopsDrivers
internal import HopsModel
internal import HopsPlatform
internal import HopsTerminal

public struct KafkaCommand: ParsableCommand {
    public static let configuration = CommandConfiguration(
        commandName: "kafka", abstract: "[internal] Inspect Kafka topics and consumer lag.",
        discussion: """
            The address is HOST:PORT[,HOST:PORT...], or kafkas://HOST:PORT for TLS. HOPS_KAFKA_USER and \
            HOPS_KAFKA_PASSWORD turn on SASL. These verbs never create a topic, join a group or commit an offset.
            """,
        subcommands: [KafkaTopics.self, KafkaDescribe.self, KafkaLag.self])

    public init() {}
}

struct KafkaTopics: ParsableCommand {
    private struct Topic: Encodable {
        var name: String
        var partitions: Int
        var replicationFactor: Int
        var underReplicatedPartitions: Int
        var offlinePartitions: Int
    }

    static let configuration = CommandConfiguration(commandName: "topics", abstract: "[internal] List topics.")
    @OptionGroup var options: KafkaOptions

    func run() throws {
        try options.withClient { client in
            let topics = client.topics.map { topic in
                Topic(
                    name: topic.name, partitions: topic.partitions.count,
                    replicationFactor: topic.partitions.map(\.replicas.count).max() ?? 0,
                    underReplicatedPartitions: topic.partitions.count { $0.inSync.count < $0.replicas.count },
                    offlinePartitions: topic.partitions.count { $0.leader == nil })
            }
            let head = ["NAME", "PARTITIONS", "REPLICAS", "UNDER-REPLICATED", "OFFLINE"]
            try options.global.output.list(topics, source: "kafka", head) {
                [$0.name]
                    + [$0.partitions, $0.replicationFactor, $0.underReplicatedPartitions, $0.offlinePartitions].map(
                        cell)
            }
        }
    }
}

struct KafkaDescribe: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "describe", abstract: "[internal] Show the partitions, config and consumer groups of a topic.")
    @Argument(help: "Name of the topic.") var topic: String
    @Flag(help: "List all settings, also those that the topic inherits.") var allConfig = false
    @OptionGroup var options: KafkaOptions

    func run() throws {
        try options.withClient { client in
            var (report, failure) = try client.describe(topic: topic)
            report.config = report.config?.map { setting in
                var masked = setting
                masked.value =
                    setting.sensitive ? Secrets.mask : setting.value.map { Secrets.masked($0, named: setting.name) }
                return masked
            }
            try finish(report, missing: report.missing, failure: failure, to: options.global.output) {
                try print(report)
            }
        }
    }

    private func print(_ report: TopicReport) throws {
        let output = options.global.output
        try output.details([
            ("Topic", report.name), ("Partitions", cell(report.partitions.count)), ("Messages", cell(report.messages)),
        ])
        try output.line("")
        try output.list(report.partitions, ["PARTITION", "LEADER", "REPLICAS", "ISR", "LOW", "HIGH", "MESSAGES"]) {
            [cell($0.partition), cell($0.leader)] + [$0.replicas, $0.isr].map { $0.map(cell).joined(separator: ",") }
                + [$0.lowWatermark, $0.highWatermark, $0.messages].map(cell)
        }
        if let config = report.config {
            let usual = [
                "cleanup.policy", "retention.ms", "retention.bytes", "min.insync.replicas", "max.message.bytes",
            ]
            let shown = config.filter {
                allConfig || ["topic", "unknown"].contains($0.source) || usual.contains($0.name)
            }
            try output.line("\nConfig:")
            try output.list(shown, ["NAME", "VALUE", "SOURCE"]) { [$0.name, $0.value ?? "", $0.source] }
        }
        if let groups = report.consumerGroups {
            try output.line("\nConsumer groups:")
            try output.list(groups, ["GROUP", "STATE", "MEMBERS", "LAG"]) {
                [$0.group, $0.state ?? "-", cell($0.members), cell($0.lag)]
            }
        }
    }
}

struct KafkaLag: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "lag", abstract: "[internal] Show how far a consumer group is behind.")
    @Argument(help: "Name of the consumer group.") var group: String
    @OptionGroup var options: KafkaOptions

    func run() throws {
        let output = options.global.output
        try options.withClient { client in
            let (report, failure) = try client.lag(of: group)
            try finish(report, missing: report.missing, failure: failure, to: output) {
                try output.details([
                    ("Group", report.group), ("State", report.state), ("Members", report.members.map(cell)),
                    ("Total lag", cell(report.totalLag)),
                ])
                try output.line("")
                try output.list(report.partitions, ["TOPIC", "PARTITION", "COMMITTED", "END", "LAG", "CONSUMER"]) {
                    [$0.topic, cell($0.partition)] + [$0.committedOffset, $0.highWatermark, $0.lag].map(cell)
                        + [$0.consumer ?? "-"]
                }
            }
            let unread = report.partitions.count { $0.committedOffset == nil && $0.highWatermark != $0.lowWatermark }
            let expired = report.partitions.count { $0.committedOffset ?? .max < $0.lowWatermark ?? 0 }
            if unread > 0 {
                Output.warn(
                    "the total leaves out \(counted(unread, "partition")) with messages but no committed offset")
            }
            if expired > 0 {
                Output.warn(
                    "in \(counted(expired, "partition")), Kafka deleted messages before the group committed them")
            }
        }
    }
}

/// Prints a report, and then its gaps: as an error if offsets are missing, and otherwise as warnings.
private func finish(
    _ report: some Encodable, missing: [String], failure: HopsError?, to output: Output, print: () throws -> Void
) throws {
    if output.isJSON { try output.json(report, source: "kafka") } else { try print() }
    if let failure { throw failure }
    for gap in missing { Output.warn("missing \(gap)") }
}
