// SPDX-License-Identifier: Apache-2.0
internal import CLinux
internal import CoreFoundation
internal import Glibc
public import Model
internal import Workers

/// The end of a file of a running container.
public struct ContainerText: Hashable, Sendable {
    public var text: String
    /// When it was written last.
    public var at: Timestamp

    public init(text: String, at: Timestamp) {
        self.text = text
        self.at = at
    }
}

extension ContainerdRuntime {
    /// What its processes see at `path`; no link there leads out of the container.
    /// - Returns: nil when the task does not run, or has no such file that could be read. It may take as long as the file system
    ///   does.
    public func end(of path: String, in task: TaskID, bytesMax: Int) async -> ContainerText? {
        let groups = groups
        return await Blocking.run { () -> ContainerText? in
            guard let group = groups.running([task]).first, let pid = group.processes.first else { return nil }
            let root = Glibc.open("/proc/\(pid)/root", HM_O_PATH | O_DIRECTORY | O_CLOEXEC)
            guard root >= 0 else { return nil }
            defer { close(root) }
            // Else its number may be that of another program by now.
            guard groups.processes(of: group.container).contains(pid) else { return nil }
            return ContainerText(endOf: path, in: root, bytesMax: bytesMax)
        }
    }
}

extension ContainerText {
    /// - Parameter root: no link leads out of this directory.
    init?(endOf path: String, in root: Int32, bytesMax: Int) {
        // A pipe or a device would have to be waited for.
        let file = hm_open_in_root(root, path, O_RDONLY | O_NONBLOCK, 0)
        guard file >= 0 else { return nil }
        defer { close(file) }
        var facts = stat()
        guard fstat(file, &facts) == 0, facts.st_mode & S_IFMT == S_IFREG else { return nil }
        var bytes = [UInt8](repeating: 0, count: bytesMax)
        let count = pread(file, &bytes, bytesMax, max(0, facts.st_size - off_t(bytesMax)))
        guard count >= 0 else { return nil }
        // On tmpfs, the container can give the file any 64-bit time. This keeps it within the years 1970 to 9999.
        let seconds: Int64 = min(max(Int64(facts.st_mtim.tv_sec), 0), 253_402_300_799)
        let milliseconds = seconds * 1000 + Int64(facts.st_mtim.tv_nsec) / 1_000_000
        self.init(
            text: String(decoding: bytes.prefix(count), as: UTF8.self), at: Timestamp(milliseconds: milliseconds))
    }
}
