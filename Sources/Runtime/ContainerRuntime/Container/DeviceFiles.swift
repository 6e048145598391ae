// SPDX-License-Identifier: Apache-2.0
internal import CoreFoundation
internal import Glibc
internal import Idioms
internal import Model

/// Devices of this machine that a container is to have.
enum DeviceFiles {
    struct Device: Equatable {
        var node: OCIDocument.DeviceNode
        var permissions: String
    }

    /// As `permissions`: the file exists in the container, but gets no cgroup rule.
    static let noAccess = "none"
    private static let countMax = 10_000
    /// Each container has its own.
    private static let own: Set<String> = ["pts", "shm", "fd", "mqueue", "console", "ptmx", "hugepages"]

    /// - Throws: `mountSourceMissing` for what is not there or no device.
    static func of(_ service: ServiceSpec) throws(RuntimeError) -> [Device] {
        guard let options = service.options else { return [] }
        var found: [Device] = []
        if options.privileged == true { collect("/dev", as: "/dev", "rwm", skipping: own, into: &found) }
        for device in options.devices ?? [] where !device.isNamed {
            let before = found.count
            // As in Docker a directory stands for the devices in it.
            collect(device.source, as: device.target, device.permissions, into: &found)
            guard found.count == before else { continue }
            let isThere = access(device.source, F_OK) == 0
            throw RuntimeError(
                .mountSourceMissing,
                isThere ? "`\(device.source)` is not a device" : "this node has no device `\(device.source)`",
                hint: "place the service on a node that has the device: --constraint 'node.labels.NAME == VALUE'")
        }
        // The last of a path wins.
        var seen: Set<String> = []
        return found.reversed().filter { seen.insert($0.node.path).inserted }.reversed()
    }

    /// The block devices whose I/O the service limits, by their paths.
    static func disks(of service: ServiceSpec) throws(RuntimeError) -> [String: OCIDocument.DeviceNode] {
        var disks: [String: OCIDocument.DeviceNode] = [:]
        for path in (service.options?.ioLimits ?? []).map(\.device) {
            var found: [Device] = []
            var info: stat = stat()
            if stat(path, &info) == 0, info.st_mode & S_IFMT == S_IFBLK {
                collect(path, as: path, noAccess, into: &found)
            }
            guard let node = found.first?.node else {
                throw RuntimeError(
                    .mountSourceMissing, "cannot limit I/O on `\(path)`: this node has no such block device",
                    hint: "specify a whole disk of the node; `lsblk -dp` lists them")
            }
            disks[path] = node
        }
        return disks
    }

    static func collect(
        _ source: String, as target: String, _ permissions: String, skipping: Set<String> = [],
        into found: inout [Device]
    ) {
        var info = stat()
        guard found.count < countMax, stat(source, &info) == 0 else { return }
        switch info.st_mode & S_IFMT {
        case S_IFDIR:
            // What cannot be read has nothing to give.
            let names = directoryEntries(source)
            for name in names.sorted() where !skipping.contains(name) {
                var link = stat()
                guard lstat("\(source)/\(name)", &link) == 0, link.st_mode & S_IFMT != S_IFLNK else { continue }
                collect("\(source)/\(name)", as: "\(target)/\(name)", permissions, into: &found)
            }
        case S_IFCHR, S_IFBLK:
            let number = UInt64(info.st_rdev)
            found.append(
                Device(
                    node: OCIDocument.DeviceNode(
                        path: target, type: info.st_mode & S_IFMT == S_IFCHR ? "c" : "b",
                        major: Int64((number >> 8) & 0xfff | (number >> 32) & 0xffff_f000),
                        minor: Int64(number & 0xff | (number >> 12) & 0xffff_ff00),
                        fileMode: UInt32(info.st_mode) & 0o7777, uid: info.st_uid, gid: info.st_gid),
                    permissions: permissions))
        default: break
        }
    }
}
