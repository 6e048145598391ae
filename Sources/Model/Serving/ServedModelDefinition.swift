// SPDX-License-Identifier: Apache-2.0

/// A model that is served, as people write it down: what few of them need may be left out.
public struct ServedModelDefinition: Hashable, Sendable {
    /// Clients ask for it by this name, and its app is called so.
    public var name = ""
    /// One of `ServedModelRuntime.all`, or `custom`.
    public var runtime = ""
    /// Nil for the runtime's.
    public var image: String?
    /// Installed weights, whose volume is `model-NAME`.
    public var weights: String?
    /// Or any volume.
    public var volume: String?
    /// Or what the runtime fetches by itself.
    public var fetch: String?
    /// The one that is meant among the weights.
    public var file: String?
    /// Volume for what the runtime fetches.
    public var cache: String?
    /// Tokens; nil for what the model was made with.
    public var context: Int?
    public var replicas = 1
    public var devices: [String] = []
    public var cpuMillis: Int?
    public var memoryBytes: Int64?
    /// NVIDIA GPUs that nobody else has meanwhile; its node must have them free.
    public var gpus: Int?
    public var environment: [String: String] = [:]
    /// Names of secrets, by the variables that say them.
    public var secrets: [String: String] = [:]
    /// After those of the runtime.
    public var arguments: [String] = []
    /// How a new version takes the place of the old one; nil for beside it, where both may run at once.
    public var order: UpdateRules.Order?
    /// So long a replica may take until it answers.
    public var loadMilliseconds: Int64 = 1_800_000

    // Of a runtime that is not known here.
    public var command: [String]?
    public var port: Int?
    public var health: String?
    /// Where the weights are in the container.
    public var mount: String?
    /// What the runtime calls the model; nil for its name here.
    public var called: String?

    public init() {}

    /// Of its weights; with `{replica}` in the name there is one for each.
    public var volumeName: String? { weights.map { "model-\($0)" } ?? volume }

    /// Nil for one that does not exist.
    public var profile: ServedModelRuntime? {
        guard runtime == ServedModelRuntime.custom else {
            return ServedModelRuntime.all.first { $0.name == runtime }
        }
        return ServedModelRuntime(
            name: runtime, title: "a custom runtime", image: image ?? "", ofWeights: [], ofFetch: [],
            arguments: command ?? [], port: port.flatMap { UInt16(exactly: $0) } ?? 0, health: health ?? "/",
            weightsPath: mount ?? ServedModelRuntime.weightsPath, called: called)
    }
}

/// What a definition has wrong.
public struct ServedModelFault: Hashable, Sendable {
    /// As it is written in the file.
    public var key: String
    public var message: String
    public var hint: String?

    public init(_ key: String, _ message: String, hint: String? = nil) {
        self.key = key
        self.message = message
        self.hint = hint
    }
}
