// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import BaseText
internal import Compose
internal import Model
internal import Parse

/// Mounts of one service. On one machine a path is that path; to other nodes small files travel with the app, and a directory that
/// is empty, writable or large becomes a volume.
struct MountMapping: Sendable {
    let app: String
    let service: String
    let needsSeveralNodes: Bool
    /// The targets of all mounts of the service.
    let targets: [String]
    let known: ProjectVolumes
    let ground: ProjectPlan.Ground
    private(set) var mounts: [MountSpec] = []
    private(set) var secrets: [FileSpec] = []
    private(set) var configs: [FileSpec] = []
    private(set) var files: [ProjectPlan.GivenFile] = []
    private(set) var directories: [String] = []
    private(set) var volumes: [String] = []
    private(set) var anonymous: [AnonymousVolume] = []
    private(set) var directoryMounts: [DirectoryMount] = []
    private(set) var binds: [DeployedParts.Bind] = []
    private(set) var dockerSockets: [Project.Mount] = []
    /// What says which files are mounted by themselves: a container sees such a file, and not another one that an editor puts in its
    /// place.
    private(set) var fileMarks: [String] = []

    /// Of one directory.
    private static let filesMax = 50
    private static let textBytesMax = 1 << 20
    private static let limits =
        "the limit is \(textBytesMax >> 10) KiB for text and \(Validation.secretBytesMax >> 10) KiB for other files"
    /// Where the node has its own of these, they mean the same everywhere.
    private static let common = [
        "/etc/localtime", "/etc/timezone", "/proc", "/sys", "/dev", "/lib/modules", "/etc/machine-id",
    ]

    init(
        app: String, service: String, needsSeveralNodes: Bool, targets: [String], known: ProjectVolumes,
        ground: ProjectPlan.Ground
    ) {
        self.app = app
        self.service = service
        self.needsSeveralNodes = needsSeveralNodes
        self.targets = targets.map(PathText.clean)
        self.known = known
        self.ground = ground
    }

    /// Targets of the directories that must be imported into a volume first.
    var unimported: Set<String> = []

    typealias Verdict = (verdict: KeyFinding.Verdict, message: String)

    /// - Parameters:
    ///   - service: as it is called here.
    ///   - mode: of memory, in octal.
    /// - Returns: what is not as the mount says.
    mutating func add(_ mount: Project.Mount, of service: String, mode: String? = nil) -> [Verdict] {
        let count = mounts.count
        var mount: Project.Mount = mount
        if mount.kind == .bind { mount.source = mount.source.map(PathText.clean) }
        var verdicts: [Verdict] = []
        if let verdict = take(mount, of: service, mode: mode) { verdicts.append(verdict) }
        guard mounts.count > count else { return verdicts }
        switch mounts[count].source {
        case .bind:
            let propagation: MountPropagation? = MountPropagation(rawValue: mount.propagation ?? "rprivate")
            if propagation == nil { verdicts.append((.refused, "unknown propagation `\(mount.propagation ?? "")`")) }
            mounts[count].propagation = propagation == .rprivate ? nil : propagation
            if mount.recursion == "disabled" { mounts[count].flags = [MountFlags.nonRecursive] }
            if mount.recursion == "readonly" { mounts[count].flags = [MountFlags.recursiveReadOnly] }
        case .volume where mount.kind == .volume && known.bound[mount.source ?? ""] == nil:
            mounts[count].noCopy = mount.staysEmpty ? true : nil
            mounts[count].subPath = mount.subpath
        case .volume, .tmpfs, .nfs, .emptyDirectory: break
        }
        return verdicts
    }

