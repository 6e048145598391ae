// SPDX-License-Identifier: Apache-2.0
import Expectations
import Glibc
import Testing

@testable import Archive

/// A copy keeps all that a file system can hold, also when GNU tar is on the other side.
@Suite(.enabled(if: getuid() == 0, "needs root to change owners")) struct FileFidelityTests {
    /// `holes` has more extents than an old GNU header holds, and `void` would take a terabyte without its holes.
    private static let tree = """
        set -e; mkdir -p a/sub; cd a; long=$(printf 'n%.0s' $(seq 200))
        echo one > one; ln one sub/same; ln -s one link; mkfifo pipe; echo x > "$(printf 'caf\\351')$long"
        for at in $(seq 1 40); do echo $at | dd of=holes bs=64k seek=$at conv=notrunc status=none; done
        truncate -s 64M tail; echo z >> tail; ln tail sub/tail; echo z > "sub/$long"; truncate -s 64M "sub/$long"
        truncate -s 1T void; cp /bin/true program; chown 1000:1001 program; chmod 6755 program
        setcap cap_net_raw+p program; setfattr -n 'user.a=%' -v 0x000aff one; setfattr -n "$(printf 'user.\\351')" -v 1 tail
        setfacl -m u:4242:rw,g:4343:r one; setfacl -d -m u:4242:rwx sub
        touch -h -d '2001-02-03 04:05:06.123456789' * .; touch -d '1960-01-01 00:00:00.25' one
        """

    /// Compares two directories. `time` is a format of stat.
    private static func same(_ one: String, _ other: String, time: String = "%y", attributes: Bool = true) -> String {
        """
        list() { (cd "$1" && find . -print0 | LC_ALL=C sort -z | xargs -0 sh -c '
            stat -c "%n %F %a %u %g %h \(time)" "$@"; \(attributes ? "getfattr -h -d -m - -e hex \"$@\"" : "")' sh
            find . -type f -size -100M -exec cksum {} + | LC_ALL=C sort; stat -c %s void); }
        list \(one) > one.txt && list \(other) > other.txt && diff -a one.txt other.txt && [ $(du -sk \(other) | cut -f 1) -lt 1024 ]
        """
    }

    private func shell(_ script: String, in directory: OwnedDirectory) throws {
        try expectEqual(OwnedProcess.run("/bin/sh", ["-c", "cd '\(directory.path)' && \(script)"]), 0, "\(script)")
    }

    private func stream(_ path: String, in directory: OwnedDirectory, sparse: Bool = true) throws -> [UInt8] {
        let root = open(directory.path, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        defer { close(root) }
        var bytes: [UInt8] = []
        try TarWriter.write(source: path, in: root, sparse: sparse) { bytes += $0 }
        return bytes
    }

    private func extract(_ name: String, to path: String, in directory: OwnedDirectory, _ options: TarReader.Options)
        throws
    {
        let root = open(directory.path, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        let file = open("\(directory.path)/\(name)", O_RDONLY | O_CLOEXEC)
        defer { for descriptor in [root, file] { close(descriptor) } }
        try TarReader.read(to: path, of: root, options) { read(file, $0.baseAddress, min($0.count, 777)) }
    }

    private static let restore = TarReader.Options(isContent: true, keepsOwner: true, isScratch: true)

    @Test func `a backup is small, and both we and GNU tar restore all of it`() throws {
        let directory = try OwnedDirectory()
        try shell(Self.tree, in: directory)
        let bytes = try stream("/a/.", in: directory)
        #expect(bytes.count < 1 << 20)
        _ = try directory.write("t", bytes)
        try extract("t", to: "/ours", in: directory, Self.restore)
        try shell(Self.same("a", "ours"), in: directory)
        try shell(
            "mkdir gnu && tar --warning=no-timestamp --acls --xattrs --xattrs-include='*' -xpf t -C gnu", in: directory)
        try shell(Self.same("a", "gnu"), in: directory)
    }

    @Test(arguments: ["0.0", "0.1", "1.0"])
    func `a pax archive of GNU tar is restored whole`(version: String) throws {
        let directory = try OwnedDirectory()
        try shell(Self.tree, in: directory)
        // The ACLs come as text only.
        let flags = "--format=pax -S --sparse-version=\(version) --acls --xattrs --xattrs-exclude='system.*'"
        try shell("tar \(flags) -cf t -C a .", in: directory)
        try extract("t", to: "/to", in: directory, Self.restore)
        try shell(Self.same("a", "to"), in: directory)
    }

    @Test func `sparse files in the default format of GNU tar are restored`() throws {
        let directory = try OwnedDirectory()
        try shell("(\(Self.tree)) && tar --format=gnu -S -cf t -C a .", in: directory)
        try extract("t", to: "/to", in: directory, Self.restore)
        try shell(Self.same("a", "to", time: "%Y", attributes: false), in: directory)
    }

    @Test func `the first fill of a volume keeps everything`() throws {
        let directory = try OwnedDirectory()
        try shell("(\(Self.tree)) && mkdir to", in: directory)
        let ends = ["a", "to"].map { open("\(directory.path)/\($0)", O_RDONLY | O_DIRECTORY | O_CLOEXEC) }
        defer { for end in ends { close(end) } }
        try TreeCopy.copy(from: ends[0], to: ends[1])
        try shell(Self.same("a", "to"), in: directory)
    }

    @Test func `a copy to the host without owners has no set-id bits, capabilities or devices`() throws {
        let directory = try OwnedDirectory()
        try shell("(\(Self.tree); cp /bin/true root; chmod 6755 root; mknod null c 1 3)", in: directory)
        _ = try directory.write("t", try stream("/a", in: directory))
        try extract("t", to: "/out", in: directory, .init())
        try shell(
            """
            [ -z "$(find out -perm /6000 -o -type c)$(getcap -r out)" ] && [ $(stat -c %a out/program) = 755 ] \
            && getfattr -n 'user.a=%' out/one > /dev/null && getfacl -n out/one | grep -q user:4242:rw
            """, in: directory)
        // Into a container, root's own programs stay as they are.
        try extract("t", to: "/in", in: directory, .init(keepsPrivileges: true))
        try shell(#"[ "$(find in -perm /6000)" = in/root ] && [ -n "$(getcap in/program)" ]"#, in: directory)
    }

    @Test func `a path longer than the kernel's limit is restored`() throws {
        let directory = try OwnedDirectory()
        try shell(
            """
            mkdir a && cd a && name=$(printf 'd%.0s' $(seq 250)) && mkdir $name && echo deep > $name/file \
            && for level in $(seq 20); do mkdir up && mv $name up && mv up $name; done
            """, in: directory)
        _ = try directory.write("t", try stream("/a/.", in: directory))
        try extract("t", to: "/to", in: directory, Self.restore)
        try shell("[ $(find to -name file -execdir cat {} +) = deep ]; ok=$?; rm -rf a to; exit $ok", in: directory)
    }

    @Test func `a stream reduces to the same bytes with and without its holes`() throws {
        let directory = try OwnedDirectory()
        func reduced(sparse: Bool) throws -> [UInt8] {
            let bytes = try stream("/a", in: directory, sparse: sparse)
            var contents = TarContents()
            return stride(from: 0, to: bytes.count, by: 1_000).flatMap {
                contents.reduce(Array(bytes[$0..<min($0 + 1_000, bytes.count)]))
            }
        }
        try shell(
            "mkdir a && echo x | dd of=a/f bs=64k seek=2 status=none && truncate -s 1M a/f && : > a/g", in: directory)
        let first = try reduced(sparse: true)
        try expectEqual(reduced(sparse: false), first)
        try shell(
            "echo x | dd of=a/f bs=64k seek=3 status=none && fallocate -p -l 192k a/f && truncate -s 1M a/f",
            in: directory)
        #expect(try reduced(sparse: true) != first, "the same data at another offset")
    }

    @Test(arguments: ["0,5", "0,1,0,1", "9,1", "0", "0,-1", "9223372036854775807,9223372036854775807"])
    func `a sparse map that does not fit its file is rejected`(map: String) throws {
        let directory = try OwnedDirectory()
        let pax = TestTar.pax(["GNU.sparse.size": "8", "GNU.sparse.map": map])
        _ = try directory.write("t", pax + TestTar.entry("f", [1, 2]) + TestTar.end)
        #expect(throws: ArchiveError("invalid tar stream: corrupt sparse file map")) {
            try extract("t", to: "/", in: directory, .init())
        }
    }
}
