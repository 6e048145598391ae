// SPDX-License-Identifier: Apache-2.0
internal import CLinux
internal import Glibc

extension TarWriter {
    /// Writes a source as `cp -r` understands it: of `DIR/.` comes what is in the directory, without its name.
    public static func write(
        source path: String, in root: Int32, _ pass: Pass? = nil, sparse: Bool = false, to output: @escaping Output
    ) throws(ArchiveError) {
        guard FilePath(path).isContent else { return try write(path, in: root, pass, sparse: sparse, to: output) }
        let directory = hm_open_in_root(root, path, O_RDONLY | O_DIRECTORY, 0)
        guard directory >= 0 else { throw .system("read", path, -directory) }
        defer { close(directory) }
        try write("/", in: directory, pass, sparse: sparse, to: output)
    }
}
