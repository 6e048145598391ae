// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import ArgumentParser
package import Console
package import Model
internal import Parse

/// All flags that make a service. Each command has their groups side by side: reading flags takes some five times as long
/// for every group around them.
@dynamicMemberLookup
package struct ServiceFlags: Sendable {
    package var options: ServiceOptions
    package var docker: DockerOptions
    package var health: HealthOptions
    var container: ContainerFlags
    /// Of an app alone: a job has no releases.
    package var update: UpdateRules?
    var beforeRelease: ReleaseCommand?

    package init(
        options: ServiceOptions, docker: DockerOptions, health: HealthOptions, container: ContainerFlags,
        update: UpdateRules? = nil, beforeRelease: ReleaseCommand? = nil
    ) {
        self.options = options
        self.docker = docker
        self.health = health
        self.container = container
        self.update = update
        self.beforeRelease = beforeRelease
    }

    package subscript<Value>(dynamicMember path: WritableKeyPath<ServiceOptions, Value>) -> Value {
        get { options[keyPath: path] }
        set { options[keyPath: path] = newValue }
    }

    /// - Throws: `CLIError` with `.usage` naming the flag and what is wrong with its value.
    package func spec(name: String, command: [String], terminal: Terminal) throws -> ServiceSpec {
        var spec = try options.spec(name: name, command: command, docker, health, terminal: terminal)
        spec.options = try container.options()
        if let lifted = Confinement.lifted(by: docker.securityOpt) {
            spec.options = spec.options ?? ContainerOptions()
            spec.options?.unconfined = lifted
        }
        spec.resources.reservedDevices = try container.reservations()
        spec.aliases = container.alias.nilIfEmpty
        spec.networks = container.networkNames.nilIfEmpty
        spec.dependsOn = try container.dependencies()
        spec.update = update
        spec.identity = container.identity?.role
        spec.beforeRelease = beforeRelease
        return spec
    }

    /// - Parameter words: what other flags say of it.
    /// - Throws: `.usage` when there is anything that says what a Compose file says. Its environment files alone go with one.
    package func refuseBesideProject(_ words: [String], _ terminal: Terminal) throws {
        var others = self
        others.envFile = []
        guard try words.isEmpty && ServiceChange(others, command: [], terminal: terminal).isEmpty else {
            throw CLIError.usage(
                "service flags cannot be combined with a Compose file",
                hint: "put the settings in a second Compose file: -f compose.yaml -f override.yaml")
        }
    }
}
