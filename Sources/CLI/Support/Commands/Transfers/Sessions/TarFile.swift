// SPDX-License-Identifier: Apache-2.0
package import APIClient
internal import Archive
internal import Glibc

/// A tar file that is to be sent, packed or not.
package enum TarFile {
    /// Looks at its beginning, so that nothing is stopped or asked for what is not an archive.
    /// - Parameters:
    ///   - path: as the user wrote it, for errors.
    ///   - directoryHint: what helps when it is a directory.
    package static func check(_ absolute: String, as path: String, directoryHint: String? = nil) throws(CLIError) {
        let descriptor = open(absolute, O_RDONLY | O_CLOEXEC)
        guard descriptor >= 0 else {
            throw CLIError(.general, "cannot open `\(path)`: \(errorText(errno))")
        }
        defer { close(descriptor) }
        var info = stat()
        guard fstat(descriptor, &info) == 0, info.st_mode & S_IFMT != S_IFDIR else {
            throw .usage(
                "`\(path)` is a directory",
                hint: directoryHint ?? "create a tar archive of it: tar -C \(path) -cf FILE .")
        }
        // What comes out of a pipe can be read once.
        guard info.st_mode & S_IFMT == S_IFREG else { return }
        var start = [UInt8](repeating: 0, count: 512)
        let count = pread(descriptor, &start, start.count, 0)
        guard count >= 0 else {
            throw CLIError(.general, "cannot read `\(path)`: \(errorText(errno))")
        }
        if let fault = foreignPacking(start, path) { throw fault }
        do throws(ArchiveError) { try TarReader.check(start: Array(start.prefix(count))) } catch {
            throw CLIError(
                .general, count == 0 ? "`\(path)` is empty" : "`\(path)` is not a tar file, or is damaged",
                hint: "nothing was changed; check the file type with: file \(path)")
        }
    }
    /// Debian packages have their files so.
    /// - Parameter start: six bytes or more.
    /// - Returns: why it cannot be unpacked here, for a file packed with a program that is not gzip or zstd.
    static func foreignPacking(_ start: [UInt8], _ path: String) -> CLIError? {
        let isXZ = start.starts(with: [0xfd, 0x37, 0x7a, 0x58, 0x5a])
        guard isXZ || start.starts(with: [0x42, 0x5a, 0x68]) else { return nil }
        return CLIError(
            .general, "`\(path)` is compressed with \(isXZ ? "xz" : "bzip2"), which is not supported",
            hint: "decompress it first with \(isXZ ? "unxz" : "bunzip2")")
    }
}
