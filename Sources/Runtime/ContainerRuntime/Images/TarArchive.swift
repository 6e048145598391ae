// SPDX-License-Identifier: Apache-2.0
internal import Archive
internal import BaseText
internal import CUnpack
internal import CoreFoundation
internal import Glibc
internal import Idioms
internal import Model
internal import Synchronization
internal import Workers

/// The table of contents of a tar file on disk, with random access to its files. Blocking.
///
/// Understands ustar, pax (`path`, `linkpath`, `size`) and GNU long names. None of its files is ever written to disk, so a
/// hostile name cannot reach outside; names with `..` are refused all the same, and links are followed only inside.
final class TarArchive: Sendable {
    enum Kind: Hashable, Sendable {
        case file
        case directory
        /// Symbolic or hard; the target as written.
        case link(target: String, isHard: Bool)
    }

    struct Entry: Hashable, Sendable {
        var kind: Kind
        /// Of the content in the archive.
        var offset: Int64
        var size: Int64
        /// It is not in the archive, but perhaps on this node.
        var leftOut: LeftOutLayer?
    }

    static let entriesMax = 100_000
    private static let nameBytesMax: Int = 8 << 20
    private static let leftOutListBytesMax: Int64 = 1 << 20

    /// By normalised name: no leading `./` or `/`, no trailing `/`.
    let entries: [String: Entry]
    private let descriptor: Int32

    /// What is unpacked of a compressed archive, at most; so much stays free on its disk.
    private static let bytesMax: Int64 = 64 << 30
    private static let reserveBytes: Int64 = 512 << 20

    /// Reads all headers; cost goes with the number of files, not their size. One that is compressed is unpacked beside it
    /// first, for as long as this lives.
    init(path: String) throws(ImageError) {
        var descriptor = open(path, O_RDONLY | O_CLOEXEC)
        guard descriptor >= 0 else {
            throw Self.invalid(
                "cannot be read: \(errorText(errno))", hint: "check the path and its permissions")
        }
        do throws(ImageError) {
            if let format = try Self.format(descriptor) {
                let unpacked = try Self.unpack(descriptor, format, beside: path)
                close(descriptor)
                descriptor = unpacked
            }
            entries = try Self.adding(leftOutOf: descriptor, to: try Self.readHeaders(descriptor))
        } catch {
            close(descriptor)
            throw error
        }
        self.descriptor = descriptor
    }

    deinit { close(descriptor) }

    /// The file of that name, through links (at most 10).
    func file(_ name: String) throws(ImageError) -> Entry {
        var name = try Self.normalise(name)
        for _ in 0..<10 {
            guard let entry = entries[name] else {
                throw Self.invalid("has no file `\(name)`", hint: "the archive is incomplete: save it again")
            }
            switch entry.kind {
            case .file: return entry
            case .directory: throw Self.invalid("contains a directory where a file is expected: `\(name)`")
            case .link(let target, let isHard):
                guard !target.hasBytePrefix("/") else {
                    throw Self.invalid("contains a link that points outside the archive: `\(name)` -> `\(target)`")
                }
                let parent = name.splitBytes(at: "/").dropLast().joined(separator: "/")
                name = try Self.normalise(
                    isHard || parent.isEmpty ? target : "\(parent)/\(target)", allowsParent: true)
            }
        }
        throw Self.invalid("contains a link loop at `\(name)`")
    }

    /// Up to `count` bytes of a file; empty at its end.
    func read(_ entry: Entry, at offset: Int64, count: Int) throws(ImageError) -> [UInt8] {
        if let layer = entry.leftOut { throw layer.absence }
        let wanted = Int(min(Int64(count), entry.size - offset))
        guard wanted > 0 else { return [] }
        return try Self.read(descriptor, at: entry.offset + offset, count: wanted)
    }

    func readAll(_ entry: Entry, bytesMax: Int) throws(ImageError) -> [UInt8] {
        guard entry.size <= bytesMax else {
            throw Self.invalid("contains a metadata file of \(entry.size) bytes; the limit is \(bytesMax)")
        }
        return try read(entry, at: 0, count: bytesMax)
    }

    // MARK: Compression

