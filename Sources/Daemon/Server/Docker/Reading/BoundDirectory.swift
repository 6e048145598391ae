// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import Model

/// The directory of the node that a volume with the driver options `type=none`, `o=bind` and `device=PATH` stands for.
package struct BoundDirectory: Hashable, Sendable {
    package let path: String
    package let isReadOnly: Bool

    /// - Throws: for all other driver options.
    package init(options: [String: String]) throws {
        let flags: Set<String> = Set((options["o"] ?? "").splitBytes(at: ","))
        guard let device = options["device"], device.hasPrefix("/"),
            Set(options.keys).isSubset(of: ["type", "o", "device"]),
            ["none", "bind", ""].contains(options["type"] ?? ""),
            !flags.isDisjoint(with: ["bind", "rbind"]), flags.isSubset(of: ["bind", "rbind", "ro", "rw"])
        else {
            throw DockerError(
                400,
                "the only supported driver options are type=none, o=bind and device=/PATH; use a tmpfs mount, or "
                    + "`hivemind up` for NFS")
        }
        path = "/" + device.splitBytes(at: "/").filter { $0 != "." }.joined(separator: "/")
        isReadOnly = flags.contains("ro")
    }
}

extension ContainerDocument {
    /// Shows such a mount as its volume again. Compose recreates a container that lacks one of its volumes.
    func asRequested(_ mount: MountSpec) -> MountSpec {
        guard case .bind(let path) = mount.source,
            let name = SentSettings(container.spec).boundVolume(at: mount.target),
            volumes[ObjectKey(namespace: container.namespace, name: name)]?.directory?.path == path
        else { return mount }
        var shown: MountSpec = mount
        shown.source = .volume(name)
        return shown
    }
}
