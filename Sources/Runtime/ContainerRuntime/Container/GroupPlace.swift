// SPDX-License-Identifier: Apache-2.0
internal import Glibc
internal import Model
internal import Programs

/// Where the control groups of a daemon's containers are in the trees of the machine.
struct GroupPlace: Sendable {
    /// Of the daemon alone, below `/hivemind`: daemons of one machine may have one name, and then also tasks of the same ids.
    let own: String
    let node: String
    private let files: TaskFiles

    /// - Parameter dataDirectory: what no other daemon has; it must be there.
    init(node: String, dataDirectory: String) {
        let path: String = realPath(dataDirectory) ?? dataDirectory
        // Below the node's name, by which uninstalling finds groups that are left.
        own = "\(node)/data-\(Digest.of(path.utf8).suffix(12))"
        self.node = node
        files = TaskFiles(root: "\(dataDirectory)/tasks")
    }

    /// Those that may have groups of containers.
    var groups: [String] { ["/hivemind/\(own)", sharedGroup] }

    /// - Parameter exists: whether there is such a group.
    /// - Returns: the group a container is in, or would be.
    func group(of container: ContainerID, exists: (String) -> Bool) -> String {
        let group = OCISpec.cgroupPath(node: own, container: container)
        return exists(group) ? group : oldGroup(of: container, exists: exists) ?? group
    }

    /// Whether the container is one of this daemon, which what stands in a shared group does not say.
    func has(_ container: ContainerID) -> Bool { access(files.directory(container), F_OK) == 0 }
}
