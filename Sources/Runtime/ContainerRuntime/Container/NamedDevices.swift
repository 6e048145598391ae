// SPDX-License-Identifier: Apache-2.0
internal import FoundationEssentials
internal import Idioms
internal import Model
internal import Yams

/// Devices that go by a name, as GPUs do: what a container gets for one is said by files of the node, the Container Device
/// Interface 0.8 (https://github.com/cncf-tags/container-device-interface).
enum NamedDevices {
    /// What changes in the document of a container.
    struct Edits: Equatable {
        var devices: [DeviceFiles.Device] = []
        var environment: [String] = []
        var mounts: [OCIDocument.Mount] = []
        var hooks: [String: [OCIDocument.Hook]]?
        /// Supplementary groups that may open the device files.
        var groups: [UInt32] = []
    }

    /// One file. What is not read here changes nothing for us.
    struct File: Decodable {
        struct Device: Decodable {
            var name: String
            var containerEdits: Changes?
        }
        struct Changes: Decodable {
            var env: [String]?
            var deviceNodes: [Node]?
            var mounts: [Mount]?
            var hooks: [Hook]?
            var additionalGids: [UInt32]?
        }
        struct Node: Decodable {
            var path: String
            var hostPath: String?
            var permissions: String?
            var type: String?
            var major: Int64?
            var minor: Int64?
            var fileMode: UInt32?
            var uid: UInt32?
            var gid: UInt32?
        }
        struct Mount: Decodable {
            var hostPath: String
            var containerPath: String
            var type: String?
            var options: [String]?
        }
        struct Hook: Decodable {
            var hookName: String
            var path: String
            var args: [String]?
            var env: [String]?
            var timeout: Int?
        }

        /// `nvidia.com/gpu`
        var kind: String
        var devices: [Device]
        var containerEdits: Changes?
    }

    private static let fileBytesMax = 4 << 20

    /// - Parameter user: owns the device files for which the specification names no owner.
    /// - Throws: `mountSourceMissing` for a name that no file of this node has, and for a missing device file.
    static func edits(for service: ServiceSpec, user: OCIDocument.User, in directories: [String]) throws(RuntimeError)
        -> Edits
    {
        let names = (service.options?.devices ?? []).filter(\.isNamed).map(\.source)
        guard !names.isEmpty else { return Edits() }
        let catalogue = Catalogue(directories)
        var edits = Edits()
        var begun: Set<Int> = []
        for name in names {
            guard let (number, devices) = catalogue.devices(named: name) else {
                let kind = name.prefix { $0 != "=" }
                let known = catalogue.names.filter { $0.hasPrefix("\(kind)=") }
                throw RuntimeError(
                    .mountSourceMissing, "this node has no device `\(name)`",
                    hint: known.isEmpty
                        ? "generate a CDI specification on that node: nvidia-ctk cdi generate "
                            + "--output=/etc/cdi/nvidia.yaml"
                        : "available devices: \(known.prefix(10).joined(separator: ", "))")
            }
            if begun.insert(number).inserted, let common = catalogue.files[number].containerEdits {
                try add(common, of: name, for: user, to: &edits)
            }
            for device in devices {
                if let changes = device.containerEdits { try add(changes, of: name, for: user, to: &edits) }
            }
        }
        // Parts of one card share files.
        var paths: Set<String> = []
        edits.devices.removeAll { !paths.insert($0.node.path).inserted }
        // A mount would hide an earlier one below it.
        edits.mounts.sort { depth($0.destination) < depth($1.destination) }
        return edits
    }

    /// All files of some directories, read as containerd does: a device that two directories name is as the later one has it, and
    /// one that two files of a directory name is nobody's.
    struct Catalogue {
        /// Those of the last directory first.
        private(set) var files: [File] = []
        /// By names as `nvidia.com/gpu=0`, with the file each is from.
        private(set) var found: [String: (file: Int, device: File.Device)] = [:]

        init(_ directories: [String]) {
            var doubtful: Set<String> = []
            for directory in directories.reversed() {
                let first = files.count
                for file in NamedDevices.files(in: directory) {
                    for device in file.devices {
                        let name = "\(file.kind)=\(device.name)"
                        if let other = found[name] {
                            if other.file >= first { doubtful.insert(name) }
                        } else {
                            found[name] = (files.count, device)
                        }
                    }
                    files.append(file)
                }
            }
            for name in doubtful { found[name] = nil }
        }

