// SPDX-License-Identifier: Apache-2.0
package import APIClient
package import APIModel
package import ArgumentParser
package import Console
package import Model
internal import Projects

/// On lists that `docker compose` has for some services of a project.
package struct ProjectServices: ParsableArguments {
    @Argument(help: .hidden) package var services: [String] = []

    package init() {}

    /// What a command line in the words of `docker compose` is about.
    /// - Returns: nil for other command lines, which are about the whole cluster.
    package func use(_ client: Client, _ terminal: Terminal) async throws -> ProjectUse? {
        guard terminal.project != nil else {
            guard let first = services.first else { return nil }
            throw CLIError.usage(
                "unexpected argument `\(first)`", hint: "remove the argument: this command lists everything")
        }
        return try await ProjectUse(services, client, terminal)
    }
}

/// The images, volumes and events that are of a project's services. What others have stays out of sight, as with Docker.
package struct ProjectUse: Sendable {
    private let app: String
    private let namespace: String
    /// Those that are there, stopped ones too; only the chosen ones where some are.
    private let services: [ServiceView]
    /// Names of the chosen ones; nil for the project as a whole.
    private let chosen: Set<String>?
    /// Of the file: they are the project's also when its app is gone.
    private let declaredVolumes: Set<String>

    /// - Parameter names: of services as the file has them; none for all.
    /// - Throws: a usage error for a service that there is not.
    init(_ names: [String], _ client: Client, _ terminal: Terminal) async throws {
        let app = try LocalProject.required(terminal)
        var there: [ServiceView] = []
        do {
            let view = try await client.call(AppAPI.get, app)
            there = view.value.services
        } catch  where error.hasExit(.notFound) {
            // It is down.
        }
        let known = LocalProject.services(terminal)
        var chosen: Set<String> = []
        for name in names {
            let own = ObjectName.make(name)
            guard known[name] != nil || there.contains(where: { $0.name == own }) else {
                throw CLIError.usage(
                    "project `\(app)` has no service `\(name)`",
                    hint: "use one of: \(known.keys.sorted().joined(separator: ", "))")
            }
            chosen.insert(own)
        }
        self.app = app
        namespace = client.namespace ?? ObjectKey.defaultNamespace
        services = names.isEmpty ? there : there.filter { chosen.contains($0.name) }
        self.chosen = names.isEmpty ? nil : chosen
        declaredVolumes = names.isEmpty ? LocalProject.volumes(terminal) : []
    }

    package func images(_ all: [ImageSummary]) -> [ImageSummary] {
        var used: Set<ImageSummary> = []
        for service in services {
            let names = Self.fullNames(service.spec.image)
            let named = all.filter { names.contains($0.name) }
            // Its name may lead to another image by now, or to none.
            used.formUnion(named.isEmpty ? all.filter { $0.digest == service.imageDigest } : named)
        }
        return all.filter { used.contains($0) }
    }

    package func volumes(_ all: [VolumeView]) -> [VolumeView] {
        all.filter { volume in
            guard volume.namespace == namespace else { return false }
            return isDeclared(volume.name) || services.contains { Self.mounts($0.spec, volume.name) }
        }
    }

    /// - Parameter tasks: ids of those that were the project's before: an event may say no more of a task.
    package func concerns(_ event: EventView, tasks: inout Set<String>) -> Bool {
        guard event.namespace == namespace else { return false }
        switch event.kind {
        case "app": return chosen == nil && event.name == app
        case "service":
            let parts = event.name.split(separator: "/").map(String.init)
            return parts.count == 2 && parts[0] == app && isChosen(parts[1])
        case "task":
            if case .task(let task) = event.object, task.app == app, isChosen(task.service) { tasks.insert(event.name) }
            let isMine = tasks.contains(event.name)
            if event.change == .deleted { tasks.remove(event.name) }
            return isMine
        case "volume":
            return isDeclared(event.name) || services.contains { Self.mounts($0.spec, event.name) }
        case "config": return chosen == nil && event.name.hasPrefix("\(app).")
        default: return false
        }
    }

    private func isDeclared(_ volume: String) -> Bool {
        declaredVolumes.contains { ReplicaVolumes.stands($0, for: volume) }
    }

    private func isChosen(_ service: String) -> Bool { chosen?.contains(service) ?? true }

    /// As nodes may write the name of an image that is given in short.
    private static func fullNames(_ image: String) -> Set<String> {
        let last = image.split(separator: "/").last ?? ""
        let full = last.contains(":") ? image : "\(image):latest"
        return [full, "docker.io/\(full)", "docker.io/library/\(full)"]
    }

    /// Also what a replica had before there were fewer.
    private static func mounts(_ spec: ServiceSpec, _ volume: String) -> Bool {
        spec.mounts.contains { mount in
            guard case .volume(let name) = mount.source else { return false }
            return name == volume || ReplicaVolumes.replica(of: volume, named: name) != nil
        }
    }
}