    /// Nil for what is not compressed.
    private static func format(_ descriptor: Int32) throws(ImageError) -> hm_unpack_format? {
        var magic = [UInt8](repeating: 0, count: 6)
        guard pread(descriptor, &magic, magic.count, 0) == magic.count else { return nil }
        if magic.starts(with: [0x1f, 0x8b]) { return HM_UNPACK_GZIP }
        if magic.starts(with: [0x28, 0xb5, 0x2f, 0xfd]) { return HM_UNPACK_ZSTD }
        let others: [(magic: [UInt8], name: String, tool: String)] = [
            ([0xfd, 0x37, 0x7a, 0x58, 0x5a], "xz", "unxz"), ([0x42, 0x5a, 0x68], "bzip2", "bunzip2"),
        ]
        guard let other = others.first(where: { magic.starts(with: $0.magic) }) else { return nil }
        throw invalid("is compressed with \(other.name)", hint: "decompress it first with \(other.tool)")
    }

    /// - Returns: a file without a name, gone when it is closed.
    private static func unpack(
        _ descriptor: Int32, _ format: hm_unpack_format, beside path: String
    ) throws(ImageError) -> Int32 {
        let name = "\(path).unpacked"
        let file = open(name, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0o600)
        unlink(name)
        var disk = statvfs()
        guard file >= 0, fstatvfs(file, &disk) == 0 else {
            let why = errorText(errno)
            if file >= 0 { close(file) }
            throw invalid("cannot be decompressed: \(why)", hint: "decompress it first")
        }
        let free = Int64(clamping: disk.f_bavail).multipliedReportingOverflow(by: Int64(clamping: disk.f_frsize))
        let room = (free.overflow ? .max : free.partialValue) - reserveBytes
        let job = ArchiveJob.decompress(isGzip: format == HM_UNPACK_GZIP, bytesMax: min(bytesMax, max(0, room)))
        let failure: ArchiveError
        do {
            try job.perform(on: [descriptor, file], for: Worker.share)
            return file
        } catch { failure = error }
        close(file)
        switch failure.number {
        case EBADMSG: throw invalid("is corrupt or truncated and cannot be decompressed", hint: "save the image again")
        case ENOSYS:
            throw invalid(
                "is compressed with zstd, but libzstd is not installed on this node",
                hint: "decompress it first with unzstd")
        case EFBIG where room >= bytesMax: throw invalid("is larger than \(bytesMax) bytes when decompressed")
        case EFBIG, ENOSPC, EDQUOT:
            throw ImageError(
                .noSpace, "the archive does not fit on the disk when decompressed",
                hint: "free up disk space in the data directory")
        case EIO: throw ImageError(.internal, "cannot decompress the archive: \(failure.message)")
        default: throw invalid("cannot be decompressed: \(failure.message)")
        }
    }

    // MARK: Headers

    private static func readHeaders(_ descriptor: Int32) throws(ImageError) -> [String: Entry] {
        let end = Int64(lseek(descriptor, 0, SEEK_END))
        guard end >= 512 else {
            throw invalid("is not a tar archive: its size is only \(plural(max(0, end), "byte"))")
        }
        var entries: [String: Entry] = [:]
        var position: Int64 = 0
        var count = 0
        var nameBytes: Int = 0
        var more = TarExtension()
        func parsing<Value>(_ step: () throws(TarFault) -> Value) throws(ImageError) -> Value {
            do { return try step() } catch { throw invalid(error, at: position) }
        }
        while position + 512 <= end {
            let bytes = try read(descriptor, at: position, count: TarBlock.byteCount)
            guard let block = try parsing({ () throws(TarFault) in try TarBlock(bytes) }) else { break }
            count += 1
            guard count <= entriesMax else { throw invalid("has more than \(entriesMax) entries") }
            let (content, size) = (position + 512, block.contentSize(more))
            guard size <= end - content else { throw invalid("is truncated at byte \(end)") }
            if block.isExtension {
                let records = try read(descriptor, at: content, count: Int(size))
                try parsing { () throws(TarFault) in try more.take(block, content: records) }
            } else {
                let written = String(utf8: try parsing { () throws(TarFault) in try block.name(more) })
                let name = try normalise(written)
                nameBytes += name.utf8.count + block.linkTarget(more).count
                guard nameBytes <= nameBytesMax else {
                    throw invalid("has more than \(nameBytesMax >> 20) MiB of file names and link targets")
                }
                if let kind = kind(of: block, more, isDirectory: written.hasSuffix("/")), !name.isEmpty {
                    entries[name] = Entry(kind: kind, offset: content, size: size)
                }
                more = TarExtension()
            }
            position = content + size + Int64(TarBlock.padding(size))
        }
        return entries
    }

