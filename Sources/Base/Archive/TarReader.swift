// SPDX-License-Identifier: Apache-2.0
internal import CLinux
internal import Glibc

/// Makes the files of a tar stream in a directory. What is there and has a name of the stream is replaced once the new file is
/// whole, but a directory only by a directory. Blocking.
///
/// Every path is opened as a process would whose root is the directory `root`: neither names nor links lead outside.
public struct TarReader {
    /// Fills the buffer as far as there is something; 0 at the end.
    public typealias Input = (UnsafeMutableRawBufferPointer) throws(ArchiveError) -> Int

    public struct Options: Codable, Sendable {
        /// What is in a directory comes, not the directory itself.
        public var isContent: Bool
        /// Sets user and group as the stream says; else files belong to whoever makes them.
        public var keepsOwner: Bool
        /// Nobody uses what is there: what is replaced goes first, and never takes room beside the new file.
        public var isScratch: Bool
        /// Without `keepsOwner`, keeps file capabilities and the set-id bits of root's own files. False where the stream comes from a
        /// container and the files go to the host.
        public var keepsPrivileges: Bool
        /// Rejects absolute names, devices and pipes.
        public var isStrict: Bool = false

        public init(
            isContent: Bool = false, keepsOwner: Bool = false, isScratch: Bool = false, keepsPrivileges: Bool = false
        ) {
            self.keepsPrivileges = keepsPrivileges
            self.isContent = isContent
            self.keepsOwner = keepsOwner
            self.isScratch = isScratch
        }
    }

    static let chunkBytes = 1 << 18
    /// The smallest hole that common file systems can hold.
    static let holeBytes = 4096
    static let depthMax = 2048

    let input: Input
    let root: Int32
    let directory: FilePath
    let options: Options
    /// Of the first member, and of what is below it; nil keeps its own.
    let name: FilePath?
    var first: FilePath?
    var chunk = [UInt8](repeating: 0, count: chunkBytes)
    /// What directories are like is set at the end: what is made in them changes their times, and gets their access lists.
    var directories: [(path: FilePath, header: TarHeader)] = []
    var directoryBytes: Int = 0
    static let directoryBytesMax: Int = 32 << 20
    /// `directory` was made for this copy.
    var isNew = false
    /// Nothing is made.
    let isDry: Bool
    /// Names that somebody looks for, and those of them that came; when nothing is made.
    var wanted: Set<String> = []
    var found: Set<String> = []
    /// The symbolic links so far, if members below them are rejected; when nothing is made.
    var links: Set<FilePath>?
    /// Set if the stream is a layer of an image.
    var layer: Layer?

    /// Copies into `path` when that is a directory, else to that very name; the directory it is in must be there.
    public static func read(
        to path: String, of root: Int32, _ options: Options, from input: @escaping Input
    ) throws(ArchiveError) {
        let place = try resolve(path, root, options)
        var reader = Self(
            input: input, root: root, directory: place.directory, name: place.name, options: options)
        if let above = place.above {
            let parent = hm_open_in_root(root, above.c, O_RDONLY | O_DIRECTORY, 0)
            guard parent >= 0 else { throw .system("copy to", above.text, -parent) }
            defer { close(parent) }
            close(try makeDirectory(FilePath(path), in: parent, root))
            reader.isNew = true
        }
        try reader.run()
    }

    /// Reads a stream to its end and makes nothing.
    /// - Returns: those of the names that are in it.
    /// - Throws: what is wrong with the stream.
    static func find(_ names: Set<String>, followsLinks: Bool = true, from input: @escaping Input) throws(ArchiveError)
        -> Set<String>
    {
        var reader = Self(input: input, root: -1, directory: FilePath(""), name: nil, options: Options(), isDry: true)
        reader.wanted = names
        reader.links = followsLinks ? nil : []
        try reader.run()
        return reader.found
    }

