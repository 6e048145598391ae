// SPDX-License-Identifier: Apache-2.0
import Expectations
import Foundation
import Model
import TestSupport
import Testing

@testable import ContainerRuntime

struct PodMountTests {
    private func shell(_ script: String, in directory: TemporaryDirectory) async throws -> String {
        try await Shell.run(["sh", "-ec", "cd \"$0\"; \(script)", directory.path]).checked().text
    }

    @Test func `a subpath is created like its volume, and never leads out of it`() async throws {
        let directory = try TemporaryDirectory("subpath")
        defer { directory.remove() }
        defer { SubPathMount.detachAll(in: directory.path) }
        _ = try await shell(
            """
            mkdir -m 2770 volume outside; chown 5:6 volume; echo text >volume/file; mkdir volume/real
            ln -s real volume/inside; ln -s ../outside volume/up; ln -s "$0/outside" volume/absolute
            """, in: directory)
        func mount(_ path: String, _ number: Int) throws(RuntimeError) -> Bool {
            try SubPathMount.mount(
                path, of: directory.file("volume"), on: directory.file("subpath-\(number)"), label: path)
        }
        #expect(try mount("a/b", 0) && !mount("file", 1) && mount("inside/c", 2))
        for path in ["up", "up/new", "absolute", "absolute/new"] {
            let error = #expect(throws: RuntimeError.self) { try mount(path, 3) }
            expectEqual(error?.reason.message.contains("points outside its volume"), true, "\(path)")
        }
        // The mount stays where it was checked, whatever takes the place of its path.
        let seen = try await shell(
            """
            mv volume/a volume/moved; ln -s ../outside volume/a; touch subpath-0/x
            stat -c '%a %u:%g' subpath-0; cat subpath-1; ls volume/moved/b; ls volume/real; ls outside
            """, in: directory)
        expectEqual(seen, "2770 5:6\ntext\nx\nc")
        SubPathMount.detachAll(in: directory.path)
        try await expectEqual(shell("ls; ls volume/moved/b", in: directory), "outside\nvolume\nx")
    }

    @Test func `empty directories keep their files until their task is removed`() async throws {
        let directory = try TemporaryDirectory("empty")
        defer { directory.remove() }
        let store = EmptyDirectories(root: directory.file("pods"))
        defer { try? store.remove(of: "t") }
        let disk = EmptyDirectory(name: "disk"), memory = EmptyDirectory(name: "ram", isInMemory: true, sizeBytes: 8192)
        for _ in 0..<2 {
            _ = try store.ensure(disk, of: "t", group: nil)
            _ = try store.ensure(memory, of: "t", group: 9)
            _ = try await shell("echo x >>pods/t/disk/f; echo x >>pods/t/ram/f", in: directory)
        }
        let seen = try await shell(
            """
            touch kept; ln -s "$0" pods/t/disk/link; cd pods; stat -c '%a %g' . t/disk t/ram; cat t/*/f | wc -l
            head -c 9000 /dev/zero >t/ram/big 2>/dev/null || echo full
            """, in: directory)
        expectEqual(seen, "700 0\n777 0\n2777 9\n4\nfull")
        expectEqual(store.tasks(), ["t"])
        try store.remove(of: "t")
        #expect(store.tasks().isEmpty)
        try await expectEqual(shell("ls", in: directory), "kept\npods")
    }

    @Test func `a file group gets a volume, but not the target of a link in it`() async throws {
        let directory = try TemporaryDirectory("group")
        defer { directory.remove() }
        _ = try await shell(
            "umask 077; mkdir -p volume/sub; touch volume/sub/f outside; ln -s ../outside volume/link", in: directory)
        try VolumeGroup.give(directory.file("volume"), to: 2000)
        let seen = try await shell("stat -c '%a %g' volume volume/sub volume/sub/f outside", in: directory)
        expectEqual(seen, "2770 2000\n2770 2000\n660 2000\n600 0")
    }

    @Test func `a variable cannot lead a subpath out of its volume, and is not quoted`() throws {
        var mount = MountSpec(source: .volume("data"), target: "/data")
        mount.subPathExpression = "logs/$(NAME)"
        try expectEqual(ContainerdRuntime.subPath(of: mount, environment: ["NAME=a=b"]), "logs/a=b")
        let error = #expect(throws: RuntimeError.self) {
            try ContainerdRuntime.subPath(of: mount, environment: ["NAME=../../password"])
        }
        expectEqual(error?.reason.message.contains("password"), false)
    }
}
