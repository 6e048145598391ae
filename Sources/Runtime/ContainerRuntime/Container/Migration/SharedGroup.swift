// SPDX-License-Identifier: Apache-2.0
internal import Model

// Containers that 0.1.0 started are directly below the node's name, and stay there until they end.
extension GroupPlace {
    var sharedGroup: String { "/hivemind/\(node)" }

    /// Nil unless the container is this daemon's and has a group there.
    func oldGroup(of container: ContainerID, exists: (String) -> Bool) -> String? {
        let group: String = OCISpec.cgroupPath(node: node, container: container)
        return has(container) && exists(group) ? group : nil
    }
}
