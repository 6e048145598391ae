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

    /// The versions of Ubuntu 22.04. That of containerd is from its updates.
    private static let ubuntu: [String: String] = [
        "libc6": "2.35", "libgcc-s1": "12-20220319", "libstdc++6": "12-20220319", "libnftables1": "1.0.2",
        "libnl-3-200": "3.5.0", "libnl-nf-3-200": "3.5.0", "libnl-route-3-200": "3.5.0", "libseccomp2": "2.5.3",
        "libsqlite3-0": "3.37.2", "zlib1g": "1:1.2.11", "libcurl4": "7.81.0", "containerd": "1.6.12", "runc": "1.1.0",
        "ca-certificates": "20211016", "gpgv": "2.2.27", "debconf": "1.5.79", "libsystemd0": "249", "mount": "2.37.2",
        "crun": "0.17",
    ]

    /// A build on a newer system than Debian 12 needs that system's libraries.
    private static func expectInstallableOnUbuntu(_ package: String) async throws {
        guard try await Shell.run(["grep", "-q", "^12[.]", "/etc/debian_version"]).status == 0 else { return }
        let depends = try await Shell.run(["dpkg-deb", "--field", package, "Depends"]).checked().text
        for dependency in depends.split(separator: ",") {
            var isMet = false
            for choice in dependency.split(separator: "|") {
                let words = choice.split { " ()\n".contains($0) }.map(String.init)
                guard let version = ubuntu[words[0]] else { continue }
                let comparison = ["dpkg", "--compare-versions", version, "ge", words.count == 3 ? words[2] : "0"]
                if try await Shell.run(comparison).status == 0 { isMet = true }
            }
            #expect(isMet, "Ubuntu 22.04 lacks \(dependency)")
        }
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
            for package in [full, client] { try await Self.expectInstallableOnUbuntu(package) }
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
                hivemind context create ci --address \(TestDaemon.nodeAddress):4483 --ca-file /tmp/ca.pem --token "$TOKEN" >&2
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
