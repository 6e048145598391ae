// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import Archive
internal import CUnpack
internal import Console
internal import FleetProtocol
internal import FoundationEssentials
internal import Glibc

/// Packs a Compose project for the command `project`.
enum ProjectArchive {
    private static let unpackedBytesMax: Int = 32 << 20

    /// - Parameter path: a folder, which is packed without `.git`, or a Compose file, which is packed with its `.env`.
    /// - Returns: a tar archive, compressed with gzip.
    static func make(of path: String) throws -> [UInt8] {
        let folder: Int32 = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        defer { if folder >= 0 { close(folder) } }
        let tar: [UInt8] = try (folder >= 0 ? members(of: path, folder) : members(ofFile: path)) + TarMember.end
        let packed: [UInt8] = [UInt8](unsafeUninitializedCapacity: ProjectPayload.archiveBytesMax) { room, count in
            count = hm_gzip(tar, tar.count, room.baseAddress, ProjectPayload.archiveBytesMax, 9)
        }
        guard !packed.isEmpty else { throw tooLarge(path) }
        return packed
    }

    private static func members(ofFile path: String) throws -> [UInt8] {
        func member(_ name: String, from source: String) throws -> [UInt8] {
            let content: [UInt8] = try InputSource.file(source).read()
            return TarMember.head(name, sizeBytes: Int64(content.count)) + content
                + TarMember.padding(Int64(content.count))
        }
        let variables: String = (path.lastIndex(of: "/").map { String(path[...$0]) } ?? "") + ".env"
        return try member("compose.yaml", from: path)
            + (access(variables, F_OK) == 0 ? member(".env", from: variables) : [])
    }

    private static func members(of path: String, _ folder: Int32) throws -> [UInt8] {
        var tar: [UInt8] = []
        do {
            for name in try FileManager.default.contentsOfDirectory(atPath: path).sorted() where name != ".git" {
                try TarWriter.write(name, in: folder) { (bytes) throws(ArchiveError) in
                    tar += bytes
                    guard tar.count <= unpackedBytesMax else { throw ArchiveError("the folder is too large") }
                }
                // Each call ends its archive.
                tar.removeLast(TarMember.end.count)
            }
        } catch {
            throw tar.count > unpackedBytesMax ? tooLarge(path) : CLIError.usage("cannot read \(path): \(error)")
        }
        return tar
    }

    private static func tooLarge(_ path: String) -> CLIError {
        CLIError.usage(
            "the project in \(path) is larger than \(ProjectPayload.archiveBytesMax >> 10) KiB when compressed, or "
                + "\(unpackedBytesMax >> 20) MiB when not",
            hint: "push its images to a registry and leave their sources out, or deploy it from git")
    }
}
