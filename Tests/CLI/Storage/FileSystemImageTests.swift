// SPDX-License-Identifier: Apache-2.0
import APIClient
import Expectations
import Foundation
import Model
import TestSupport
import Testing

@testable import CommandSupport
@testable import Projects

/// `hivemind image import rootfs.tar NAME`: an image of a root file system.
struct FileSystemImageTests {
    private func shell(_ script: String, in directory: TemporaryDirectory) async throws -> ShellOutput {
        try await Shell.run(["sh", "-ec", script], directory: directory.path).checked()
    }

    private func makeTree(in directory: TemporaryDirectory) async throws {
        _ = try await shell(
            "mkdir -p tree/bin tree/etc; echo hello >tree/etc/motd; tar -C tree -cf tree.tar .; gzip -k tree.tar",
            in: directory)
    }

    @Test(arguments: ["tree.tar", "tree.tar.gz"])
    func `an image has the file as its layer, and names what is in it by digest`(file: String) async throws {
        try await withTemporaryDirectory("system") { directory in
            try await makeTree(in: directory)
            let archive = try FileSystemArchive()
            let bytes = try Data(contentsOf: URL(fileURLWithPath: directory.file(file)))
            for start in stride(from: 0, to: bytes.count, by: 1_000) {
                try archive.take(Array(bytes[start..<min(start + 1_000, bytes.count)]))
            }
            let facts = FileSystemArchive.Facts(
                changes: try ImageChanges([#"CMD ["cat", "/etc/motd"]"#]), platform: try ImagePlatform("linux/arm/v7"),
                message: "by hand", createdAt: FakeTerminal.now)
            try archive.finish(facts, source: file)
            let made = try #require(FileManager.default.contents(atPath: archive.path))
            try made.write(to: URL(fileURLWithPath: directory.file("image.tar")))

            let sums = try await shell(
                """
                mkdir image; tar -C image -xf image.tar; cd image/blobs/sha256
                for blob in *; do [ "$(sha256sum <$blob)" = "$blob  -" ]; done
                cmp "$(sha256sum <../../../\(file) | cut -c -64)" ../../../\(file)
                sha256sum <../../../tree.tar | cut -c -64
                """, in: directory)
            let index = try await shell("cat image/index.json", in: directory).text
            #expect(index.contains("application/vnd.oci.image.manifest.v1+json"), "\(index)")
            let blobs = try await shell("ls image/blobs/sha256", in: directory).lines
            expectEqual(blobs.count, 3, "layer, config and manifest: \(blobs)")
            let config = try await shell("grep -ah diff_ids image/blobs/sha256/*", in: directory).text
            #expect(config.contains(#""diff_ids":["sha256:\#(sums.text)"]"#), "\(config)")
            #expect(config.contains(#""config":{"Cmd":["cat","/etc/motd"]}"#), "\(config)")
            #expect(config.contains(#""architecture":"arm""#) && config.contains(#""variant":"v7""#), "\(config)")
            #expect(config.contains(#""comment":"by hand""#), "\(config)")
        }
    }

    @Test func `it is sent as any archive, under its name, also in the words of Docker`() async throws {
        try await withTemporaryDirectory("system") { directory in
            try await makeTree(in: directory)
            let tar = directory.file("tree.tar")
            for words in [["image", "import", tar, "team/tree:1"], ["import", "-c", "USER app", tar, "team/tree:1"]] {
                let daemon = FakeDaemon().on("POST /v1/images/import?", .ok(Sample.list(Sample.image)))
                let result = await hivemind(words, daemon: daemon)
                expectEqual(result.status, 0, "\(result)")
                expectEqual(daemon.log, ["POST /v1/images/import?name=team%2Ftree%3A1"])
                guard case .file(let path) = daemon.requests.first?.body else {
                    Issue.record("no file was sent")
                    continue
                }
                #expect(path.hasPrefix("/dev/fd/"), "a file with a name could stay behind")
            }
            let text = String(decoding: try Data(contentsOf: URL(fileURLWithPath: tar)), as: UTF8.self)
            let daemon = FakeDaemon().on("POST /v1/images/import?", .ok(Sample.list(Sample.image)))
            let piped = await hivemind("import", "-", "tree", daemon: daemon, options: .init(input: text))
            #expect(piped.status == 0 && daemon.log == ["POST /v1/images/import?name=tree"], "\(piped)")
        }
    }

    @Test func `what is no root file system is refused before anything is sent`() async throws {
        try await withTemporaryDirectory("system") { directory in
            try await makeTree(in: directory)
            _ = try await shell(
                """
                echo '{}' >index.json; echo '{}' >oci-layout; tar -cf saved.tar index.json oci-layout
                echo nothing >text; head -c 700 tree.tar >short.tar; head -c 60 tree.tar.gz >short.tar.gz
                printf '\\3757zXZ\\0 and so on' >data.tar.xz; : >empty
                """, in: directory)
            for (file, says) in [
                ("saved.tar", "an image archive"), ("text", "not a tar file"), ("short.tar", "truncated"),
                ("short.tar.gz", "corrupt or truncated"), ("data.tar.xz", "compressed with xz"), ("empty", "is empty"),
                ("tree", "is a directory"), ("none", "cannot open"),
            ] {
                let daemon = FakeDaemon()
                let result = await hivemind("image", "import", directory.file(file), "tree", daemon: daemon)
                #expect(result.status != 0 && result.err.contains(says), "\(file): \(result)")
                #expect(daemon.log.isEmpty, "\(file)")
            }
            let unnamed = await hivemind("image", "import", directory.file("tree.tar"), "--change", "USER app")
            #expect(unnamed.status == 2 && unnamed.err.contains("FILE NAME"), "\(unnamed)")
        }
    }

    @Test func `changes are read as in a Dockerfile`() throws {
        let changes = try ImageChanges([
            "CMD echo $HOME", #"entrypoint ["/init"]"#, #"ENV A=1 B="two words""#, "ENV A=3", "EXPOSE 80 53/udp 90-91",
            "WORKDIR /srv", "WORKDIR app", "USER 1000:1000", "VOLUME /data", "LABEL team=shop",
        ])
        expectEqual(changes.command, ["/bin/sh", "-c", "echo $HOME"])
        expectEqual(changes.entrypoint, ["/init"])
        expectEqual(changes.environment, ["B=two words", "A=3"])
        expectEqual(changes.ports?.keys.sorted(), ["53/udp", "80/tcp", "90/tcp", "91/tcp"])
        expectEqual(changes.directory, "/srv/app")
        expectEqual(changes.user, "1000:1000")
        expectEqual(changes.volumes?.keys.sorted(), ["/data"])
        expectEqual(changes.labels, ["team": "shop"])
        for line in ["", "RUN ls", "CMD", "CMD ['a']", "ENV A", "ENV A=\"1", "EXPOSE 0", "EXPOSE 80/a", "EXPOSE 9-8"] {
            #expect(throws: CLIError.self, "\(line)") { try ImageChanges([line]) }
        }
    }
}