    private mutating func take(_ mount: Project.Mount, of service: String, mode: String?) -> Verdict? {
        switch mount.kind {
        case .volume:
            if let source = mount.source, let options = known.exports[source] {
                var export = options.export
                if let part = mount.subpath { export.path = PathText.clean("/\(export.path)/\(part)") }
                let isReadOnly = mount.isReadOnly || options.isReadOnly
                mounts.append(MountSpec(source: .nfs(export), target: mount.target, readOnly: isReadOnly))
                return nil
            }
            if var memory = known.memory[mount.source ?? ""] {
                (memory.target, memory.readOnly) = (mount.target, memory.readOnly || mount.isReadOnly)
                mounts.append(memory)
                return nil
            }
            if let source = mount.source, let path = known.bound[source] {
                var mount = mount
                if let fault = mount.subpath.flatMap(SubPath.fault) { return (.refused, "the subpath \(fault)") }
                mount.source = mount.subpath.map { PathText.clean("\(path.path)/\($0)") } ?? path.path
                mount.isReadOnly = mount.isReadOnly || path.isReadOnly
                // As in Docker: such a path has to be there.
                mount.makesSource = false
                return bind(mount)
            }
            if let name = mount.source.flatMap({ known.names[$0] }) {
                append(.volume(name), mount)
                return nil
            }
            let family = AnonymousVolume(app: app, service: service, target: mount.target)
            let (name, replaced) = family.choose(on: ground)
            anonymous.append(family)
            volumes.append(name)
            append(.volume(name), mount)
            return replaced.map {
                (.changed, "a new anonymous volume `\(name)` is mounted; the previous data stays in volume `\($0)`")
            }
        case .tmpfs:
            append(TmpfsMapping.source(bytes: mount.sizeBytes.map(Int64.init)), mount)
            guard let mode else { return nil }
            do throws(CLIError) {
                mounts[mounts.count - 1].mode = try MountParser.mode(mode) { .usage($0) }
                return nil
            } catch { return (.refused, error.message) }
        case .bind: return bind(mount)
        case .image, .npipe, .cluster: return (.refused, "mounts of type `\(mount.kind.rawValue)` are not supported")
        }
    }

    private mutating func append(_ source: MountSpec.Source, _ mount: Project.Mount) {
        mounts.append(MountSpec(source: source, target: mount.target, readOnly: mount.isReadOnly))
    }

    private mutating func bind(_ mount: Project.Mount) -> Verdict? {
        guard let source = mount.source else { return (.refused, "the bind mount has no source") }
        if source.hasSuffix("/docker.sock") {
            dockerSockets.append(mount)
            return nil
        }
        let entry = DeployedParts.Bind(
            service: service, source: source, target: PathText.clean(mount.target), isReadOnly: mount.isReadOnly)
        binds.append(entry)
        if let parts: DeployedParts.Mounted = ground.deployed.binds[entry] {
            (mounts, secrets, configs) = (mounts + parts.mounts, secrets + parts.secrets, configs + parts.configs)
            return (.honoured, "stays as it was deployed")
        }
        if let absent = ground.absent { return bind(mount, source, without: absent) }
        if let folder = ground.uploaded, !"\(source)/".hasBytePrefix("\(folder)/") {
            return bind(mount, source, without: folder)
        }
        let kind = ground.files.kind(source)
        if ground.mountsDirectly(source) || Self.isCommon(source) {
            if kind == .missing {
                guard mount.makesSource else { return (.refused, "`\(source)` does not exist") }
                directories.append(source)
            }
            if kind == .file, !Self.isCommon(source), let number = ground.files.number(source) {
                fileMarks.append("\(source) \(number)")
            }
            append(.bind(source), mount)
            return nil
        }
        if let name = known.name(ofPath: source), ground.files.isVoid(source) {
            volumes.append(name)
            append(.volume(name), mount)
            let why =
                kind == .missing ? "the path does not exist on this machine" : "the directory is empty on this machine"
            return (.changed, "\(why), so volume `\(name)` is mounted instead")
        }
        switch kind {
        case .missing: return (.refused, "`\(source)` does not exist")
        case .file:
            guard let file = try? ground.files.read(source), add(file, source, mount.target) else {
                return (
                    .refused,
                    "`\(source)` is too large to copy to the nodes (\(Self.limits)); mount its directory instead, "
                        + "and copy the directory into a volume with `hivemind volume import`"
                )
            }
            let advice = mount.isReadOnly ? "" : "; writes to it fail, so mount its directory if you need them"
            return (.changed, "the file is copied to the nodes and mounted read-only\(advice)")
        case .directory:
            var mount = mount
            mount.target = PathText.clean(mount.target)
            guard let found = Self.smallFiles(in: source, on: ground) else { return bind(mount, large: source) }
            return bind(mount, source, files: found)
        }
    }

