// SPDX-License-Identifier: Apache-2.0
public import Model

/// A service whose replicas follow what they use.
public struct AutoscaleView: Hashable, Codable, Sendable {
    public var app: String
    public var namespace: String
    public var service: String
    public var min: Int
    public var max: Int
    public var cpuPercent: Int?
    public var memoryPercent: Int?
    public var requestsPerSecond: Int?
    /// Its number, divided by `perReplica`, gives the replicas.
    public var command: [String]?
    public var perReplica: Int?
    /// The service that runs it, if that is another one.
    public var commandService: String?
    /// With a `min` of 0: after so long without a request it sleeps.
    public var idleMilliseconds: Int64?
    /// The current number.
    public var replicas: Int
    /// Why `max` is out of reach, or why the command gives no value.
    public var reason: Reason?

    public init(
        app: ObjectKey, service: String, _ request: AutoscaleRequest, replicas: Int, reason: Reason? = nil
    ) {
        self.reason = reason
        requestsPerSecond = request.requestsPerSecond
        (command, perReplica, commandService) = (request.command, request.perReplica, request.commandService)
        self.app = app.name
        namespace = app.namespace
        self.service = service
        min = request.min
        max = request.max
        idleMilliseconds = request.min == 0 ? request.idle : nil
        cpuPercent = request.cpuPercent
        memoryPercent = request.memoryPercent
        self.replicas = replicas
    }
}
