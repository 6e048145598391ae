// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import CommandSupport
internal import Compose
internal import Console
internal import Model
internal import Projects

/// The app that `down` deletes. An app from git has no local Compose file, so `down NAME` and `down -p NAME` also work without one.
struct DownTarget {
    let name: String
    let current: CurrentApp?
    /// Nil without a Compose file.
    let project: Project?

    static func find(_ options: ProjectOptions, _ client: Client, _ terminal: Terminal) async throws -> DownTarget {
        if let named: DownTarget = try await byName(options, client, terminal) { return named }
        let project: Project = try options.loadNames(terminal)
        let name: String = ObjectName.make(project.name)
        return DownTarget(name: name, current: try await CurrentApp.find(name, client), project: project)
    }

    /// The mounted volumes that are named as a Compose file would name its own.
    var prefixedVolumes: [String] {
        (current?.services ?? []).flatMap(\.mounts).compactMap { (mount: MountSpec) -> String? in
            guard case .volume(let volume) = mount.source, volume.hasPrefix("\(name)-") else { return nil }
            return volume
        }
    }

    /// Whether the folder has only a Dockerfile, and the app has settings that the next `up` could not give it again.
    var hasSettingsOnlyInCluster: Bool {
        guard project?.isLoneDockerfile == true, let current, let deployed = current.services.first else {
            return false
        }
        let bare: ServiceSpec = ServiceSpec(name: deployed.name, image: deployed.image)
        let fields: [Bool] = [
            deployed.environment != bare.environment, deployed.resources != bare.resources,
            deployed.command != nil, deployed.entrypoint != nil, deployed.replicas != bare.replicas,
            deployed.placement != nil, deployed.automation != nil, !deployed.fileKeys.isEmpty,
            deployed.mounts.contains { !current.isOfImage($0, deployed.name) },
        ]
        return fields.contains(true)
    }

    private static func byName(_ options: ProjectOptions, _ client: Client, _ terminal: Terminal) async throws
        -> DownTarget?
    {
        let words: [String] = [options.directory, options.projectName].compactMap { $0 }
        guard options.file.isEmpty, options.envFile.isEmpty, options.projectDirectory == nil, words.count == 1,
            ObjectName.make(words[0]) == words[0]
        else { return nil }
        let name: String = words[0]
        let path: String = terminal.absolutePath(name)
        var search: ProjectOptions = options
        if LocalFiles.real.kind(path) != .directory { search.directory = nil }
        let nearest: Project? = try load(search, terminal)
        if let nearest, options.directory == nil || !path.hasPrefix("\(nearest.directory)/") { return nil }
        // In Docker Compose, `down SERVICE` removes only that service, so it must not delete an app of the same name.
        if search.directory == nil, nearest?.services.contains(where: { $0.name == name }) == true { return nil }
        guard let current: CurrentApp = try await CurrentApp.find(name, client) else { return nil }
        // The word may also mean a service or a subdirectory of the surrounding project.
        if let nearest, ObjectName.make(nearest.name) != name {
            throw CLIError.usage(
                "`\(name)` is an app, but the Compose file in `\(nearest.directory)` describes `\(nearest.name)`",
                hint:
                    "run `hivemind rm \(name)\(client.namespaceFlag)` to delete the first, or "
                    + "`hivemind down\(client.namespaceFlag)` to delete the second"
            )
        }
        return DownTarget(name: name, current: current, project: nearest)
    }

    /// Nil if there is no Compose file, and `options` names no folder with a Dockerfile.
    private static func load(_ options: ProjectOptions, _ terminal: Terminal) throws -> Project? {
        var request: ComposeRequest = try options.request(terminal)
        request.isForNames = true
        do { return try request.load(options.directory == nil ? LocalFiles.real.access : request.localFiles) } catch {
            guard error.faults.allSatisfy({ $0.code == .noProject }) else {
                throw CLIError.faults(error)
            }
            return nil
        }
    }
}
