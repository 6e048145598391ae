// SPDX-License-Identifier: Apache-2.0
internal import Compose
internal import Model
internal import Projects

/// Devices of this machine, by path or by the name that a CDI specification gives them.
struct ModelServeDevices: Sendable {
    let files: LocalFiles
    var directories = ["/etc/cdi", "/var/run/cdi"]

    private static let filesMax = 100

    func has(_ device: DeviceSpec) -> Bool {
        guard device.isNamed else { return files.kind(device.source) != .missing }
        let parts = device.source.split(separator: "=", maxSplits: 1).map(String.init)
        return directories.contains { directory in
            (files.files(below: directory, most: Self.filesMax) ?? []).contains { name in
                names(in: "\(directory)/\(name)", of: parts[0]).contains { $0 == parts[1] || parts[1] == "all" }
            }
        }
    }

    /// Of one kind, as `nvidia.com/gpu`. A file that cannot be read gives a container none.
    private func names(in path: String, of kind: String) -> [String] {
        guard let bytes = try? files.read(path), let file = try? PlainDocuments.read(bytes, file: path).first,
            file["kind"]?.text == kind
        else { return [] }
        return (file["devices"]?.list ?? []).compactMap { device in
            device["name"]?.text ?? device["name"]?.integer.map(String.init)
        }
    }
}
