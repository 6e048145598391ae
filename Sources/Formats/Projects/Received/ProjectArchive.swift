// SPDX-License-Identifier: Apache-2.0
internal import Archive
internal import BaseText
internal import Compose
internal import FeatureAPI
internal import FoundationEssentials
internal import Glibc
internal import Model

/// Unpacks the uploaded folder of a project. Blocks.
enum ProjectArchive {
    private static let hint: String = "create the archive with `tar -C FOLDER -cz .` or `git archive HEAD`"

    /// Deletes the archive. Does nothing if an earlier run has unpacked it.
    static func unpack(_ job: ProjectJob) throws(Problem) {
        let file: Int32 = open(job.upload, O_RDONLY | O_CLOEXEC)
        if file < 0, errno == ENOENT { return }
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
        try check(job.folder)
    }

    /// Links are checked after the unpacking, because a later member can change where one leads.
    private static func check(_ folder: String) throws(Problem) {
        let base: String = ConfinedFiles.resolved(folder) ?? folder
        var (open, files, bytes): ([String], Int, Int) = (["."], 0, 0)
        while let path: String = open.popLast() {
            var info = stat()
            let full: String = "\(base)/\(path)"
            let unreadable: Problem = Problem(
                .badRequest, "cannot read \(Validation.shown(path)) in the archive",
                hint: "give the file a UTF-8 name and a shorter path, and let its owner read it")
            guard lstat(full, &info) == 0 else { throw unreadable }
            files += 1
            switch info.st_mode & S_IFMT {
            case S_IFDIR:
                guard let names = try? FileManager.default.contentsOfDirectory(atPath: full) else { throw unreadable }
                open += names.map { path == "." ? $0 : "\(path)/\($0)" }
            case S_IFLNK:
                let target: String = (try? FileManager.default.destinationOfSymbolicLink(atPath: full)) ?? "/"
                let written: String = PathText.clean("\(PathText.directory(of: path))/\(target)")
                guard !target.hasBytePrefix("/"), !"\(written)/".hasBytePrefix("../"),
                    "\(ConfinedFiles.resolved(full) ?? base)/".hasBytePrefix("\(base)/")
                else {
                    throw Problem(
                        .badRequest,
                        "the link \(Validation.shown(path)) points to \(Validation.shown(target)), which is outside the archive",
                        hint: "leave it out with `tar --exclude`, or include its target with `tar -h`")
                }
            // The holes of a sparse file take no space here, but they do in a build.
            default: bytes += min(Int(info.st_size), ProjectJob.bytesMax + 1)
            }
            guard files <= ProjectJob.filesMax, bytes <= ProjectJob.bytesMax else {
                throw Problem(
                    .payloadTooLarge, "the archive is too large: a project may have 1 GiB and 200,000 files",
                    hint: "leave out large files with `tar --exclude`")
            }
        }
    }
}
