// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import DockerReading
internal import Idioms
internal import Model

/// A mount of a new container, whose source may have to be created.
struct MountDraft {
    enum Preparation: Hashable {
        case nothing
        /// A volume by its Docker name; nil for an anonymous one.
        case volume(String?, labels: [String: String])
        case hostPath(String, createsDirectory: Bool)
    }

    var spec: MountSpec
    var preparation: Preparation = .nothing

    /// The volume's name in the spec is a placeholder until the volume exists.
    static func volume(_ name: String?, at target: String, labels: [String: String] = [:]) -> MountDraft {
        MountDraft(
            spec: MountSpec(source: .volume("volume"), target: ContainerDraft.cleaned(target)),
            preparation: .volume(name, labels: labels))
    }

    /// Mounts a directory in place of the volume. As in Docker, the directory must exist.
    mutating func bind(_ directory: BoundDirectory) {
        (spec.source, spec.readOnly) = (.bind(directory.path), spec.readOnly || directory.isReadOnly)
        preparation = .hostPath(directory.path, createsDirectory: false)
    }

    private static func bind(_ path: String, at target: String, createsDirectory: Bool) -> MountDraft {
        let source: String = ContainerDraft.cleaned(path)
        return MountDraft(
            spec: MountSpec(source: .bind(source), target: ContainerDraft.cleaned(target)),
            preparation: .hostPath(source, createsDirectory: createsDirectory))
    }

    static func all(in host: RequestFields, notes: inout [String]) throws -> [MountDraft] {
        var mounts: [MountDraft] = try (host.texts("Binds") ?? []).map { try parse(bind: $0) }
        mounts += try host.objects("Mounts").map(parse(mount:))
        for (target, options) in try host.textMap("Tmpfs").sorted(on: \.key) {
            mounts.append(try parse(tmpfs: options, at: target, &notes))
        }
        return mounts
    }

    /// `[SOURCE:]TARGET[:OPTIONS]`
    private static func parse(bind text: String) throws -> MountDraft {
        let parts: [String] = text.parts(between: ":").map(String.init)
        guard parts.count <= 3, !parts.contains("") else {
            throw DockerError(400, "invalid volume specification \(Validation.shown(text)): use SOURCE:TARGET[:ro]")
        }
        guard parts.count > 1 else { return volume(nil, at: text) }
        var mount: MountDraft =
            parts[0].hasPrefix("/")
            ? bind(parts[0], at: parts[1], createsDirectory: true) : volume(parts[0], at: parts[1])
        for option in parts.dropFirst(2).flatMap({ $0.split(separator: ",") }) {
            switch option {
            case "ro": mount.spec.readOnly = true
            case "rw", "z", "Z", "private", "rprivate", "cached", "delegated", "consistent": break
            case "shared", "rshared", "slave", "rslave":
                mount.spec.propagation = MountPropagation(rawValue: String(option))
            case "nocopy": mount.spec.noCopy = true
            default:
                throw DockerError(400, "invalid mode \(Validation.shown(String(option))) in a volume specification")
            }
        }
        return mount
    }

    private static func parse(mount fields: RequestFields) throws -> MountDraft {
        guard let target = try fields.text("Target") else { throw fields.invalid("Target", "an absolute path") }
        var mount: MountDraft
        switch try fields.text("Type") {
        case "bind":
            let options: RequestFields = try fields.object("BindOptions")
            mount = bind(
                try fields.text("Source") ?? "", at: target, createsDirectory: try options.flag("CreateMountpoint"))
            if let word = try options.text("Propagation"), !word.hasSuffix("private") {
                mount.spec.propagation = MountPropagation(rawValue: word)
                if mount.spec.propagation == nil { throw options.invalid("Propagation", "a mode such as rslave") }
            }
        case "volume":
            let options: RequestFields = try fields.object("VolumeOptions")
            let driver: RequestFields = try options.object("DriverConfig")
            guard try driver.text("Name") ?? "local" == "local" else {
                throw options.invalid("DriverConfig", "the driver `local`")
            }
            mount = volume(try fields.text("Source"), at: target, labels: try options.textMap("Labels"))
            let settings: [String: String] = try driver.textMap("Options")
            if !settings.isEmpty { mount.bind(try BoundDirectory(options: settings)) }
            mount.spec.subPath = try options.text("Subpath")
            mount.spec.noCopy = try options.flag("NoCopy") ? true : nil
        case "tmpfs":
            let options: RequestFields = try fields.object("TmpfsOptions")
            mount = MountDraft(
                spec: MountSpec(
                    source: .tmpfs(sizeBytes: try options.positive("SizeBytes")),
                    target: ContainerDraft.cleaned(target),
                    mode: try options.positive("Mode").map { String($0, radix: 8) }))
        default: throw fields.invalid("Type", "bind, volume or tmpfs")
        }
        fields.skip("Consistency")
        mount.spec.readOnly = try fields.flag("ReadOnly") || mount.spec.readOnly
        return mount
    }

    private static func parse(tmpfs options: String, at target: String, _ notes: inout [String]) throws -> MountDraft {
        var spec: MountSpec = MountSpec(source: .tmpfs(sizeBytes: nil), target: ContainerDraft.cleaned(target))
        for option in options.split(separator: ",") {
            switch String(option).halves(at: "=") {
            case ("size", let size?):
                guard let bytes = ContainerDraft.bytes(size) else {
                    throw DockerError(400, "invalid tmpfs size \(Validation.shown(size)): use a size such as 64m")
                }
                spec.source = .tmpfs(sizeBytes: bytes)
            case ("mode", let mode?): spec.mode = mode
            case ("ro", nil): spec.readOnly = true
            case ("rw", nil), ("noexec", nil), ("nosuid", nil), ("nodev", nil): break
            case _ where MountFlags.isForTmpfs(String(option)): spec.flags = (spec.flags ?? []) + [String(option)]
            default: notes.append(ignoring(option, at: target))
            }
        }
        return MountDraft(spec: spec)
    }

    private static func ignoring(_ option: Substring, at target: String) -> String {
        "mount option \(Validation.shown(String(option))) at \(Validation.shown(target)) is not supported by Hivemind and has no effect"
    }
}
