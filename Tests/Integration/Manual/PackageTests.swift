// SPDX-License-Identifier: Apache-2.0
import Expectations
import Foundation
import Model
import TestSupport
import Testing

extension BlackBox.Installation {
    /// Runs a script of `packaging` on the built programs, with its output in `directory`.
    /// - Returns: the files that it wrote.
    private static func make(_ script: String, _ flags: [String], in directory: TemporaryDirectory) async throws
        -> [String]
    {
        try await Shell.run(
            ["\(Repository.root)/packaging/\(script)", programs] + flags,
            environment: ["PACKAGE_DIR": directory.path], timeout: .seconds(600)
        ).checked().lines.map { "\($0)" }
    }

    @Test func `the client package is small, gives way to the full one, and does not replace it`() async throws {
        try await withTemporaryDirectory("packages") { directory in
            let files = try await Self.make("build", ["--quick"], in: directory)
            try #require(files.count == 4, "\(files)")
            let (archive, full, client) = (files[1], files[2], files[3])

            let depends = try await Shell.run(["dpkg-deb", "--field", client, "Depends"]).checked().text
            for name in ["libnftables", "libnl", "libseccomp", "sqlite", "containerd"] {
                #expect(!depends.contains(name), "\(depends)")
            }
            try await Shell.run(["tar", "-xzf", archive, "--strip-components=1", "-C", directory.path]).checked()
            try await expectEqual(Shell.run(["ls", directory.file("bin")]).checked().stdout, "hivemind\nmllm\n")
            let daemon = try await Shell.run([directory.file("bin/hivemind"), "daemon"])
            #expect(daemon.status == 6 && daemon.stderr.contains("hivemindd"), "\(daemon)")

            // dpkg works on a private overlay of this machine's root, in which /run is empty, so it starts no service.
            let script: String = #"""
                mkdir "$1/overlay" && mount -t tmpfs none "$1/overlay" && cd "$1/overlay"
                mkdir upper work root
                mount -t overlay -o lowerdir=/,upperdir=upper,workdir=work none root
                mount -t tmpfs none root/run
                mount -t tmpfs none root/usr/local
                mount -t proc none root/proc
                mount --rbind /dev root/dev
                # Indexing the manual pages of the whole machine can take minutes.
                rm -f root/var/lib/man-db/auto-update
                cp "$2" root/full.deb
                cp "$3" root/client.deb
                inside() { chroot root env DEBIAN_FRONTEND=noninteractive PATH=/usr/sbin:/usr/bin:/sbin:/bin "$@"; }
                step() {
                    inside dpkg --force-depends "$@" >&2 || printf 'refused: '
                    echo $(inside dpkg-query -S /usr/bin/hivemind) $(cd root/usr/bin && ls -d hivemind*) \
                        $(inside dpkg-query -W -f '${Package}=${db:Status-Status} ' 'hivemind*' | grep -o '[a-z-]*=installed')
                }
                inside dpkg --remove hivemind hivemind-client >&2
                step --install /client.deb
                step --install /full.deb
                step --install /client.deb
                inside dpkg --remove hivemind >&2
                step --install /client.deb
                """#
            let result = try await Shell.run(
                ["unshare", "--mount", "--net", "sh", "-ec", script, "sh", directory.path, full, client],
                timeout: .seconds(300)
            ).checked()
            let onlyClient = "hivemind-client: /usr/bin/hivemind hivemind hivemind-client=installed"
            let node = "hivemind: /usr/bin/hivemind hivemind hivemind-log hivemindd hivemind=installed"
            expectEqual(result.lines.map { "\($0)" }, [onlyClient, node, "refused: \(node)", onlyClient], "\(result)")
            #expect(result.stderr.contains("it includes the client"))
        }
    }

    @Test func `the client in its image reaches a cluster over TLS`() async throws {
        try await withTestDaemon("image", ["--listen", "\(TestDaemon.nodeAddress):4483"]) { daemon in
            let archive = try #require(
                try await Self.make("client-image", ["test/client:1"], in: daemon.directory).first)
            try await daemon.cli("image", "import", archive).checked()
            let version = try await daemon.cli("run", "--rm", "test/client:1", "--", "--version").checked()
            expectEqual(version.text, "hivemind \(BuildInfo.version)")

            let token = try #require(
                try await daemon.json("auth", "token", "create", "--role", "viewer")["token"].string)
            let authority = try await Shell.run(["cat", "\(daemon.dataDirectory)/listen/ca.pem"]).checked().stdout
            let job = """
                echo "$CA" >/tmp/ca.pem
                hivemind context create ci --address \(TestDaemon.nodeAddress):4483 --ca /tmp/ca.pem --token "$TOKEN" >&2
                hivemind node ls --context ci -o name
                """
            let nodes = try await daemon.cli(
                "run", "--rm", "--network", "host", "--env", "CA=\(authority)", "--env", "TOKEN=\(token)",
                "--entrypoint", "sh", "test/client:1", "--", "-ec", job
            ).checked()
            expectEqual(nodes.text, "image", "\(nodes)")
        }
    }
}
