// SPDX-License-Identifier: Apache-2.0

/// A file beside a volume's data that shows that the standby was copied from this directory. If a disk fails or is not
/// mounted, the node creates the volume again without files, and copying that would erase the standby.
package enum SourceMark {
    /// Blocks.
    /// - Returns: false if the mark is required and missing.
    package static func ensure(besideData path: String, isRequired: Bool) throws -> Bool {
        let parent: OpenFile = try OpenFile(directory: "\(path)/..")
        // A simulated volume has no directory around its data.
        guard try parent.open("volume.json") != nil else { return true }
        let isMount: Bool = try OpenFile(directory: path).status().inode.device != parent.status().inode.device
        let (name, other): (String, String) = isMount ? ("standby-mount", "standby") : ("standby", "standby-mount")
        if try parent.open(name) != nil { return true }
        guard !isRequired else { return false }
        try parent.remove(other)
        try parent.replace(name, with: [])
        return true
    }
}
