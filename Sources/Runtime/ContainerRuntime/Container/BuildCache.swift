// SPDX-License-Identifier: Apache-2.0
internal import Glibc
internal import Model

/// The layers that builds keep on a node. The cache is no volume, because every user of the namespace could change that.
///
/// It replaces an empty directory of a build's job. A node of release 0.3.0 leaves that directory empty.
public enum BuildCache {
    /// The job's label with the key of its cache.
    public static let label: String = "hivemind.build-cache"
    /// The name of the empty directory.
    public static let directory: String = "cache"

    public static func root(in dataDirectory: String) -> String { "\(dataDirectory)/build-cache" }

    /// The name of a cache's directory. Those of release 0.3.0 have no underscore.
    public static func name(key: String, namespace: String) -> String { "\(namespace)_\(key)" }

    /// Creates the cache unless it exists. Blocks.
    /// - Returns: its path; nil for an ordinary empty directory.
    static func ensure(_ empty: EmptyDirectory, of container: ContainerSpec, in dataDirectory: String)
        throws(RuntimeError) -> String?
    {
        // Anybody can set the label, but only callers who may control the node can add this capability.
        guard empty.name == directory, container.service.capabilitiesAdd.contains("CAP_SYS_ADMIN"),
            let key = container.service.labels[label], (1...64).contains(key.utf8.count),
            key.allSatisfy({ $0.isASCII && ($0.isLetter || $0.isNumber) })
        else { return nil }
        let parent: String = root(in: dataDirectory)
        let path: String = "\(parent)/\(name(key: key, namespace: container.app.namespace))"
        for step in [parent, path] where mkdir(step, 0o700) != 0 && errno != EEXIST {
            throw TaskFiles.failure("create directory", step)
        }
        // The job's first process locks the directory. The parent keeps other users of the node out.
        guard chmod(path, 0o755) == 0 else { throw TaskFiles.failure("create directory", path) }
        return path
    }
}
