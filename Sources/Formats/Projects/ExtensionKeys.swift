// SPDX-License-Identifier: Apache-2.0

/// The keys of `x-hivemind`. Each mapping reads its own keys, and `RouteMapping` rejects all others.
enum ExtensionKeys {
    static let service: [String] = [
        ["routes"],
        [DockerSocketMapping.key, SecretVariableMapping.variablesKey, SecretVariableMapping.expandKey],
        [UnsetVariableMapping.key],
        AutomationMapping.keys,
        ReleaseMapping.keys,
        ["database"],
    ].flatMap { (keys: [String]) -> [String] in keys }
}
