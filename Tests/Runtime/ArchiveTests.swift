// SPDX-License-Identifier: Apache-2.0
import Expectations
import Glibc
import Programs
import Testing

@testable import Archive

/// Files as they are copied into containers and out of them.
@Suite struct ArchiveTests {
    private func stream(_ path: String, in directory: String) throws -> [UInt8] {
        let root = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        defer { close(root) }
        var bytes: [UInt8] = []
        try TarWriter.write(path, in: root) { piece in bytes += piece }
        return bytes
    }

    private func unpack(
        _ bytes: [UInt8], to path: String, in directory: String, _ options: TarReader.Options = .init()
    ) throws {
        let root = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        defer { close(root) }
        var position = 0
        try TarReader.read(to: path, of: root, options) { buffer in
            // Pieces of odd sizes.
            let count = min(buffer.count, 777, bytes.count - position)
            buffer.copyBytes(from: bytes[position..<(position + count)])
            position += count
            return count
        }
    }

    private func shell(_ script: String, in directory: String) throws {
        try expectEqual(OwnedProcess.run("/bin/sh", ["-c", "cd '\(directory)' && \(script)"]), 0, "\(script)")
    }

    /// Every kind of file with its mode, time and links.
    private static let tree = """
        mkdir -p a/sub/$(printf 'd%.0s' $(seq 120)) a/empty && echo one > a/one && ln a/one a/sub/same && ln -s ../one a/sub/link
        ln -s /nowhere a/broken && head -c 300000 /dev/urandom > a/sub/big && chmod 640 a/one && chmod 1777 a/empty
        mkfifo a/pipe && : > "a/a b'\\"ü" && mkdir "a/$(printf 'no\\377text')"
        for name in $(printf 'caf\\350 caf\\351'); do echo "$name" > "a/$name" && ln -s "$name" "a/$(printf 'no\\377text')/$name"; done
        touch -d 2001-02-03T04:05:06Z a/sub/big a/sub a/no*
        """

    @Test(arguments: [1, 7, 50, 100, 101])
    func `the pages of a directory have each name once, in order`(count: Int) throws {
        let directory = try OwnedDirectory()
        try shell("touch $(seq 100)", in: directory.path)
        var names: [[UInt8]] = []
        while names.count < 100 {
            let stream = try #require(opendir(directory.path))
            defer { closedir(stream) }
            let page = SortedNames(reading: stream, after: names.last ?? [], count: count)
            try #require(page.names.count == min(count, 100 - names.count))
            names += page.names
            expectEqual(page.remaining, 100 - names.count)
        }
        expectEqual(names, (1...100).map { "\($0)" }.sorted().map { Array($0.utf8) })
    }

    @Test func `a directory with more names than one page is written whole`() throws {
        let directory = try OwnedDirectory()
        try shell("mkdir a && touch a/0", in: directory.path)
        for number in 1...50_001 { link("\(directory.path)/a/0", "\(directory.path)/a/\(number)") }
        try shell("touch -d 2001-02-03T04:05:06Z a/0 a", in: directory.path)
        // A header for the directory and for each name, and two blocks for the end.
        try expectEqual(stream("/a", in: directory.path).count, (1 + 50_002 + 2) * 512)
    }

    @Test func `holes stay holes`() throws {
        let directory = try OwnedDirectory()
        try shell("truncate -s 20M hole && echo end >> hole && mkdir to", in: directory.path)
        try unpack(try stream("/hole", in: directory.path), to: "/to", in: directory.path)
        try shell("cmp hole to/hole && [ $(du -k to/hole | cut -f 1) -lt 1024 ]", in: directory.path)
        // One that ends with a hole is as long as it was.
        try shell("truncate -s 30M hole && rm to/hole", in: directory.path)
        try unpack(try stream("/hole", in: directory.path), to: "/to", in: directory.path)
        try shell("cmp hole to/hole && [ $(du -k to/hole | cut -f 1) -lt 1024 ]", in: directory.path)
    }