    /// - Parameter start: the first 512 bytes of a file, or all of a shorter one.
    /// - Throws: when it begins neither like a tar file nor like one that is packed.
    public static func check(start: [UInt8]) throws(ArchiveError) {
        if start.starts(with: [0x1f, 0x8b]) || start.starts(with: [0x28, 0xb5, 0x2f, 0xfd]) { return }
        guard start.count == 512 else { throw ArchiveError("the input is too short to be a tar file") }
        _ = try ArchiveError.parsing({ () throws(TarFault) in try TarBlock(start) })
    }

    /// - Throws: what `read` would throw before it takes anything.
    public static func check(_ path: String, of root: Int32, _ options: Options) throws(ArchiveError) {
        _ = try resolve(path, root, options)
    }

    init(
        input: @escaping Input, root: Int32, directory: FilePath, name: FilePath?, options: Options, isDry: Bool = false
    ) {
        (self.input, self.root, self.directory, self.name, self.options) = (input, root, directory, name, options)
        self.isDry = isDry
    }

    mutating func run() throws(ArchiveError) {
        var more = TarExtension()
        var (hasBegun, hasEnded) = (false, false)
        while let bytes = try block() {
            guard let block = try ArchiveError.parsing({ () throws(TarFault) in try TarBlock(bytes) }) else {
                hasEnded = true
                break
            }
            hasBegun = true
            if block.isExtension {
                let content = try exactly(Int(block.size))
                _ = try exactly(TarBlock.padding(block.size))
                try ArchiveError.parsing({ () throws(TarFault) in try more.take(block, content: content) })
                continue
            }
            if layer != nil {
                try makeLayerMember(block, more)
            } else if var header = try ArchiveError.parsing({ () throws(TarFault) in try TarHeader(block, more) }) {
                if header.kind == .file, var parser = try SparseMap.Parser(header: bytes, block, more) {
                    while parser.needsBlock { try parser.take(try exactly(TarBlock.byteCount)) }
                    let map = try parser.map()
                    (header.sparse, header.size) = (map, map.dataBytes)
                }
                try make(options.keepsOwner ? header : withoutOwner(header))
            } else {
                try skip(block.contentSize(more))
            }
            more = TarExtension()
        }
        guard hasBegun || hasEnded else { throw ArchiveError("no data was received") }
        guard hasEnded else { throw ArchiveError("the tar stream is truncated") }
        for entry in directories.reversed() { try finish(entry.path, entry.header) }
        // The writer must not find its reader gone.
        var count = 1
        while count > 0 {
            let result = chunk.withUnsafeMutableBytes { all in Result { () throws(ArchiveError) in try input(all) } }
            count = try result.get()
        }
    }

    // MARK: - The stream

    mutating func exactly(_ count: Int) throws(ArchiveError) -> [UInt8] {
        var bytes = [UInt8](repeating: 0, count: count)
        var done = 0
        while done < count {
            let result = bytes.withUnsafeMutableBytes { all in
                Result { () throws(ArchiveError) in try input(UnsafeMutableRawBufferPointer(rebasing: all[done...])) }
            }
            let got = try result.get()
            guard got > 0 else { throw ArchiveError("the tar stream is truncated") }
            done += got
        }
        return bytes
    }

    /// Nil at the end.
    private mutating func block() throws(ArchiveError) -> [UInt8]? {
        var first = [UInt8](repeating: 0, count: 1)
        let result = first.withUnsafeMutableBytes { all in Result { () throws(ArchiveError) in try input(all) } }
        guard try result.get() > 0 else { return nil }
        return first + (try exactly(TarBlock.byteCount - 1))
    }

    mutating func skip(_ size: Int64) throws(ArchiveError) {
        var left = size + Int64(TarBlock.padding(size))
        while left > 0 {
            let count = Int(min(left, Int64(Self.chunkBytes)))
            _ = try exactly(count)
            left -= Int64(count)
        }
    }
}
