// SPDX-License-Identifier: Apache-2.0
internal import Compose
internal import Idioms
internal import Model

/// Reads `post_start` and `pre_stop`, which the Compose loader has brought into their long form.
enum HookMapping {
    static func hooks(_ key: String, of service: Project.Service, _ findings: inout [KeyFinding]) -> [LifecycleHook]? {
        var hooks: [LifecycleHook] = []
        for entry in service[key]?.list ?? [] {
            var hook: LifecycleHook = LifecycleHook(command: entry["command"]?.list?.compactMap(\.text) ?? [])
            (hook.user, hook.workingDirectory) = (entry["user"]?.text, entry["working_dir"]?.text.map(PathText.clean))
            hook.privileged = entry["privileged"]?.bool
            var variables: [String: String] = [:]
            for (name, value) in entry["environment"]?.map?.entries ?? [] { variables[name] = value.text }
            hook.environment = variables.nilIfEmpty
            hooks.append(hook)

            // Checked alone, so that a fault has the line of its hook.
            var alone: ServiceSpec = ServiceSpec(name: "hook", image: "hook", options: ContainerOptions())
            alone.options?.postStartHooks = [hook]
            for (_, fault) in Validation.faults(of: alone) {
                findings.append(KeyFinding(.refused, service.name, key, fault, at: entry.place))
            }
        }
        return hooks.nilIfEmpty
    }
}
