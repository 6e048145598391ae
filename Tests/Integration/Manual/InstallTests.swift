// SPDX-License-Identifier: Apache-2.0
import Expectations
import Foundation
import Model
import TestSupport
import Testing

extension BlackBox {
    /// What `make install` and the packages consist of. Services, boots and removal are tried in a virtual machine: Tests/VM.
    @Suite struct Installation {
        static let programs = URL(fileURLWithPath: Repository.binary).deletingLastPathComponent().path

        /// - Returns: the prefix as it is on the disk.
        static func install(into directory: TemporaryDirectory) async throws -> String {
            try await Shell.run(
                ["\(Repository.root)/packaging/tree", programs, directory.path, "/opt/hive", "--strip"],
                timeout: .seconds(600)
            ).checked()
            return directory.file("opt/hive")
        }

        @Test func `what is installed is whole and knows where it is`() async throws {
            try await withTemporaryDirectory("install") { directory in
                let prefix = try await Self.install(into: directory)
                let version = try await Shell.run(["\(prefix)/bin/hivemind", "--version"]).checked().text
                #expect(version.hasPrefix("hivemind "))
                let unit = try String(contentsOfFile: "\(prefix)/lib/systemd/system/hivemind.service", encoding: .utf8)
                #expect(unit.contains("\nExecStart=/opt/hive/bin/hivemind daemon\n"))
                let page = try await Shell.run(["zcat", "\(prefix)/share/man/man1/hivemind.1.gz"]).checked().stdout
                #expect(page.contains(".SS hivemind app deploy\n"))
                // The list by which it is removed names every file.
                let listed = try String(contentsOfFile: "\(prefix)/lib/hivemind/files", encoding: .utf8)
                let there = try await Shell.run(["find", prefix, "-type", "f", "-printf", "%P\\n"]).checked().lines
                expectEqual(Set(listed.split(separator: "\n").map(String.init)), Set(there.map { "\($0)" }))
                // Under its other name it is the same program, which knows other words.
                let other = try await Shell.run(["\(prefix)/bin/mllm", "help"]).checked().stdout
                #expect(other.contains("mllm models list  "))
            }
        }

