// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import Dispatch
internal import HopsFiles
internal import HopsModel

/// How to reach a Kafka cluster.
public struct KafkaSettings: Sendable {
    public var bootstrap: [BrokerAddress]
    /// The cluster's name in messages.
    public var subject: String
    /// The limit for everything that one client does.
    public var timeout: Duration
    /// librdkafka's properties for TLS and SASL.
    public var security: [(String, String)] = []
    /// The address to dial for a bootstrap address or an advertised one.
    public var route: @Sendable (BrokerAddress) throws -> BrokerAddress = { $0 }

    public init(bootstrap: [BrokerAddress], subject: String, timeout: Duration) {
        (self.bootstrap, self.subject, self.timeout) = (bootstrap, subject, timeout)
    }
}

/// A read-only view of a cluster, for one command. It never creates a topic, joins a group or commits an offset.
public final class KafkaClient {
    public private(set) var brokers: [Int32: BrokerAddress] = [:]
    /// The topics that this user may describe, sorted.
    public private(set) var topics: [TopicMetadata] = []
    let settings: KafkaSettings
    let requests: Requests
    let deadline: DispatchTime
    private let connections: Connections
    private var groupRequests: Requests?

    /// Connects and reads the metadata.
    public init(_ settings: KafkaSettings) throws {
        (self.settings, deadline) = (settings, .now() + settings.timeout / .seconds(1))
        connections = Connections(bootstrap: settings.bootstrap, route: settings.route)
        requests = try Requests(properties: Self.properties(settings), connections: connections, deadline: deadline)
        let ask = { @Sendable [requests] in
            // A connection can break after the library has chosen it.
            for _ in 0..<16 {
                do { return try requests.metadata() } catch let code as KafkaCode where code == .transport { continue }
            }
            throw KafkaCode.transport
        }
        var (calls, reconnects) = ([BlockingCall(ask)], 0)
        (brokers, topics) = try wait("Metadata") { time in
            // librdkafka 2.0 drops this request after three broken connections, and does not tell its caller.
            if connections.reconnects >= reconnects + 3 {
                reconnects = connections.reconnects
                calls.append(BlockingCall(ask))
            }
            return try calls.compactMap { try $0.wait(until: time) }.first
        } unless: {
            let failures = settings.bootstrap.compactMap(connections.failure)
            let login = failures.first { $0.code == .authentication }
            return (login ?? (failures.count == settings.bootstrap.count ? failures.first : nil)).map(bootstrapError)
        }
    }

    deinit { connections.close() }

    func start<Reply>(_ call: @escaping @Sendable (Requests) throws -> Reply) -> BlockingCall<Reply> {
        connections.learn(Array(brokers.values))
        return BlockingCall { [requests] in try call(requests) }
    }

    /// A second client for committed offsets. librdkafka 2.0 crashes without a `group.id` when a coordinator moves, and
    /// with one it immediately looks for a coordinator. It joins the group only if it subscribes, which it never does.
    func requests(forGroup group: String) throws -> Requests {
        if let groupRequests { return groupRequests }
        let properties = Self.properties(settings) + [("group.id", group)]
        let created = try Requests(properties: properties, connections: connections, deadline: deadline)
        groupRequests = created
        return created
    }

    /// Waits for a call that needs certain brokers, but not after one of them has proved unreachable.
    /// - Parameter needed: nil if the library chooses the broker. An unreachable one then only shortens the wait.
    func finish<Reply>(
        _ call: BlockingCall<Reply>, _ name: String, from needed: [Int32]?, until limit: DispatchTime? = nil
    ) throws(HopsError) -> Reply {
        let patience = DispatchTime.now() + (needed == nil ? 2.0 : 0)
        return try wait(name, until: limit, for: call.wait) {
            .now() < patience
                ? nil : (needed ?? brokers.keys.sorted()).lazy.map(self.brokerError).first { $0 != nil } ?? nil
        }
    }

    func explain(_ code: KafkaCode, in name: String) -> HopsError {
        let reason = (try? KafkaLibrary.shared.get()).map { CKafka.text($0.codeText(code.number)) } ?? ""
        if code.isUnsupported { return HopsError(.failed, "the broker does not support \(name)") }
        if code.isDenied {
            return HopsError(
                .denied, "\(settings.subject) denied \(name): \(reason)", hint: "ask for an ACL that allows Describe")
        }
        if code == .transport, brokers.isEmpty { return bootstrapError(.init(code: code, reason: "Disconnected")) }
        guard code.isTimeout else {
            return HopsError(
                code == .transport ? .unreachable : .failed, "\(settings.subject) failed at \(name): \(reason)")
        }
        let seconds = "\(settings.timeout / .seconds(1))"
        let limit = (seconds.hasByteSuffix(".0") ? String(seconds.dropLast(2)) : seconds) + "s"
        return HopsError(
            .timedOut, "\(settings.subject) did not answer \(brokers.isEmpty ? "" : name + " ")within \(limit)",
            hint: brokers.isEmpty
                ? "check that this is the port of a Kafka broker, or set a longer --timeout"
                : "set a longer --timeout; if the brokers advertise internal addresses, run this in `hops terminal`")
    }

