// SPDX-License-Identifier: Apache-2.0
internal import ArgumentParser
internal import Model

/// All flags that make a service. Each command has their groups side by side: reading flags takes some five times as long
/// for every group around them.
@dynamicMemberLookup
struct ServiceFlags: Sendable {
    var options: ServiceOptions
    var docker: DockerOptions
    var health: HealthOptions
    var container: ContainerFlags
    /// Of an app alone: a job has no releases.
    var update: UpdateRules?
    var beforeRelease: ReleaseCommand?

    subscript<Value>(dynamicMember path: WritableKeyPath<ServiceOptions, Value>) -> Value {
        get { options[keyPath: path] }
        set { options[keyPath: path] = newValue }
    }

    /// - Throws: `CLIError` with `.usage` naming the flag and what is wrong with its value.
    func spec(name: String, command: [String], terminal: Terminal) throws -> ServiceSpec {
        var spec = try options.spec(name: name, command: command, docker, health, terminal: terminal)
        spec.options = try container.options()
        if let lifted = Confinement.lifted(by: docker.securityOpt) {
            spec.options = spec.options ?? ContainerOptions()
            spec.options?.unconfined = lifted
        }
        spec.resources.reservedDevices = try container.reservations()
        spec.aliases = container.alias.isEmpty ? nil : container.alias
        spec.dependsOn = try container.dependencies()
        spec.update = update
        spec.identity = container.identity?.role
        spec.beforeRelease = beforeRelease
        return spec
    }

    /// - Parameter words: what other flags say of it.
    /// - Throws: `.usage` when there is anything that says what a Compose file says. Its environment files alone go with one.
    func refuseBesideProject(_ words: [String], _ terminal: Terminal) throws {
        var others = self
        others.envFile = []
        guard try words.isEmpty && ServiceChange(others, command: [], terminal: terminal).isEmpty else {
            throw CLIError.usage(
                "a Compose file says itself what runs: flags of a service do not go with it",
                hint: "write them into a second file: -f compose.yaml -f here.yaml")
        }
    }
}