    /// A directory that is too large to go with a release is mounted once the user has imported it.
    private mutating func bind(_ mount: Project.Mount, large source: String) -> Verdict {
        if let found = ground.files.survey(source, Self.filesMax), let link = found.strayLink,
            Self.read(found.files, in: source, on: ground) != nil
        {
            return (.refused, "the link `\(link)` is broken or leaves the directory; replace it with a file")
        }
        let name = known.name(ofPath: source) ?? app
        let isPlain = source.utf8.allSatisfy { (45...57).contains($0) || (65...90).contains($0 & ~32) || $0 == 95 }
        let command = "hivemind volume import \(name) \(isPlain ? source : source.singleQuoted)"
        let deployed = ground.present.flatMap(\.mounts).contains { $0.source == .volume(name) }
        guard deployed || ground.volumes.contains(name) else {
            unimported.insert(mount.target)
            let isInUse = ground.present.flatMap(\.mounts).contains { present in
                if case .bind = present.source { present.target == mount.target } else { false }
            }
            // Plain command: it is part of the message.
            let first = isInUse ? "run `hivemind app stop \(app)` so that the copy misses no write, " : ""
            return (
                .refused,
                "the directory is unreadable or too large for a release (\(Self.filesMax) files, each up to "
                    + "\(Self.textBytesMax >> 10) KiB of text or \(Validation.secretBytesMax >> 10) KiB of other data); "
                    + "\(first)copy it into a volume, then deploy again: `\(command)`"
            )
        }
        // Such a volume was not imported. It has the files of the last release, which would run on.
        let isCopied: Bool = ground.present.contains { spec in
            spec.volume(at: mount.target) == name
                && (spec[.config] + spec[.secret]).contains { $0.copied == true && $0.path(below: mount.target) != nil }
        }
        if isCopied {
            return (
                .refused,
                "the directory is now unreadable or too large for a release; make it smaller, or "
                    + "mount `\(name)` as an external volume and replace its files with `\(command) --stop`"
            )
        }
        volumes.append(name)
        append(.volume(name), mount)
        return (
            .changed,
            "volume `\(name)` is mounted instead; the directory is too large for a release, so changes to it are not "
                + "deployed. To replace all files in the volume, run `\(command) --stop`"
        )
    }

    private mutating func bind(
        _ mount: Project.Mount, _ source: String, files all: [(path: String, content: [UInt8])]
    ) -> Verdict {
        // A mount inside this one hides the files below it.
        let inner = targets.filter { $0.hasBytePrefix("\(mount.target)/") }
        let found = all.filter { file in !inner.contains { "\(mount.target)/\(file.path)/".hasBytePrefix("\($0)/") } }
        let count = found.count == 1 ? "1 file is copied" : "\(found.count) files are copied"
        let holder = volume(holdingWritesTo: mount, files: found.map(\.path))
        let volume = holder == nil && !needsSeveralNodes ? known.name(ofPath: source) : nil
        let before = (configs: configs.count, secrets: secrets.count)
        for file in found { _ = add(file.content, "\(source)/\(file.path)", "\(mount.target)/\(file.path)") }
        if let holder {
            return (.changed, "\(count) to the nodes and mounted read-only; new files are stored in volume `\(holder)`")
        }
        let kept = imageVolumes(below: mount.target)
        directoryMounts.append(
            DirectoryMount(service: service, target: mount.target, isReadOnly: mount.isReadOnly, imageVolumes: kept))
        defer { mounts += kept }
        guard let volume else {
            // The files are mounted one by one on top of it.
            mounts.append(MountSpec(source: .tmpfs(sizeBytes: nil), target: mount.target, readOnly: true, mode: "755"))
            let rest = mount.isReadOnly ? "" : "; writes fail because the service's replicas must run on several nodes"
            return (.changed, "\(count) to the nodes and mounted read-only\(rest)")
        }
        for index in configs.indices.dropFirst(before.configs) { configs[index].copied = true }
        for index in secrets.indices.dropFirst(before.secrets) { secrets[index].copied = true }
        volumes.append(volume)
        append(.volume(volume), mount)
        guard !mount.isReadOnly else {
            return (.changed, "volume `\(volume)` is mounted instead, because another mount writes to this directory")
        }
        return (
            .changed,
            "volume `\(volume)` is mounted instead and keeps the container's writes; \(count) into it, except files "
                + "that a container has changed. All replicas run on that volume's node; add `:ro` if the service "
                + "does not write here"
        )
    }

