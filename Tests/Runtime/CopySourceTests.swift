// SPDX-License-Identifier: Apache-2.0
import CLinux
import Expectations
import Glibc
import Programs
import Synchronization
import Testing

@testable import Archive

@Suite struct CopySourceTests {
    @Test(arguments: [
        ("/site/.", "[ -f to/page ] && [ -f to/sub/one ] && [ ! -e to/site ]"), ("/site", "[ -f to/site/page ]"),
    ])
    func `of a directory and a dot comes what is in it, else the directory`(source: String, check: String) throws {
        let directory = try OwnedDirectory()
        func shell(_ script: String) throws -> Bool {
            try OwnedProcess.run("/bin/sh", ["-c", "cd '\(directory.path)' && \(script)"]) == 0
        }
        #expect(try shell("mkdir -p site/sub to && touch site/page site/sub/one"))
        let root = open(directory.path, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        defer { close(root) }
        var bytes: [UInt8] = []
        try TarWriter.write(source: source, in: root) { piece in bytes += piece }
        var position = 0
        try TarReader.read(to: "/to", of: root, .init(isContent: source.hasSuffix("/."))) { buffer in
            let count = min(buffer.count, bytes.count - position)
            buffer.copyBytes(from: bytes[position..<(position + count)])
            position += count
            return count
        }
        #expect(try shell(check), "\(source)")
    }

    /// What the daemon makes for itself nobody else may look into, and that is what its umask says.
    @Test func `a directory that is made for a copy is like its source, whatever the umask`() throws {
        let directory = try OwnedDirectory()
        func shell(_ script: String) throws -> Bool {
            try OwnedProcess.run("/bin/sh", ["-c", "cd '\(directory.path)' && \(script)"]) == 0
        }
        #expect(try shell("mkdir site && touch site/page && chmod 1757 site"))
        let path = directory.path
        let fault = Mutex<(any Error)?>(nil)
        let status = PlainThread.run {
            // From here on the umask is that of this thread alone.
            guard hm_unshare_mounts() == 0 else { return }
            umask(0o077)
            do {
                let root = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
                defer { close(root) }
                var bytes: [UInt8] = []
                try TarWriter.write(source: "/site/.", in: root) { piece in bytes += piece }
                // A stream that names no directories has them made all the same.
                for (target, stream) in [("/new", bytes), ("/plain", TestTar.entry("sub/page", [1]) + TestTar.end)] {
                    // Asked first, as for a container: that makes nothing.
                    try TarReader.check(target, of: root, .init(isContent: true))
                    var position = 0
                    try TarReader.read(to: target, of: root, .init(isContent: true)) { buffer in
                        let count = min(buffer.count, stream.count - position)
                        buffer.copyBytes(from: stream[position..<(position + count)])
                        position += count
                        return count
                    }
                }
            } catch { fault.withLock { $0 = error } }
        }
        expectEqual(status, 0)
        if let error = fault.withLock({ $0 }) { throw error }
        #expect(try shell("stat -c %a new plain plain/sub >modes && printf '1757\\n755\\n755\\n' | cmp - modes"))
    }

    /// Each file that is copied wrongly took one of the daemon's descriptors for good.
    @Test func `what cannot be given its owner is closed`() throws {
        let directory = try OwnedDirectory()
        let path = "\(directory.path)/to"
        mkdir(path, 0o755)
        let outcome = Mutex<(isRefused: Bool, left: Int)?>(nil)
        let status = PlainThread.run {
            // Seen by this thread alone, and gone with it.
            guard hm_unshare_mounts() == 0, mount(path, path, nil, UInt(MS_BIND), nil) == 0,
                mount(nil, path, nil, UInt(MS_BIND | MS_REMOUNT | MS_RDONLY), nil) == 0
            else { return }
            let root = open("/", O_RDONLY | O_DIRECTORY | O_CLOEXEC)
            defer { close(root) }
            let stream = TestTar.entry("./", type: "5") + TestTar.end
            var position = 0, isRefused = false
            do {
                try TarReader.read(to: path, of: root, .init(isContent: true, keepsOwner: true)) { buffer in
                    let count = min(buffer.count, stream.count - position)
                    buffer.copyBytes(from: stream[position..<(position + count)])
                    position += count
                    return count
                }
            } catch { isRefused = true }
            var left = 0
            for number in 0..<4_096 {
                var name = [UInt8](repeating: 0, count: 4_096)
                let count = name.withUnsafeMutableBytes { all in
                    all.withMemoryRebound(to: CChar.self) { text in
                        text.baseAddress.map { readlink("/proc/self/fd/\(number)", $0, text.count) } ?? -1
                    }
                }
                if count > 0, String(decoding: name.prefix(count), as: UTF8.self) == path { left += 1 }
            }
            let found = left
            outcome.withLock { [isRefused] in $0 = (isRefused, found) }
        }
        let ended = outcome.withLock { $0 }
        let found = try #require(ended)
        #expect(status == 0 && found.isRefused && found.left == 0, "\(found)")
    }
}
