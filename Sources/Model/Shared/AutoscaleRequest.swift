// SPDX-License-Identifier: Apache-2.0

/// `PUT /v1/apps/{name}/autoscale`: between which numbers the replicas of a service follow what they use.
public struct AutoscaleRequest: Hashable, Codable, Sendable {
    /// Nil: the app's own, or its only one.
    public var service: String?
    public var min: Int
    public var max: Int
    /// The target, as a share of a replica's CPU limit, or of one core without a limit.
    public var cpuPercent: Int?
    /// The target, as a share of the memory limit.
    public var memoryPercent: Int?
    /// The target for each replica, counted on its routes.
    public var requestsPerSecond: Int?
    /// Runs every ten seconds in a container of the app. Its last line is a number, such as a queue's length.
    public var command: [String]?
    /// The command's number divided by this gives the replicas.
    public var perReplica: Int?
    /// In whose container the command runs; nil: that of the service that is scaled.
    public var commandService: String?
    /// With a `min` of 0: scales to zero after this long without a request, if the command prints 0. Default 10 min.
    public var idleMilliseconds: Int64?
    /// Set by the cluster on a rule that an app declares (`ServiceAutomation`).
    public var declared: Bool?

    public var idle: Int64 { idleMilliseconds ?? 600_000 }

    /// The command runs on while the service sleeps, and wakes it.
    public func isWokenByCommand(_ service: String) -> Bool {
        min == 0 && command != nil && commandService != nil && commandService != service
    }

    public init(
        service: String? = nil, min: Int, max: Int, cpuPercent: Int? = nil, memoryPercent: Int? = nil,
        requestsPerSecond: Int? = nil
    ) {
        self.requestsPerSecond = requestsPerSecond
        self.service = service
        self.min = min
        self.max = max
        self.cpuPercent = cpuPercent
        self.memoryPercent = memoryPercent
    }

    /// - Throws: `invalidSpec` with every fault.
    public func validate() throws(Problem) {
        var faults = SpecFaults()
        if let service, let fault = Validation.labelFault(service, max: 40) {
            faults.add("service", "\(Validation.shown(service)) \(fault)")
        }
        if !(0...Validation.replicasMax).contains(min) {
            faults.add("min", "\(min) is not between 0 and \(Validation.replicasMax)")
        }
        if let idleMilliseconds {
            if min > 0 { faults.add("idle_milliseconds", "applies only to scale to zero, but min is \(min)") }
            if !(60_000...604_800_000).contains(idleMilliseconds) {
                faults.add("idle_milliseconds", "\(idleMilliseconds) is not between 1 minute and 1 week")
            }
        }
        if !(1...Validation.replicasMax).contains(max) || max < min {
            faults.add("max", "\(max) is not between \(Swift.max(min, 1)) and \(Validation.replicasMax)")
        }
        for (name, value) in [("cpu_percent", cpuPercent), ("memory_percent", memoryPercent)] {
            if let value, !(1...1000).contains(value) { faults.add(name, "\(value) is not between 1 and 1000") }
        }
        if let requestsPerSecond, !(1...1_000_000).contains(requestsPerSecond) {
            faults.add("requests_per_second", "\(requestsPerSecond) is not between 1 and 1000000")
        }
        checkCommand(&faults)
        if cpuPercent == nil, memoryPercent == nil, requestsPerSecond == nil, command == nil {
            faults.add("cpu_percent", "is missing: autoscaling needs at least one target metric")
        }
        try faults.throwIfAny(of: "the autoscaling rule")
    }

    private func checkCommand(_ faults: inout SpecFaults) {
        guard let command else {
            if perReplica != nil { faults.add("per_replica", "requires a command") }
            if commandService != nil { faults.add("command_service", "requires a command") }
            return
        }
        if command.first?.isEmpty ?? true { faults.add("command", "is empty") }
        if command.count > 256 { faults.add("command", "has more than 256 arguments") }
        if command.contains(where: { $0.utf8.contains(0) }) || command.reduce(0, { $0 + $1.utf8.count }) > 4_096 {
            faults.add("command", "has more than 4096 bytes or contains a NUL character")
        }
        if let perReplica {
            if !(1...1_000_000_000).contains(perReplica) {
                faults.add("per_replica", "\(perReplica) is not between 1 and 1000000000")
            }
        } else {
            faults.add("per_replica", "is missing: specify how much of the command's value one replica handles")
        }
        if let commandService, let fault = Validation.labelFault(commandService, max: 40) {
            faults.add("command_service", "\(Validation.shown(commandService)) \(fault)")
        }
    }
}