    /// Layers that are not there stand among the files, so that links and manifests find them.
    private static func adding(
        leftOutOf descriptor: Int32, to entries: [String: Entry]
    ) throws(ImageError) -> [String: Entry] {
        guard let list = entries[LeftOutLayer.list], list.kind == .file else { return entries }
        guard list.size <= leftOutListBytesMax else {
            throw invalid("contains a `\(LeftOutLayer.list)` that is too large (\(list.size) bytes)")
        }
        var all = entries
        for layer in try LeftOutLayer.all(try read(descriptor, at: list.offset, count: Int(list.size))) {
            all[try normalise(layer.path)] = Entry(kind: .file, offset: 0, size: layer.size, leftOut: layer)
        }
        return all
    }

    /// - Returns: no kind for what an image needs no content of, such as devices.
    private static func kind(of block: TarBlock, _ more: TarExtension, isDirectory: Bool) -> Kind? {
        let target = String(utf8: block.linkTarget(more))
        switch block.type {
        case UInt8(ascii: "1"): return .link(target: target, isHard: true)
        case UInt8(ascii: "2"): return .link(target: target, isHard: false)
        case UInt8(ascii: "5"): return .directory
        case 0, UInt8(ascii: "0"), UInt8(ascii: "7"): return isDirectory ? .directory : .file
        default: return isDirectory ? .directory : nil
        }
    }

    private static func invalid(_ fault: TarFault, at position: Int64) -> ImageError {
        switch fault {
        case .checksum: invalid(position == 0 ? "is not a tar archive" : "is corrupt at byte \(position)")
        case .notOctal: invalid("has a numeric header field that is not octal")
        case .numberOutOfRange: invalid("contains a file with an invalid size")
        case .damagedPax: invalid("has a corrupt pax header")
        case .invalidPaxSize(let text): invalid("has a file size that is not a number: `\(text)`")
        case .extensionTooLarge: invalid("has an oversized header at byte \(position)")
        case .nameTooLong(let count): invalid("contains a file name that is too long (\(count) bytes)")
        }
    }

    /// - Parameter allowsParent: resolves `..` inside the archive (link targets) instead of refusing it.
    private static func normalise(
        _ name: String, allowsParent: Bool = false
    ) throws(ImageError) -> String {
        guard !name.utf8.contains(0) else { throw invalid("contains a file name with a NUL byte") }
        var parts: [String] = []
        for part in name.splitBytes(at: "/") where part != "." {
            if part == ".." {
                guard allowsParent, !parts.isEmpty else {
                    throw invalid(
                        "contains a path that points outside the archive: `\(name)`", hint: "do not trust this archive")
                }
                parts.removeLast()
            } else {
                parts.append(part)
            }
        }
        return parts.joined(separator: "/")
    }

    private static func read(
        _ descriptor: Int32, at offset: Int64, count: Int
    ) throws(ImageError) -> [UInt8] {
        var done = 0
        var failure: Int32 = 0
        let bytes = [UInt8](unsafeUninitializedCapacity: count) { buffer, initialized in
            while done < count {
                let got = pread(descriptor, buffer.baseAddress.map { $0 + done }, count - done, off_t(offset) + done)
                if got < 0, errno == EINTR { continue }
                guard got > 0 else {
                    failure = got < 0 ? errno : 0
                    break
                }
                done += got
            }
            initialized = done
        }
        guard done == count else {
            throw invalid(failure == 0 ? "is truncated" : "cannot be read: \(errorText(failure))")
        }
        return bytes
    }

    static func invalid(_ what: String, hint: String? = nil) -> ImageError {
        ImageError(
            .imageInvalid, "the archive \(what)",
            hint: hint ?? "create the archive with `docker save` or `skopeo copy`"
        )
    }
}