    private func expectWholeCopy(ofKernelFile path: String) throws {
        let directory = try OwnedDirectory()
        try unpack(try stream(path, in: "/"), to: "/copy", in: directory.path)
        try shell("[ -s copy ] && cat \(path) | cmp - copy", in: directory.path)
    }

    /// Its size is 0, whatever is in it.
    @Test func `a file of procfs comes with its content`() throws {
        try expectWholeCopy(ofKernelFile: "/proc/version")
    }

    /// Its size is 4096, whatever is in it.
    @Test(.enabled(if: access("/sys/kernel/mm/transparent_hugepage/enabled", R_OK) == 0, "needs huge pages in sysfs"))
    func `a text file of sysfs comes with its content`() throws {
        try expectWholeCopy(ofKernelFile: "/sys/kernel/mm/transparent_hugepage/enabled")
    }

    @Test(.enabled(if: access("/sys/kernel/notes", R_OK) == 0, "needs /sys/kernel/notes"))
    func `a binary file of sysfs comes with its content`() throws {
        try expectWholeCopy(ofKernelFile: "/sys/kernel/notes")
    }

    @Test func `a file that is copied to a link goes where the link leads`() throws {
        let directory = try OwnedDirectory()
        try shell(
            """
            mkdir to && echo old, and longer > to/real && chmod 600 to/real && echo new > file
            ln -s real to/near && ln -s /to/real to/far && ln -s nowhere to/broken
            """, in: directory.path)
        for link in ["near", "far"] {
            try shell("echo old, and longer > to/real", in: directory.path)
            try unpack(try stream("/file", in: directory.path), to: "/to/\(link)", in: directory.path)
            try shell("[ -L to/\(link) ] && cmp file to/real && [ $(stat -c %a to/real) = 600 ]", in: directory.path)
        }
        try unpack(try stream("/file", in: directory.path), to: "/to/broken", in: directory.path)
        try shell("[ ! -L to/broken ] && cmp file to/broken && [ ! -e to/nowhere ]", in: directory.path)
    }

