// SPDX-License-Identifier: Apache-2.0
import CLinux
import Expectations
import Glibc
import Model
import Testing

@testable import ContainerRuntime

@Suite struct ContainerFilesTests {
    /// - Returns: how the copy ended, and what it said.
    private func copy(_ path: String, meanwhile: () throws -> Void) async throws -> (code: Int, text: String) {
        let session = try ContainerFiles(below: path).reading("/")
        // Its pipe is full by now: it goes on when somebody reads.
        try meanwhile()
        var text = ""
        while let output = try await session.read() {
            switch output {
            case .output: break
            case .errorOutput(let bytes): text += String(decoding: bytes, as: UTF8.self)
            case .ended(let code): return (code, text)
            }
        }
        return (-1, text)
    }

    /// A backup that begins before the end of a volume is not one of half of it.
    @Test func `a directory that is deleted or replaced while it is read is not a copy`() async throws {
        let directory = try OwnedDirectory()
        let path = "\(directory.path)/data"
        func shell(_ script: String) throws {
            try expectEqual(OwnedProcess.run("/bin/sh", ["-c", "cd '\(directory.path)' && \(script)"]), 0, "\(script)")
        }
        try shell("mkdir data && head -c 5000000 /dev/zero > data/a && echo last > data/z")
        try await expectEqual(copy(path, meanwhile: {}).code, 0)
        let replaced = try await copy(path) { try shell("mv data old && mkdir data && rm old/z") }
        #expect(replaced.code == 1 && replaced.text.contains("replaced while it was being read"), "\(replaced)")
        try shell("rm -r data && mv old data")
        let deleted = try await copy(path) { try shell("mv data old && rm -r old") }
        expectEqual(deleted.code, 1, "\(deleted)")
    }

    @Test func `the end of a file is read, and links that lead out of the container lead to nothing`() throws {
        let directory = try OwnedDirectory()
        let script = """
            cd '\(directory.path)' && echo secret >outside && mkdir root && cd root && printf '10\\n70 half\\n' >file \
            && ln -s ../../file up && ln -s ../outside out && ln -s /proc/self/root/etc/hostname magic && mkfifo pipe
            """
        try expectEqual(OwnedProcess.run("/bin/sh", ["-c", script]), 0)
        let root = open("\(directory.path)/root", O_RDONLY | O_DIRECTORY)
        defer { close(root) }
        func end(_ path: String, _ bytes: Int = 100) -> String? {
            ContainerText(endOf: path, in: root, bytesMax: bytes)?.text
        }
        expectEqual(end("/file"), "10\n70 half\n")
        expectEqual(end("/up"), "10\n70 half\n")
        expectEqual(end("/file", 5), "half\n")
        for path in ["/out", "/magic", "/pipe", "/none", "/"] { expectEqual(end(path), nil, "\(path)") }
    }

    @Test func `the daemon opens no device or pipe that a container puts in the place of a file`() throws {
        let directory = try OwnedDirectory()
        // Any user can create a pipe, and only root a device. This one is /dev/zero.
        let script = "cd '\(directory.path)' && mkdir etc && mkfifo etc/group && { mknod etc/passwd c 1 5 || true; }"
        try expectEqual(OwnedProcess.run("/bin/sh", ["-c", script]), 0)
        let root = open(directory.path, O_RDONLY | O_DIRECTORY)
        defer { close(root) }
        for path in geteuid() == 0 ? ["/etc/group", "/etc/passwd"] : ["/etc/group"] {
            expectEqual(hm_open_in_root(root, path, O_RDONLY | O_NONBLOCK, 0), -ENODEV, "\(path)")
        }
    }

    @Test func `a progress file may have any modification time`() throws {
        // Unlike ext4, tmpfs stores every 64-bit time.
        let name = "progress-\(getpid())"
        let root = open("/dev/shm", O_RDONLY | O_DIRECTORY)
        let file = openat(root, name, O_CREAT | O_WRONLY, 0o600)
        defer { _ = (unlinkat(root, name, 0), close(file), close(root)) }
        for seconds in [Int.max, Int.min] {
            try #require(futimens(file, Array(repeating: timespec(tv_sec: seconds, tv_nsec: 0), count: 2)) == 0)
            expectEqual(ContainerText(endOf: "/\(name)", in: root, bytesMax: 10)?.text, "")
        }
    }
}
