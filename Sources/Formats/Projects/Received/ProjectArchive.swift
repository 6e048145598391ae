// SPDX-License-Identifier: Apache-2.0
internal import Archive
internal import FeatureAPI
internal import FoundationEssentials
internal import Glibc
internal import Model

/// Unpacks the uploaded folder of a project. Blocks.
enum ProjectArchive {
    private static let hint: String = "create the archive with `tar -C FOLDER -cz .` or `git archive HEAD`"

    /// Deletes the archive. A later run gets the result of the first.
    static func unpack(_ job: ProjectJob) throws -> UnpackedArchive {
        let saved: URL = URL(filePath: "\(job.directory)/unpacked.json")
        let file: Int32 = open(job.upload, O_RDONLY | O_CLOEXEC)
        if file < 0, errno == ENOENT {
            return try JSON.decodeExact(UnpackedArchive.self, from: Data(contentsOf: saved))
        }
        let root: Int32 = mkdir(job.folder, 0o755) == 0 ? open(job.folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC) : -1
        defer { for descriptor in [file, root] where descriptor >= 0 { close(descriptor) } }
        guard file >= 0, root >= 0 else {
            throw Problem(.internal, "cannot unpack the archive: \(String(cString: strerror(errno)))")
        }
        var magic: [UInt8] = [0, 0, 0, 0]
        // The runner's child sees no libraries, and so cannot load libzstd.
        guard pread(file, &magic, 4, 0) < 4 || magic != [0x28, 0xb5, 0x2f, 0xfd] else {
            throw Problem(.badRequest, "the archive is compressed with zstd, which is not supported", hint: hint)
        }
        var options: TarReader.Options = TarReader.Options(isContent: true)
        options.isStrict = true
        do { try TarReader.read(to: ".", of: root, options, file: file) } catch {
            throw Problem(
                [ENOSPC, EDQUOT].contains(error.number) ? .noSpace : .badRequest,
                "cannot unpack the archive: \(error.message)", hint: hint)
        }
        unlink(job.upload)
        let result: UnpackedArchive = try UnpackedArchive(job)
        try JSON.encodeExact(result).write(to: saved)
        return result
    }
}
