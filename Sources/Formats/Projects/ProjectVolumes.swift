// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import BaseText
internal import Compose
internal import Model
internal import Parse

/// Volumes of a project by what they are called here: those it declares, and those that take the place of empty, writable or large directories.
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
    /// Volumes of type tmpfs that only one container mounts, without their targets.
    private(set) var memory: [String: MountSpec] = [:]
    /// The project's own, and those it takes from elsewhere.
    private(set) var own: [String] = []
    private(set) var external: [String] = []
    private(set) var findings: [KeyFinding] = []
    private var ofPaths: [String: String] = [:]

    /// - Parameter services: their names here, by those in the file.
    init(_ project: Project, app: String, services: [String: String], on ground: ProjectPlan.Ground) {
        for volume in project.volumes { add(volume, of: project, on: ground) }
        separateSimilarNames(in: project, services: services, on: ground)
        var uses: [Use] = []
        for service in project.services {
            for mount in service.mounts {
                let source = mount.kind == .bind ? mount.source : mount.source.flatMap { bound[$0]?.path }
                guard let source, MountMapping.isRemote(source, on: ground), ground.files.kind(source) != .file else {
                    continue
                }
                let isVoid = ground.files.isVoid(source)
                let isReadOnly =
                    mount.isReadOnly || mount.kind != .bind && mount.source.flatMap { bound[$0] }?.isReadOnly == true
                let isWritten = !isReadOnly && !service.needsSeveralNodes
                guard isVoid || isWritten || MountMapping.smallFiles(in: source, on: ground) == nil else { continue }
                uses.append(
                    Use(
                        path: PathText.clean(source), service: services[service.name] ?? "", target: mount.target,
                        isVoid: isVoid, place: mount.place))
            }
        }
        let paths = PathNames(app: app, directory: project.directory)
        keepNames(uses, paths, ground)
        keepShortNames(uses, paths, ground)
        // Old apps have volumes only for empty directories. Those come first, so that they keep their names.
        name(uses.filter(\.isVoid), paths)
        name(uses, paths)
    }

    /// The volume in place of a path.
    func name(ofPath path: String) -> String? { ofPaths[PathText.clean(path)] }

    private mutating func add(_ volume: Project.Volume, of project: Project, on ground: ProjectPlan.Ground) {
        let key = "volumes.\(volume.name)"
        if let driver = volume.driver, driver != "local" {
            findings.append(
                KeyFinding(
                    .refused, nil, "\(key).driver", "volume driver `\(driver)` is not supported",
                    at: volume.place(of: "driver")))
        } else if let path = Self.bound(volume.driverOptions, in: project.directory) {
            bound[volume.name] = path
            findings.append(
                KeyFinding(
                    .honoured, nil, "\(key).driver_opts", "the volume is a bind mount of `\(path.path)`",
                    at: volume.place(of: "driver_opts")))
            return
        } else if volume.driverOptions["type"] == "tmpfs" {
            if addMemory(volume, of: project) { return }
        } else if !volume.driverOptions.isEmpty {
            let place = volume.place(of: "driver_opts")
            do throws(CLIError) {
                let options = try DriverOptions(volume.driverOptions)
                exports[volume.name] = options
                let message =
                    "NFS export `\(options.export.source)` is mounted on every node; the image's files are not "
                    + "copied into it"
                findings.append(KeyFinding(.honoured, nil, "\(key).driver_opts", message, at: place))
                return
            } catch {
                let message = error.message + (error.hint.map { "; \($0)" } ?? "")
                findings.append(KeyFinding(.refused, nil, "\(key).driver_opts", message, at: place))
            }
        }
        let name: String = Self.nameBeforeRename(of: volume, in: project, on: ground) ?? volume.nameHere
        names[volume.name] = name
        if volume.isExternal { external.append(name) } else { own.append(name) }
    }

    /// A renamed app keeps its volumes, whose names start with its former name.
    private static func nameBeforeRename(of volume: Project.Volume, in project: Project, on ground: ProjectPlan.Ground)
        -> String?
    {
        guard !volume.isExternal, volume.realName == "\(project.name)_\(volume.name)" else { return nil }
        return ground.formerNames.map { ObjectName.make("\($0)_\(volume.name)") }.first { name in
            ground.present.contains { $0.mounts.contains { $0.source == .volume(name) } }
        }
    }

    /// Docker keeps `a_b` and `a-b` apart, but both become `a-b` here. All but the first get a hash.
    /// A volume that already holds data keeps its name, with or without the hash.
    private mutating func separateSimilarNames(
        in project: Project, services: [String: String], on ground: ProjectPlan.Ground
    ) {
        var first: [String: Project.Volume] = [:]
        for volume in project.volumes.sorted(on: \.realName) where !volume.isExternal {
            guard let name = names[volume.name], !ReplicaVolumes.isOwn(name) else { continue }
            let separate: String = ObjectName.make(volume.realName, besides: [name])
            if ground.volumes.contains(separate) {
                if first[name] == nil, let index = own.firstIndex(of: name) { own.remove(at: index) }
                names[volume.name] = separate
                own.append(separate)
                continue
            }
            guard let other = first[name], other.realName != volume.realName else {
                first[name] = volume
                continue
            }
            let isMounted: Bool = project.services.contains { service in
                let deployed: ServiceSpec? = ground.present.first { $0.name == services[service.name] }
                return service.mounts.contains {
                    $0.source == volume.name && deployed?.volume(at: PathText.clean($0.target)) == name
                }
            }
            // After `down`, no release shows which of the two has used the volume.
            let isShared: Bool = isMounted || ground.present.isEmpty && ground.volumes.contains(name)
            let message: String =
                isShared
                ? "shares the volume `\(name)` with `\(other.name)`; to separate them, set another `name`"
                : "the volume is named `\(separate)`, because `\(other.name)` has the name `\(name)`"
            findings.append(KeyFinding(.changed, nil, "volumes.\(volume.name)", message, at: volume.place))
            guard !isShared else { continue }
            names[volume.name] = separate
            own.append(separate)
        }
    }

    /// - Returns: false if it has to be an ordinary volume, because a tmpfs belongs to one container.
    private mutating func addMemory(_ volume: Project.Volume, of project: Project) -> Bool {
        var (uses, hasSubPath): (Int, Bool) = (0, false)
        for service in project.services {
            let isLent: Bool = project.services.contains { other in
                (other["volumes_from"]?.list ?? []).contains { $0.text?.prefix { $0 != ":" } == service.name[...] }
            }
            for mount in service.mounts where mount.kind == .volume && mount.source == volume.name {
                uses += max(1, service.replicas) + (isLent ? 1 : 0)
                hasSubPath = hasSubPath || mount.subpath != nil
            }
        }
        var finding: KeyFinding = KeyFinding(
            .changed, nil, "volumes.\(volume.name).driver_opts",
            "the volume is stored on disk without its mount options, and keeps its data, because a tmpfs cannot be shared",
            at: volume.place(of: "driver_opts"))
        defer { findings.append(finding) }
        guard uses <= 1, !hasSubPath else { return false }
        do throws(CLIError) {
            // A volume does not have the restrictions of a service's `tmpfs`.
            let tmpfs: TmpfsMapping = try TmpfsMapping(
                target: "/", options: "exec,suid,dev,\(volume.driverOptions["o"] ?? "")")
            memory[volume.name] = tmpfs.mount
            finding.message =
                (["the container gets an empty tmpfs; the image's files are not copied into it"] + tmpfs.changes)
                .joined(separator: "; ")
        } catch { (finding.verdict, finding.message) = (.refused, error.message) }
        return true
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
    /// A path that a service mounts, and that becomes a volume.
    private struct Use {
        var path: String
        var service: String
        var target: String
        var isVoid: Bool
        var place: Place
    }

    /// `shop-data` and `shop-postgres-data` of `./postgres/data`.
    struct PathNames {
        var app: String
        var directory: String

        func short(_ path: String) -> String { ObjectName.make("\(app)-\(PathText.name(of: path))") }

        /// A path outside the project goes by its last two components, so that the name is the same in every checkout.
        func long(_ path: String, besides taken: Set<String> = []) -> String {
            let parts = path.splitBytes(at: "/").filter { !$0.isEmpty }
            let inside = "\(path)/".hasBytePrefix("\(directory)/")
            let inner = inside ? parts.dropFirst(directory.splitBytes(at: "/").count { !$0.isEmpty }) : parts.suffix(2)
            return ObjectName.make("\(app)-\(inner.joined(separator: "/"))", besides: taken)
        }

    }

    /// A volume that the current release mounts keeps its name, because it holds the data. So does a
    /// volume that exists under the path's long name.
    private mutating func keepNames(_ uses: [Use], _ names: PathNames, _ ground: ProjectPlan.Ground) {
        for use in uses where ofPaths[use.path] == nil {
            let there = ground.present.first { $0.name == use.service }?.mounts.first { $0.target == use.target }
            guard case .volume(let name)? = there?.source else { continue }
            let short = names.short(use.path)
            // An outside path was named after its place in the checkout that deployed it.
            let isMoved =
                !use.path.hasBytePrefix("\(names.directory)/") && !self.names.values.contains(name)
                && name.hasPrefix("\(names.app)-") && name.hasSuffix(short.dropFirst(names.app.count))
            if name == short || isMoved || names.former(use.path).contains(name) { ofPaths[use.path] = name }
        }
        for use in uses where ofPaths[use.path] == nil {
            let taken = Set(self.names.values).union(ofPaths.values)
            ofPaths[use.path] = names.former(use.path).first {
                $0 != names.short(use.path) && ground.volumes.contains($0) && !taken.contains($0)
            }
        }
    }

    /// A volume got its short name while one path had it, and a later path with the same last name got a long one. Without a
    /// release, as after `down`, the volume belongs to the only path that has no volume yet.
    private mutating func keepShortNames(_ uses: [Use], _ names: PathNames, _ ground: ProjectPlan.Ground) {
        let groups: [String: [Use]] = Dictionary(grouping: uses.filter { ofPaths[$0.path] == nil }) {
            names.short($0.path)
        }
        let taken: Set<String> = Set(self.names.values).union(ofPaths.values)
        for (short, group) in groups.sorted(on: \.key)
        where ground.volumes.contains(short) && !taken.contains(short) {
            let paths: [String] = Set(group.map(\.path)).sorted()
            if paths.count == 1 { ofPaths[paths[0]] = short }
            // The only empty directory has always got this name, and `name` gives it again.
            guard paths.count > 1, Set(group.filter(\.isVoid).map(\.path)).count != 1 else { continue }
            let renames: [String] = paths.map { "`hivemind volume rename \(short) \(names.long($0))` for `\($0)`" }
            findings.append(
                KeyFinding(
                    .refused, nil, "volumes",
                    "the existing volume `\(short)` may hold the data of several mounted directories; give it to one "
                        + "of them, or delete it: \(renames.joined(separator: ", or "))", at: group[0].place))
        }
    }

    /// A short name where only one of the project's volumes would have it.
    private mutating func name(_ uses: [Use], _ names: PathNames) {
        var sharers: [String: Set<String>] = [:]
        for use in uses { sharers[names.short(use.path), default: []].insert(use.path) }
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
        ReplicaVolumes.isOwn(realName) ? ObjectName.replicaVolume(realName) : ObjectName.make(realName)
    }
}
