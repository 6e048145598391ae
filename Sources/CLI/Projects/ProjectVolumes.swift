// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import Compose
internal import Model
internal import Parse

/// Volumes of a project by what they are called here: those it declares, and those that take the place of paths with nothing in them.
/// Pure.
struct ProjectVolumes: Sendable {
    /// A volume that is a path of the node: `driver_opts: {type: none, o: bind, device: /srv/data}`.
    struct Bound: Hashable, Sendable {
        var path: String
        var isReadOnly: Bool
    }

    /// By their names in the file.
    private(set) var names: [String: String] = [:]
    private(set) var bound: [String: Bound] = [:]
    private(set) var exports: [String: DriverOptions] = [:]
    /// The project's own, and those it takes from elsewhere.
    private(set) var own: [String] = []
    private(set) var external: [String] = []
    private(set) var findings: [KeyFinding] = []
    private var ofPaths: [String: String] = [:]

    /// - Parameter services: their names here, by those in the file.
    init(_ project: Project, app: String, services: [String: String], on ground: ProjectPlan.Ground) {
        for volume in project.volumes { add(volume, of: project) }
        var uses: [Use] = []
        for service in project.services {
            for mount in service.mounts {
                let source = mount.kind == .bind ? mount.source : mount.source.flatMap { bound[$0]?.path }
                guard let source, MountMapping.isVolume(source, on: ground) else { continue }
                uses.append(
                    Use(path: PathText.clean(source), service: services[service.name] ?? "", target: mount.target))
            }
        }
        name(uses, PathNames(app: app, directory: project.directory), ground.present)
    }

    /// The volume in place of a path.
    func name(ofPath path: String) -> String? { ofPaths[PathText.clean(path)] }

    private mutating func add(_ volume: Project.Volume, of project: Project) {
        let key = "volumes.\(volume.name)"
        if let driver = volume.driver, driver != "local" {
            findings.append(
                KeyFinding(
                    .refused, nil, "\(key).driver", "there is no volume driver `\(driver)`",
                    at: volume.place(of: "driver")))
        } else if let path = Self.bound(volume.driverOptions, in: project.directory) {
            bound[volume.name] = path
            findings.append(
                KeyFinding(
                    .honoured, nil, "\(key).driver_opts", "it is the path `\(path.path)`",
                    at: volume.place(of: "driver_opts")))
            return
        } else if !volume.driverOptions.isEmpty {
            let place = volume.place(of: "driver_opts")
            do throws(CLIError) {
                let options = try DriverOptions(volume.driverOptions)
                exports[volume.name] = options
                let message = "it is NFS `\(options.export.source)` on every node, and gets nothing of the image"
                findings.append(KeyFinding(.honoured, nil, "\(key).driver_opts", message, at: place))
                return
            } catch {
                let message = error.message + (error.hint.map { "; \($0)" } ?? "")
                findings.append(KeyFinding(.refused, nil, "\(key).driver_opts", message, at: place))
            }
        }
        names[volume.name] = volume.nameHere
        if volume.isExternal { external.append(volume.nameHere) } else { own.append(volume.nameHere) }
    }

    private static func bound(_ options: [String: String], in directory: String) -> Bound? {
        let flags = (options["o"] ?? "").split(separator: ",")
        guard let device = options["device"], ["none", "bind"].contains(options["type"] ?? "none"),
            flags.contains("bind") || flags.contains("rbind")
        else { return nil }
        return Bound(path: PathText.absolute(device, from: directory), isReadOnly: flags.contains("ro"))
    }
}

// MARK: - Paths

extension ProjectVolumes {
    /// A path that a service mounts, and there is nothing in it here.
    private struct Use {
        var path: String
        var service: String
        var target: String
    }

    /// `shop-data` and `shop-postgres-data` of `./postgres/data`.
    private struct PathNames {
        var app: String
        var directory: String

        func short(_ path: String) -> String { ObjectName.make("\(app)-\(PathText.name(of: path))") }

        func long(_ path: String, besides taken: Set<String> = []) -> String {
            let inner = path.hasPrefix("\(directory)/") ? String(path.dropFirst(directory.count + 1)) : path
            return ObjectName.make("\(app)-\(inner)", besides: taken)
        }
    }

    /// A short name where only one of the project's volumes would have it. What a service of the present release has keeps its name:
    /// its data is there, whatever the file has got since.
    private mutating func name(_ uses: [Use], _ names: PathNames, _ present: [ServiceSpec]) {
        var sharers: [String: Set<String>] = [:]
        for use in uses {
            sharers[names.short(use.path), default: []].insert(use.path)
            let there = present.first { $0.name == use.service }?.mounts.first { $0.target == use.target }
            guard ofPaths[use.path] == nil, case .volume(let name)? = there?.source else { continue }
            if name == names.short(use.path) || name == names.long(use.path) { ofPaths[use.path] = name }
        }
        var taken = Set(self.names.values)
        taken.formUnion(ofPaths.values)
        for use in uses where ofPaths[use.path] == nil {
            let short = names.short(use.path)
            guard sharers[short]?.count == 1, !taken.contains(short) else { continue }
            ofPaths[use.path] = short
            taken.insert(short)
        }
        for use in uses where ofPaths[use.path] == nil {
            let long = names.long(use.path, besides: taken)
            ofPaths[use.path] = long
            taken.insert(long)
        }
    }
}

extension Project.Volume {
    /// What it is called here: of `data-{replica}` each replica has its own.
    package var nameHere: String {
        // What is wrong with such a name is said where it is mounted.
        ReplicaVolumes.isOwn(realName) ? realName.lowercased().replacing("_", with: "-") : ObjectName.make(realName)
    }
}