    private func wait<Reply>(
        _ name: String, until limit: DispatchTime? = nil, for reply: (DispatchTime) throws -> Reply?,
        unless failure: () -> HopsError?
    ) throws(HopsError) -> Reply {
        while true {
            let outcome = Result { try reply(.now() + .milliseconds(20)) }
            if case .success(let reply?) = outcome { return reply }
            requests.poll()
            groupRequests?.poll()
            if let error = failure() { throw error }
            if case .failure(let error) = outcome {
                throw (error as? KafkaCode).map { explain($0, in: name) } ?? HopsError(wrapping: error)
            }
            guard .now() < limit ?? deadline else { throw explain(.timedOut, in: name) }
        }
    }

    /// Before 2.6.1, librdkafka sends a nonce that Kafka 4 rejects like a wrong password.
    private var hasOldSCRAM: Bool {
        settings.security.contains { $0 == "sasl.mechanism" && $1.hasBytePrefix("SCRAM") }
            && (try? KafkaLibrary.shared.get().version()) ?? .max < 0x0206_0100
    }

    private func bootstrapError(_ failure: Connections.Failure) -> HopsError {
        let (subject, reason) = (settings.subject, Self.plain(failure))
        return switch failure.code {
        case .authentication:
            HopsError(
                .unauthenticated, "\(subject) rejected the login: \(reason)",
                hint: "check HOPS_KAFKA_USER, HOPS_KAFKA_PASSWORD and --sasl-mechanism"
                    + (hasOldSCRAM ? "; SCRAM with Kafka 4 also needs librdkafka 2.6.1, and this one is older" : ""))
        case .tls:
            HopsError(.unreachable, "cannot reach \(subject): \(reason)", hint: "check --ca-file and the host name")
        case _ where failure.reason.containsBytes("Invalid response size"):
            HopsError(
                .failed, "cannot use \(subject): \(reason)", hint: "check that this is the port of a Kafka broker")
        default:
            HopsError(
                .unreachable, "cannot reach \(subject): \(reason)",
                hint: failure.reason.containsBytes("Disconnected")
                    ? "if the broker needs TLS, use kafkas://; if it needs SASL, set HOPS_KAFKA_USER and HOPS_KAFKA_PASSWORD"
                    : "check that this is the address of a running Kafka broker")
        }
    }

    private func brokerError(_ id: Int32) -> HopsError? {
        guard let broker = brokers[id], let failure = connections.failure(of: broker) else { return nil }
        if failure.code == .authentication { return bootstrapError(failure) }
        return HopsError(
            .unreachable,
            "cannot reach broker \(id) at \(broker), the address that it advertises: \(Self.plain(failure))",
            hint: "if that address works only inside the cluster, run this command in `hops terminal`")
    }

    /// The library's reasons name its own functions and settings.
    private static func plain(_ failure: Connections.Failure) -> String {
        let known: KeyValuePairs = [
            "Invalid response size": "the server does not speak the Kafka protocol",
            "Connection refused": "it accepts no connection",
            "certificate verify failed": "its certificate is not valid",
            "wrong version number": "it does not speak TLS", "Disconnected": "it closed the connection",
            "Connection reset": "it closed the connection",
        ]
        return known.first { failure.reason.containsBytes($0.key) }?.value ?? failure.reason
    }

    private static func properties(_ settings: KafkaSettings) -> [(String, String)] {
        // The client's own deadline comes first, so that there is one error for a slow broker.
        let limit = "\(min(300_000, Int(settings.timeout / .milliseconds(1)) + 2000))"
        return [
            ("bootstrap.servers", settings.bootstrap.map(\.description).joined(separator: ",")), ("client.id", "hops"),
            ("allow.auto.create.topics", "false"), ("enable.auto.commit", "false"),
            // Kafka's own tools measure lag from the high watermark, which includes open transactions.
            ("isolation.level", "read_uncommitted"),
            // With sparse connections, the library waits two seconds before it tries a name's next address.
            ("enable.sparse.connections", "false"),
            ("reconnect.backoff.ms", "20"), ("reconnect.backoff.max.ms", "50"), ("socket.nagle.disable", "true"),
            ("socket.timeout.ms", limit), ("api.version.request.timeout.ms", limit),
            ("socket.connection.setup.timeout.ms", limit), ("broker.address.ttl", "3600000"),
        ] + settings.security
    }
}