    @Test func `a file stays as it is until the new one is whole`() throws {
        let directory = try OwnedDirectory()
        try shell(
            """
            mkdir to && echo old > to/real && ln -s real to/link && echo old > to/file && ln to/file twin
            head -c 300000 /dev/urandom > new && chmod 640 new
            """, in: directory.path)
        let bytes = try stream("/new", in: directory.path)
        let names = ["file", "link", "fresh"]
        for name in names {
            #expect(throws: ArchiveError.self) {
                try unpack(Array(bytes.dropLast(100_000)), to: "/to/\(name)", in: directory.path)
            }
        }
        let old = "grep -q old to/real && grep -q old to/file && [ to/file -ef twin ] && [ -L to/link ]"
        try shell("\(old) && [ \"$(ls -A to | sort | xargs)\" = 'file link real' ]", in: directory.path)
        for name in names { try unpack(bytes, to: "/to/\(name)", in: directory.path) }
        try shell(
            """
            cmp new to/file && cmp new to/real && cmp new to/fresh && [ -L to/link ] && grep -q old twin &&
            [ $(stat -c %a to/file) = 640 ] && [ "$(ls -A to | sort | xargs)" = 'file fresh link real' ]
            """, in: directory.path)
        // Nobody reads what is not a volume yet, and there may be no room for both.
        try unpack(bytes, to: "/to/file", in: directory.path, .init(isScratch: true))
        try shell("cmp new to/file", in: directory.path)
    }

    @Test func `a file that becomes shorter while it is read is not a copy`() throws {
        let directory = try OwnedDirectory()
        try shell("mkdir a && head -c 3000000 /dev/urandom > a/file && echo 1 > a/next", in: directory.path)
        let root = open(directory.path, O_RDONLY | O_DIRECTORY)
        defer { close(root) }
        var bytes: [UInt8] = []
        let error = #expect(throws: ArchiveError.self) {
            try TarWriter.write("/a", in: root) { piece in
                bytes += piece
                if bytes.count > 1_000_000 { truncate("\(directory.path)/a/file", 10) }
            }
        }
        expectEqual(error?.message.contains("`a/file` shrank"), true)
        // What else there is has come whole.
        try shell("mkdir to", in: directory.path)
        try unpack(bytes, to: "/to", in: directory.path)
        try shell("cmp a/next to/a/next", in: directory.path)
    }

    @Test func `a second copy of a tree in use brings what changed, and nothing that is gone`() throws {
        let directory = try OwnedDirectory()
        try shell(
            """
            mkdir -p from/sub/old to && echo same > from/sub/same && ln from/sub/same from/twin && echo 1 > from/changed
            echo gone > from/gone && head -c 2000000 /dev/urandom > from/big && echo x > from/sub/old/x && chmod 750 from
            """, in: directory.path)
        let memory = TreeMemory(stepSeconds: -1), loaded = TreeMemory()
        func copy(isSecond: Bool) throws -> Int {
            let root = open("\(directory.path)/from", O_RDONLY | O_DIRECTORY | O_CLOEXEC)
            defer { close(root) }
            var bytes: [UInt8] = []
            let pass = TarWriter.Pass(isSecond ? loaded : memory, directory: ".first", isSecond: isSecond)
            try TarWriter.write("/", in: root, pass) { piece in
                bytes += piece
                // Nobody minds that a program goes on meanwhile.
                if !isSecond { unlink("\(directory.path)/from/twin") }
            }
            try unpack(bytes, to: "/to", in: directory.path, .init(isContent: true, keepsOwner: true))
            return bytes.count
        }
        #expect(try copy(isSecond: false) > 2_000_000)
        try shell(
            """
            echo 2 > from/changed && rm from/gone && mv from/sub/old from/new && rm -rf from/sub/same && mkdir from/sub/same
            echo y > from/sub/same/y
            """, in: directory.path)
        let list = open("\(directory.path)/list", O_CREAT | O_RDWR, 0o600)
        defer { close(list) }
        memory.save(to: list)
        loaded.load(from: list)
        let second = try copy(isSecond: true)
        // Memory as a disk does not say what changed: there all of it comes twice.
        let expected: Range<Int> = memory.isUsable ? 0..<100_000 : 2_000_000..<2_100_000
        #expect(expected.contains(second))
        try shell("rm -r to/.first && diff -r from to && [ $(stat -c %a to) = 750 ]", in: directory.path)
    }

    /// Pages that a program changes through its memory get one time for many changes.
    @Test func `what changed since a first copy began is copied again`() throws {
        let directory = try OwnedDirectory(), memory = TreeMemory()
        let root = open(directory.path, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        defer { close(root) }
        memory.begin(root, at: 1_000)
        var info = stat()
        info.st_ctim.tv_sec = 900
        memory.note("/before".utf8, info)
        expectEqual(memory.has("/before".utf8, info), memory.isUsable)
        info.st_ctim.tv_sec = 1_100
        memory.note("/since".utf8, info)
        #expect(!memory.has("/since".utf8, info))
    }

    @Test(arguments: ["ours", "GNU tar's"])
    func `what was copied is as it was`(writer: String) throws {
        let directory = try OwnedDirectory()
        try shell(Self.tree + "; mkdir to", in: directory.path)
        if writer != "ours" { try shell("tar -cf t a", in: directory.path) }
        let bytes =
            writer == "ours"
            ? try stream("/a", in: directory.path) : try #require(readFile("\(directory.path)/t"))
        // The second time all of it is replaced.
        for _ in 0..<2 { try unpack(bytes, to: "/to", in: directory.path) }
        try shell(
            """
            list() { (cd "$1" && find . ! -type l -printf '%p %y %m %s %T@\\n' -o -printf '%p %l\\n' | grep -v ' d ' | sed 's/\\.[0-9]*$//' | sort); }
            list a > 1 && list to/a > 2 && diff 1 2 && cmp a/sub/big to/a/sub/big && [ to/a/one -ef to/a/sub/same ]
            """, in: directory.path)
    }

    @Test(arguments: ["gzip -c", "zstd -qc", "cat"])
    func `packed streams are unpacked on their way`(pack: String) throws {
        let directory = try OwnedDirectory()
        try shell(
            "mkdir -p a to && head -c 900000 /dev/urandom >a/f && tar -C a -cf t . && \(pack) t >p", in: directory.path)
        let packed = try #require(readFile("\(directory.path)/p"))
        // Cut off, it is an error, and the sender is not left waiting.
        let withoutChecksum = pack == "cat" ? [] : [Array(packed.dropLast(2))]
        let padded = packed + [UInt8](repeating: 0, count: 10_240)
        for bytes in [packed, padded, Array(packed.dropLast(packed.count / 2))] + withoutChecksum {
            var pair: [Int32] = [-1, -1]
            socketpair(AF_UNIX, Int32(SOCK_STREAM.rawValue), 0, &pair)
            let (ours, theirs) = (pair[0], pair[1])
            let status = PlainThread.start {
                var done = 0
                while done < bytes.count {
                    let count = bytes[done...].withUnsafeBytes {
                        send(ours, $0.baseAddress, $0.count, Int32(MSG_NOSIGNAL))
                    }
                    guard count > 0 else { break }
                    done += count
                }
                close(ours)
            }
            expectEqual(status, 0)
            let root = open(directory.path, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
            defer { for file in [theirs, root] { close(file) } }
            if bytes.count >= packed.count {
                try TarReader.read(to: "/to", of: root, .init(), socket: theirs)
                try shell("cmp a/f to/f", in: directory.path)
            } else {
                #expect(throws: ArchiveError.self) { try TarReader.read(to: "/to", of: root, .init(), socket: theirs) }
            }
        }
    }

    @Test func `extended attributes and access lists go with a copy, and its entries can be counted`() throws {
        let directory = try OwnedDirectory()
        try shell("mkdir -p a/sub to && echo x > a/file && chmod 640 a/file && ln a/file a/twin", in: directory.path)
        let root = open(directory.path, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        defer { close(root) }
        // Version 2; tag, rights and id of owner, user 1000, group, mask and others.
        func list(_ group: UInt8) -> [UInt8] {
            let none: [UInt8] = [255, 255, 255, 255]
            return [2, 0, 0, 0, 1, 0, 6, 0] + none + [2, 0, 4, 0, 232, 3, 0, 0, 4, 0, 4, 0] + none + [16, 0, group, 0]
                + none + [32, 0, 0, 0] + none
        }
        let given = [
            ("a/file", FileAttribute(name: Array("user.100%=ü".utf8), value: [0, 10, 61, 255])),
            ("a/file", FileAttribute(name: Array("system.posix_acl_access".utf8), value: list(4))),
            ("a/sub", FileAttribute(name: Array("system.posix_acl_default".utf8), value: list(6))),
        ]
        for (path, attribute) in given { try attribute.set(on: FilePath(path), in: root, FilePath(path)) }
        func found(_ path: String) throws -> [FileAttribute] {
            try FileAttribute.all(of: FilePath(path), in: root, FilePath(path))
        }
        // Root's disk in most places; a file system without them has nothing to compare.
        let there = try found("a/file")
        let bytes = try stream("/a", in: directory.path)
        try unpack(bytes, to: "/to", in: directory.path, .init(keepsOwner: true))
        for path in ["a", "a/file", "a/sub"] { try expectEqual(found("to/\(path)"), found(path), "\(path)") }
        #expect(there.isEmpty || there.map { FilePath($0.name).text } == ["system.posix_acl_access", "user.100%=ü"])
        let label = FileAttribute(key: Array("SCHILY.xattr.security.selinux".utf8), value: [1])
        expectEqual(label, nil, "another program may have written what belongs to its machine")
        try shell("[ $(stat -c %a to/a/file) = $(stat -c %a a/file) ]", in: directory.path)

        var position = 0
        func names(_ bytes: [UInt8]) throws -> Set<String> {
            position = 0
            return try TarReader.find(["a/file", "a/none"]) { buffer in
                let count = min(buffer.count, 999, bytes.count - position)
                buffer.copyBytes(from: bytes[position..<(position + count)])
                position += count
                return count
            }
        }
        try expectEqual(names(bytes), ["a/file"])
        #expect(throws: ArchiveError.self) { try names(Array(bytes.dropLast(1_500))) }
    }

    @Test func `GNU tar reads what is written`() throws {
        let directory = try OwnedDirectory()
        try shell(Self.tree, in: directory.path)
        _ = try directory.write("t", try stream("/a", in: directory.path))
        try shell("mkdir to && tar -xf t -C to && diff -r --no-dereference a/sub to/a/sub", in: directory.path)
    }

    @Test func `a copy goes into a directory that is there, else it gets that name`() throws {
        let directory = try OwnedDirectory()
        try shell("mkdir -p d/e there && echo new > d/e/f && echo old > there/f", in: directory.path)
        let bytes = try stream("/d/e", in: directory.path)
        try unpack(bytes, to: "/there", in: directory.path)
        try unpack(bytes, to: "/fresh", in: directory.path)
        try unpack(bytes, to: "/all", in: directory.path, .init(isContent: true))
        try shell("[ -f there/e/f ] && [ -f fresh/f ] && [ -f all/e/f ] && grep -q old there/f", in: directory.path)
        try unpack(try stream("/d/e/f", in: directory.path), to: "/there", in: directory.path)
        try shell("grep -q new there/f", in: directory.path)
        #expect(throws: ArchiveError.self) { try unpack(bytes, to: "/no/such", in: directory.path) }
        #expect(throws: ArchiveError.self) { try unpack(bytes, to: "/there/f/", in: directory.path) }
    }

    @Test func `nothing leads out of the container`() throws {
        let directory = try OwnedDirectory()
        try shell(
            "mkdir -p root/etc root/to outside && ln -s \(directory.path)/outside root/to/out && ln -s /etc root/to/etc",
            in: directory.path)
        let root = "\(directory.path)/root"
        for name in ["../x", "to/../../x", "/../x"] {
            #expect(throws: ArchiveError.self, "\(name)") {
                try unpack(TestTar.entry(name, [1]) + TestTar.end, to: "/to", in: root)
            }
        }
        // The path of the machine means one of the container, where it does not exist.
        _ = try? unpack(TestTar.entry("out/x", [1]) + TestTar.end, to: "/to", in: root)
        try unpack(TestTar.entry("etc/x", [1]) + TestTar.end, to: "/to", in: root)
        try shell("[ -z \"$(ls outside)\" ] && [ -f root/etc/x ] && [ ! -e x ]", in: directory.path)
    }

    @Test func `a stream that is cut off or none is an error`() throws {
        let directory = try OwnedDirectory()
        let whole = TestTar.entry("f", [UInt8](repeating: 7, count: 2_000)) + TestTar.end
        for count in [0, 100, 512, 1_000, 2_500, 2_560] {
            #expect(throws: ArchiveError.self, "\(count)") {
                try unpack(Array(whole[..<count]), to: "/", in: directory.path)
            }
        }
        #expect(throws: ArchiveError.self) {
            try unpack([UInt8](repeating: 65, count: 4_096), to: "/", in: directory.path)
        }
    }
}
