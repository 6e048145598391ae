// SPDX-License-Identifier: Apache-2.0
public import Model
public import Store

/// A model that clients may ask for: an app with a service that has the label of one.
public struct ServedModel: Hashable, Sendable {
    public var key: ObjectKey
    /// In front of its replicas, or that of one.
    public var address: IPv4Address?
    public var port: UInt16
    /// `model` in what its runtime is asked.
    public var called: String
    /// Requests are answered.
    public var isReady: Bool
    public var createdAt: Timestamp

    public init(
        key: ObjectKey, address: IPv4Address?, port: UInt16, called: String? = nil, isReady: Bool, createdAt: Timestamp
    ) {
        self.key = key
        self.address = address
        self.port = port
        self.called = called ?? key.name
        self.isReady = isReady
        self.createdAt = createdAt
    }

    /// The name that clients use; nil for a service that is no model.
    /// - Parameters:
    ///   - tasks: of its app, oldest first.
    ///   - turn: any number: which replica is asked where they are not all asked alike. With 0 it is the newest.
    public init?(_ service: ServiceRow, _ tasks: [TaskRow], createdAt: Timestamp, turn: Int = 0) {
        guard !service.removed, let newest = ServedModelLabel(service.spec) else { return nil }
        let ready = tasks.filter { $0.service == service.name && Tables.isEndpoint($0) }
        // Versions may differ in their port and in what they call the model: each is asked by its own.
        let labels = ready.map { ServedModelLabel($0.spec) ?? newest }
        let areAlike = labels.allSatisfy { ($0.port, $0.called) == (labels[0].port, labels[0].called) }
        let index = ready.count - 1 - (ready.isEmpty ? 0 : Int(turn.magnitude % UInt(ready.count)))
        let label = ready.isEmpty ? newest : labels[index]
        self.init(
            key: service.app, address: areAlike ? service.vip : ready[index].address, port: label.port,
            called: label.called, isReady: !ready.isEmpty, createdAt: createdAt)
    }

    /// Which one is meant by `chat`, or by `blue/chat` of another namespace.
    /// - Parameter namespace: that the request names, or whoever asks is bound to.
    public static func key(named text: String, in namespace: String?) -> ObjectKey {
        let parts = text.split(separator: "/", maxSplits: 1, omittingEmptySubsequences: false).map(String.init)
        return parts.count == 2
            ? ObjectKey(namespace: parts[0], name: parts[1])
            : ObjectKey(namespace: namespace ?? ObjectKey.defaultNamespace, name: text)
    }
}