        @Test func `relative paths, blanks, linked directories and a strict umask do an installation no harm`()
            async throws
        {
            try await withTemporaryDirectory("places") { directory in
                // Scripts stand for the programs, and for systemd, which is to start nothing here.
                let script: String = #"""
                    cd "$1"
                    mkdir -p built mocks "stage/a b/share" "stage/a b/man"
                    chmod 700 "stage/a b"
                    ln -s ../man "stage/a b/share/man"
                    mock() { printf '#!/bin/sh\n%s\n' "$2" >"$1" && chmod +x "$1"; }
                    mock built/hivemind 'echo "{\"command\": {\"commandName\": \"hivemind\", \"abstract\": \"\"}}"'
                    for name in hivemindd hivemind-log swift-backtrace; do mock built/$name true; done
                    mock mocks/objdump 'echo GLIBC_2.17'
                    for name in systemctl dpkg-query; do mock mocks/$name true; done
                    PATH=$1/mocks:$PATH
                    umask 077
                    "$2/packaging/tree" built stage "/a b/"
                    stat -c %a "stage/a b" "stage/a b/man/man1/hivemind.1.gz"
                    grep ^ExecStart= "stage/a b/lib/systemd/system/hivemind.service"
                    "$2/packaging/tree" built stage relative 2>/dev/null || echo refused

                    "$2/packaging/tree" built archive /usr/local
                    cp "$2/packaging/install.sh" archive/usr/local
                    chmod -R go= archive
                    PREFIX="$1/c d/" sh archive/usr/local/install.sh >/dev/null
                    stat -c %a "c d/bin" "c d/bin/hivemind" "c d/share/man/man1/hivemind.1.gz"
                    grep -cxF "ExecStart=\"$1/c d/bin/hivemind\" daemon" "c d/lib/systemd/system/hivemind.service"

                    # A daemon that runs from there is found to be ended.
                    . "$2/packaging/uninstall"
                    cp /bin/sleep "c d/bin/hivemindd"
                    "c d/bin/hivemindd" 20 >lock 2>&1 &
                    for _ in $(seq 100); do
                        found=$(hm_processes "$(pwd -P)" hivemindd || true)
                        [ -z "$found" ] || break
                        sleep 0.1
                    done
                    kill $!
                    [ "$found" != $! ] || echo found
                    """#
                let words: [String] = ["sh", "-ec", script, "sh", directory.path, "\(Repository.root)"]
                let said = try await Shell.run(words, timeout: .seconds(600)).checked().stdout
                let made: String = "700\n644\nExecStart=\"/a b/bin/hivemind\" daemon\nrefused\n"
                let unpacked: String = "755\n755\n644\n1\nfound\n"
                expectEqual(said, made + unpacked)
            }
        }

        @Test func `setup takes libcurl4t64 for libcurl4`() async throws {
            try await withTemporaryDirectory("setup") { directory in
                let script: String = #"""
                    cd "$1"
                    printf '#!/bin/sh\nshift 3\nfor name; do [ $name = libcurl4 ] || echo installed; done\n' >dpkg-query
                    printf '#!/bin/sh\nexit 1\n' >apt-get
                    chmod +x dpkg-query apt-get
                    PATH=$1:$PATH "$2" run
                    """#
                let words: [String] = ["sh", "-ec", script, "sh", directory.path, Repository.script("setup")]
                let said = try await Shell.run(words).checked().stdout
                #expect(said.isEmpty)
            }
        }

        @Test func `setup waits for the locks of apt and dpkg, and installs only what the demo uses`() async throws {
            try await withTemporaryDirectory("setup") { directory in
                // PATH has only the mocks and a few tools, and the directories that setup adds to it are emptied.
                let script: String = #"""
                    cd "$1"
                    mkdir bin
                    for name in bash cat chmod env grep head mktemp rm sed sleep sort tail tee; do
                        ln -s "$(command -v $name)" bin
                    done
                    mock() { printf '#!/bin/sh\n%s\n' "$2" >"bin/$1" && chmod +x "bin/$1"; }
                    mock dpkg-query 'exit 1'
                    mock apt-cache 'echo called >>cache; echo "Package: libcurl4t64"'
                    mock apt-get '[ -e tried-$2 ] || { : >tried-$2; echo "E: Could not get lock /$2." >&2; exit 100; }
                        echo "$*" >>calls'
                    for place in /usr/local/sbin /usr/sbin /sbin; do mount -t tmpfs none $place; done
                    PATH=$1/bin "$2" demo
                    [ ! -e /usr/sbin/policy-rc.d ]
                    """#
                let said = try await Shell.run([
                    "unshare", "--mount", "sh", "-ec", script, "sh", directory.path, Repository.script("setup"),
                ]).checked().stdout
                #expect(said.contains("another package manager: Could not get lock /update."), "\(said)")
                #expect(said.contains("another package manager: Could not get lock /install."), "\(said)")
                let words = Set(try directory.read("calls").split(whereSeparator: \.isWhitespace))
                #expect(words.isSuperset(of: ["containerd", "haproxy", "libcurl4t64"]), "\(words)")
                #expect(words.isDisjoint(with: ["libcurl4", "chromium", "prometheus", "pebble", "restic", "ufw"]))
                try expectEqual(directory.read("cache"), "called\n")
            }
        }

        @Test func `a demo image runs whatever busybox the machine has`() async throws {
            try await withTemporaryDirectory("busybox") { directory in
                // It answers `--list`, and loads libraries as the busybox of Debian's installer does.
                let said = try await Shell.run([
                    "sh", "-ec",
                    """
                    cd "$1"
                    BUSYBOX=/bin/echo python3 "$2" --format docker --output image.tar >image.digest
                    tar -xf image.tar
                    mkdir root
                    for layer in */layer.tar; do tar -xf "$layer" -C root; done
                    chroot root /bin/busybox it runs
                    """,
                    "sh", directory.path, Repository.script("demo-image"),
                ]).checked().text
                expectEqual(said, "it runs")
            }
        }

        @Test func `a system that cannot run it is refused by name, before anything is installed`() async throws {
            try await withTemporaryDirectory("check") { directory in
                let prefix = try await Self.install(into: directory)
                /// Runs the check where `program` says `answer`.
                func check(_ program: String, _ answer: String, _ arguments: [String] = []) async throws -> ShellOutput
                {
                    let programs = directory.file("programs-\(program)")
                    try await Shell.run([
                        "sh", "-c", "mkdir -p $1; printf '#!/bin/sh\\necho %s\\n' \"$3\" >$1/$2; chmod +x $1/$2", "sh",
                        programs,
                        program, "'\(answer)'",
                    ]).checked()
                    return try await Shell.run(
                        [
                            "sh", "-c",
                            "PATH=\(programs):$PATH exec \(prefix)/lib/hivemind/check \(arguments.joined(separator: " "))",
                        ])
                }
                let fine = try await check("nothing", "", ["--system"])
                expectEqual(fine.status, 0, "\(fine)")
                let old = try await check("getconf", "glibc 2.17")
                #expect(old.status == 2 && old.stderr.contains("glibc 2.17 is too old"), "\(old)")
                let other = try await check("uname", "Plan9")
                #expect(other.status == 2 && other.stderr.contains("this is Plan9, not Linux"), "\(other)")
                let runtime = try await check("containerd", "containerd github.com/containerd/containerd v1.4.13 abc")
                #expect(runtime.status == 3 && runtime.stderr.contains("containerd 1.4.13 is too old"), "\(runtime)")
                let curl = try await check("ldconfig", "0 libs found in cache")
                #expect(curl.status == 2 && curl.stderr.contains("libcurl.so.4 is not installed"), "\(curl)")

                let made: JoinToken? = JoinToken(
                    identity: [UInt8](repeating: 1, count: JoinToken.identityBytes),
                    secret: [UInt8](repeating: 200, count: JoinToken.secretBytes),
                    digest: [UInt8](repeating: 3, count: JoinToken.digestBytes), addresses: ["10.0.0.1:4484"])
                let token: String = try #require(made).text
                let wrong: [String] = ["", "nonsense", "hmj_0", String(token.dropLast(8))]
                for text in wrong + [token, token.uppercased()] {
                    let words: [String] = ["env", "HIVEMIND_JOIN=\(text)", "\(prefix)/lib/hivemind/check", "--system"]
                    let joining = try await Shell.run(words)
                    let isRefused: Bool = joining.status == 1
                    expectEqual(isRefused, wrong.contains(text), "\(text): \(joining)")
                }
            }
        }

        @Test func `the data directory is found where it is set, and only one of ours is deleted`() async throws {
            try await withTemporaryDirectory("remove") { directory in
                // Read under another name, the script only defines its functions.
                let script: String = """
                    cd "$1"
                    . "$2"
                    mkdir -p etc/default etc/hivemind var/lock other ours
                    echo 'data-dir: /by/file # a disk' >etc/hivemind/daemon.yaml
                    hm_data_directory "$1"
                    echo 'HIVEMIND_DATA_DIR=/old' >etc/default/hivemind
                    echo ' HIVEMIND_DATA_DIR = "/by/variable" ' >>etc/default/hivemind
                    echo '#HIVEMIND_DATA_DIR=/no' >>etc/default/hivemind
                    hm_data_directory "$1"
                    echo '{}' >other/node.json
                    echo '{"cluster_id": "c", "member_id": 1}' >ours/node.json
                    for name in var other ours; do hm_delete "$1/$name" >/dev/null 2>&1; done
                    for name in var other ours; do [ ! -d $name ] || echo $name; done
                    """
                let words: [String] = [
                    "sh", "-ec", script, "sh", directory.path, "\(Repository.root)/packaging/uninstall",
                ]
                let said = try await Shell.run(words).checked().stdout
                expectEqual(said, "/by/file\n/by/variable\nvar\nother\n")
            }
        }
    }
}
