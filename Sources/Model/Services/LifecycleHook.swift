// SPDX-License-Identifier: Apache-2.0

/// An entry of `post_start` or `pre_stop` in a Compose file. Omitted settings are those of the container.
public struct LifecycleHook: Hashable, Codable, Sendable {
    public static let countMax: Int = 20

    public var command: [String]
    public var user: String?
    public var workingDirectory: String?
    /// Added to the container's variables.
    public var environment: [String: String]?
    /// Grants all capabilities, as `docker exec --privileged` does.
    public var privileged: Bool?

    public init(command: [String]) { self.command = command }
}

extension ContainerOptions {
    public var hasPrivilegedHook: Bool {
        ((postStartHooks ?? []) + (preStopHooks ?? [])).contains { $0.privileged == true }
    }
}

extension ServiceSpec {
    /// Prepares the spec for a container that runs another command once. Hooks and declarations belong to the replicas.
    mutating func removeAutomation() {
        automation = nil
        routes = nil
        options?.postStartHooks = nil
        options?.preStopHooks = nil
        if options?.isEmpty == true { options = nil }
    }
}

extension Validation {
    static func hooks(_ given: [LifecycleHook]?, _ field: String, _ faults: inout SpecFaults) -> [LifecycleHook]? {
        guard let given, !given.isEmpty else { return nil }
        if given.count > LifecycleHook.countMax {
            faults.add(field, "has \(given.count) entries, more than \(LifecycleHook.countMax)")
        }
        var hooks: [LifecycleHook] = []
        for var hook in given.prefix(LifecycleHook.countMax) {
            if hook.command.isEmpty { faults.add(field, "a hook has no command") }
            checkArguments(hook.command, "\(field).command", &faults)
            checkPairs(hook.environment ?? [:], "\(field).environment", valueBytesMax: 64 << 10, &faults)
            if let user = hook.user, let fault = userFault(user) { faults.add("\(field).user", fault) }
            if let path = hook.workingDirectory {
                hook.workingDirectory = absolute(path, "\(field).working_directory", &faults)
            }
            if hook.environment?.isEmpty == true { hook.environment = nil }
            if hook.privileged == false { hook.privileged = nil }
            hooks.append(hook)
        }
        return hooks
    }
}