        var names: [String] { found.keys.sorted() }

        /// `all` is every device of the first file of its kind where none is called so.
        func devices(named name: String) -> (Int, [File.Device])? {
            if let (file, device) = found[name] { return (file, [device]) }
            guard name.hasSuffix("=all") else { return nil }
            return files.firstIndex { "\($0.kind)=all" == name }.map { ($0, files[$0].devices) }
        }
    }

    static func paths(in directory: String) -> [String] {
        let names = directoryEntries(directory)
        return names.sorted().filter { $0.hasSuffix(".yaml") || $0.hasSuffix(".json") }.map { "\(directory)/\($0)" }
    }

    /// A file that cannot be read has nothing to give; the name that is missing says so.
    private static func files(in directory: String) -> [File] {
        paths(in: directory).compactMap { path in
            guard let data = fileContents(path), data.count <= fileBytesMax else { return nil }
            // JSON is YAML, too.
            return try? YAMLDecoder().decode(File.self, from: String(utf8: data))
        }
    }

    private static func depth(_ path: String) -> Int { path.utf8.split(separator: UInt8(ascii: "/")).count }

    private static func devices(
        _ node: File.Node, of name: String, for user: OCIDocument.User
    ) throws(RuntimeError) -> [DeviceFiles.Device] {
        let source = node.hostPath?.nilIfEmpty ?? node.path
        let permissions = node.permissions?.nilIfEmpty ?? "rwm"
        var found: [DeviceFiles.Device] = []
        DeviceFiles.collect(source, as: node.path, permissions, into: &found)
        // A node that the specification describes completely needs no file on the host. Where there is one, its numbers are
        // used: drivers can get another major number at each boot.
        if found.isEmpty, let type = node.type, type == "p" || (!type.isEmpty && node.major ?? 0 != 0) {
            let described = OCIDocument.DeviceNode(
                path: node.path, type: type == "u" ? "c" : type, major: node.major ?? 0, minor: node.minor ?? 0,
                fileMode: 0o666, uid: 0, gid: 0)
            found = [DeviceFiles.Device(node: described, permissions: type == "p" ? DeviceFiles.noAccess : permissions)]
        }
        guard !found.isEmpty else {
            throw RuntimeError(
                .mountSourceMissing,
                "device `\(name)` needs the device file `\(source)`, which this node does not have",
                hint:
                    "load the device's driver, or regenerate the CDI specification: nvidia-ctk cdi generate "
                    + "--output=/etc/cdi/nvidia.yaml"
            )
        }
        for index in found.indices {
            if let mode = node.fileMode { found[index].node.fileMode = mode & 0o777 }
            if let uid = node.uid ?? (user.uid > 0 ? user.uid : nil) { found[index].node.uid = uid }
            if let gid = node.gid ?? (user.gid > 0 ? user.gid : nil) { found[index].node.gid = gid }
        }
        return found
    }

    private static func entry(for mount: File.Mount) -> OCIDocument.Mount {
        let type = mount.type?.nilIfEmpty ?? "bind"
        var options = mount.options ?? (type == "bind" ? ["rbind", "rprivate", "ro"] : [])
        // runc recognises a bind mount by its options, not by its type.
        if type == "bind", !options.contains("bind"), !options.contains("rbind") { options.append("rbind") }
        return OCIDocument.Mount(destination: mount.containerPath, type: type, source: mount.hostPath, options: options)
    }

    private static func add(
        _ changes: File.Changes, of name: String, for user: OCIDocument.User, to edits: inout Edits
    ) throws(RuntimeError) {
        edits.environment += changes.env ?? []
        for node in changes.deviceNodes ?? [] { edits.devices += try devices(node, of: name, for: user) }
        for mount in changes.mounts ?? [] {
            edits.mounts.removeAll { $0.destination == mount.containerPath }
            edits.mounts.append(entry(for: mount))
        }
        // The specification says that group 0 is ignored.
        for gid in changes.additionalGids ?? [] where gid != 0 && !edits.groups.contains(gid) {
            edits.groups.append(gid)
        }
        for hook in changes.hooks ?? [] {
            edits.hooks = (edits.hooks ?? [:]).merging([
                hook.hookName: [
                    OCIDocument.Hook(path: hook.path, args: hook.args, env: hook.env, timeout: hook.timeout)
                ]
            ]) { $0 + $1 }
        }
    }
}
