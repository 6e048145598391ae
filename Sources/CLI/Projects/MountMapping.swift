// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import Compose
internal import Console
internal import Model
internal import Parse

/// Mounts of one service. On one machine a path is that path; to other nodes small files travel with the app, and where there are none
/// yet it becomes a volume.
struct MountMapping: Sendable {
    let app: String
    let known: ProjectVolumes
    let ground: ProjectPlan.Ground
    private(set) var mounts: [MountSpec] = []
    private(set) var secrets: [FileSpec] = []
    private(set) var configs: [FileSpec] = []
    private(set) var files: [ProjectPlan.GivenFile] = []
    private(set) var directories: [String] = []
    private(set) var volumes: [String] = []
    /// What says which files are mounted by themselves: a container sees such a file, and not another one that an editor puts in its
    /// place.
    private(set) var fileMarks: [String] = []

    /// Of one directory.
    private static let filesMax = 50
    private static let textBytesMax = 1 << 20
    private static let limits =
        "which takes \(textBytesMax >> 10) KiB of text and \(Validation.secretBytesMax >> 10) KiB of other files"
    /// Where the node has its own of these, they mean the same everywhere.
    private static let common = [
        "/etc/localtime", "/etc/timezone", "/proc", "/sys", "/dev", "/lib/modules", "/etc/machine-id",
    ]

    init(app: String, known: ProjectVolumes, ground: ProjectPlan.Ground) {
        self.app = app
        self.known = known
        self.ground = ground
    }

    typealias Verdict = (verdict: KeyFinding.Verdict, message: String)

    /// - Parameters:
    ///   - service: as it is called here.
    ///   - mode: of memory, in octal.
    /// - Returns: what is not as the mount says.
    mutating func add(_ mount: Project.Mount, of service: String, mode: String? = nil) -> [Verdict] {
        let count = mounts.count
        var verdicts: [Verdict] = []
        if let verdict = take(mount, of: service, mode: mode) { verdicts.append(verdict) }
        guard mounts.count > count else { return verdicts }
        switch mounts[count].source {
        case .bind:
            let word = mount.propagation ?? ""
            if word.hasSuffix("shared") || word.hasSuffix("slave") {
                verdicts.append((.changed, "what is mounted below it later is not seen on the other side"))
            }
        case .volume:
            if mount.staysEmpty { verdicts.append((.changed, "a new volume gets what the image has there")) }
        case .tmpfs, .nfs, .emptyDirectory: break
        }
        return verdicts
    }

    private mutating func take(_ mount: Project.Mount, of service: String, mode: String?) -> Verdict? {
        switch mount.kind {
        case .volume:
            if let source = mount.source, let options = known.exports[source] {
                var export = options.export
                if let part = mount.subpath { export.path = AbsolutePath.normalized("\(export.path)/\(part)") }
                let isReadOnly = mount.isReadOnly || options.isReadOnly
                mounts.append(MountSpec(source: .nfs(export), target: mount.target, readOnly: isReadOnly))
                return nil
            }
            if mount.subpath != nil { return (.refused, "a part of a volume cannot be mounted by itself") }
            if let source = mount.source, let path = known.bound[source] {
                var mount = mount
                mount.source = path.path
                mount.isReadOnly = mount.isReadOnly || path.isReadOnly
                // As in Docker: such a path has to be there.
                mount.makesSource = false
                return bind(mount)
            }
            let name =
                mount.source.flatMap { known.names[$0] }
                ?? ImageVolumes.name(of: mount.target, service: service, app: app)
            if mount.source == nil { volumes.append(name) }
            append(.volume(name), mount)
            return nil
        case .tmpfs:
            append(.tmpfs(sizeBytes: mount.sizeBytes.map(Int64.init)), mount)
            guard let mode else { return nil }
            do throws(CLIError) {
                mounts[mounts.count - 1].mode = try MountParser.mode(mode) { .usage($0) }
                return nil
            } catch { return (.refused, error.message) }
        case .bind: return bind(mount)
        case .image, .npipe, .cluster: return (.refused, "`\(mount.kind.rawValue)` cannot be mounted")
        }
    }

    private mutating func append(_ source: MountSpec.Source, _ mount: Project.Mount) {
        mounts.append(MountSpec(source: source, target: mount.target, readOnly: mount.isReadOnly))
    }

    private mutating func bind(_ mount: Project.Mount) -> Verdict? {
        guard let source = mount.source else { return (.refused, "it has no source") }
        if source.hasSuffix("/docker.sock") {
            return (.changed, "there is no Docker on the nodes: what asks it for containers finds none")
        }
        if let absent = ground.absent { return bind(mount, source, without: absent) }
        let kind = ground.files.kind(source)
        if ground.isThisMachine || Self.isCommon(source) {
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
        if let name = known.name(ofPath: source) {
            volumes.append(name)
            append(.volume(name), mount)
            let why = kind == .missing ? "the path does not exist here" : "there is nothing in it here"
            return (.changed, "\(why): it is volume `\(name)`")
        }
        switch kind {
        case .missing: return (.refused, "`\(source)` does not exist")
        case .file:
            guard let file = try? ground.files.read(source), add(file, source, mount.target) else {
                return (
                    .refused, "`\(source)` is too large to go to the nodes, \(Self.limits): hivemind volume restore"
                )
            }
            return (.changed, "the file goes to the nodes as it is now, read-only")
        case .directory:
            guard let found = ground.files.files(below: source, most: Self.filesMax) else {
                return (
                    .refused,
                    "more than \(Self.filesMax) files do not go to the nodes; put them into a volume: "
                        + "tar -C \(source) -c . | hivemind volume restore NAME -"
                )
            }
            for path in found {
                guard let file = try? ground.files.read("\(source)/\(path)"),
                    add(file, "\(source)/\(path)", "\(mount.target)/\(path)")
                else { return (.refused, "`\(source)/\(path)` is too large to go to the nodes, \(Self.limits)") }
            }
            return (
                .changed,
                found.count == 1
                    ? "its one file goes to the nodes as it is now, read-only"
                    : "\(found.count) files go to the nodes as they are now, read-only"
            )
        }
    }

    /// Of a project that came without its directory.
    private mutating func bind(_ mount: Project.Mount, _ source: String, without absent: String) -> Verdict? {
        guard source != absent, !source.hasPrefix("\(absent)/") else {
            return (
                .refused,
                "`\(source)` lies beside the Compose file, which was sent alone: name a volume, or use `hivemind up`"
            )
        }
        append(.bind(source), mount)
        return Self.isCommon(source) ? nil : (.changed, "it is that path of each node that runs the service")
    }

    /// Whether it is a volume where there are other nodes: nothing in it could go to them.
    static func isVolume(_ path: String, on ground: ProjectPlan.Ground) -> Bool {
        guard !ground.isThisMachine, ground.absent == nil, !path.hasSuffix("/docker.sock"), !isCommon(path) else {
            return false
        }
        return ground.files.isVoid(path)
    }

    private static func isCommon(_ path: String) -> Bool { common.contains { path == $0 || path.hasPrefix("\($0)/") } }

    /// - Returns: false when it has no room anywhere.
    private mutating func add(_ content: [UInt8], _ path: String, _ target: String) -> Bool {
        // A config is text; other bytes are kept as a secret is.
        let isText = !content.contains(0) && String(validating: content, as: UTF8.self) != nil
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