    /// The files below a directory, or nil when they do not fit into a release.
    static func smallFiles(in directory: String, on ground: ProjectPlan.Ground) -> [(path: String, content: [UInt8])]? {
        ground.files.files(below: directory, most: filesMax).flatMap { read($0, in: directory, on: ground) }
    }

    private static func read(_ paths: [String], in directory: String, on ground: ProjectPlan.Ground)
        -> [(path: String, content: [UInt8])]?
    {
        var files: [(path: String, content: [UInt8])] = []
        for path in paths {
            guard let content = try? ground.files.read("\(directory)/\(path)"),
                content.count <= (isText(content) ? textBytesMax : Validation.secretBytesMax)
            else { return nil }
            files.append((path, content))
        }
        return files
    }

    private static func isText(_ content: [UInt8]) -> Bool {
        // A C string ends at the first zero. In this unoptimized module, `contains(0)` would take seconds.
        String(validating: content, as: UTF8.self)?.withCString { String(cString: $0).utf8.count } == content.count
    }

    /// Of a project that came without its directory.
    private mutating func bind(_ mount: Project.Mount, _ source: String, without absent: String) -> Verdict? {
        guard source != absent, !source.hasPrefix("\(absent)/") else {
            return (
                .refused,
                "`\(source)` is in the project directory, but only the Compose file was uploaded; use a named "
                    + "volume, upload the whole folder, or deploy with `hivemind up`"
            )
        }
        append(.bind(source), mount)
        return Self.isCommon(source) ? nil : (.changed, "the path is mounted from each node that runs the service")
    }

    /// Whether a path is of this machine, and the service may run on another one.
    static func isRemote(_ path: String, on ground: ProjectPlan.Ground) -> Bool {
        !ground.mountsDirectly(path) && ground.absent == nil && !path.hasSuffix("/docker.sock") && !isCommon(path)
    }

    static func isCommon(_ path: String) -> Bool {
        !path.hasPrefix(Laptop.root) && common.contains { path == $0 || path.hasPrefix("\($0)/") }
    }

    /// - Returns: false when it has no room anywhere.
    private mutating func add(_ content: [UInt8], _ path: String, _ target: String) -> Bool {
        // A config is text; other bytes are kept as a secret is.
        let isText = Self.isText(content)
        guard content.count <= (isText ? Self.textBytesMax : Validation.secretBytesMax) else { return false }
        // `MountedFileNames` replaces it once all files are known.
        let name = "mounted.\(StableHash.of(path.utf8))"
        let kind: FileKind = isText && !content.isEmpty || content.isEmpty ? .config : .secret
        files.append(ProjectPlan.GivenFile(kind: kind, name: name, content: SecretBytes(content)))
        files[files.count - 1].source = path
        // Entry points are mounted so; who may read the file here says nothing of the container.
        let spec = FileSpec(
            name: name, target: target, mode: ground.files.isExecutable(path) ? FileSpec.mode(0o555) : nil)
        if kind == .config { configs.append(spec) } else { secrets.append(spec) }
        return true
    }
}

extension Project.Service {
    /// Such a service could not run if a directory became a volume, which is on one node.
    var needsSeveralNodes: Bool {
        database != nil || deploy?.mode == "global"
            || deploy?.replicasPerNodeMax.map { $0 > 0 && $0 < replicas } == true
    }
}
