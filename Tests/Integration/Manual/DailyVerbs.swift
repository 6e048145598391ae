// SPDX-License-Identifier: Apache-2.0
import Expectations
import Glibc
import TestSupport
import Testing

extension BlackBox.Sessions {
    /// `web` is frozen, found so by a new daemon, goes on with the same process, and can be deleted while it rests.
    static func rest(_ daemon: TestDaemon) async throws {
        func task() async throws -> JSONValue? { try await daemon.ask("/v1/tasks?app=web").items.first }
        let pid = try await task()?["pid"].int
        try await daemon.cli("pause", "web").checked()
        try await expectEqual(task()?["state"].string, "paused")
        let refused = try await daemon.cli("exec", "web", "--", "true")
        #expect(refused.status == 7 && refused.stderr.contains("is paused"), "\(refused)")
        try await daemon.restart()
        try await eventually("it is found as it was") { try await task()?["state"].string == "paused" }
        try await daemon.cli("unpause", "web").checked()
        try await daemon.cli("exec", "web", "--", "true").checked()
        try await expectEqual(task()?["pid"].int, pid)

        let looker = try ChildProcess(
            [Repository.binary, "attach", "web", "--sig-proxy", "false", "--socket", daemon.socket],
            log: daemon.directory.file("attach.log"))
        try await eventually("it says that there is no input") {
            try daemon.directory.read("attach.log").contains("has no standard input")
        }
        looker.signal(SIGINT)
        _ = try await looker.wait(within: .seconds(5))
        try await expectEqual(task()?["pid"].int, pid, "who looks on leaves alone")
        try await daemon.cli("pause", "web").checked()
    }

    /// A namespace that has its share gets no more, whoever asks for it, and keeps what it has.
    static func share(_ daemon: TestDaemon, _ image: String) async throws {
        func app(_ arguments: String...) async throws -> ShellOutput {
            try await daemon.cli(["app"] + arguments + ["--namespace", "team"])
        }
        try await daemon.cli("quota", "set", "team", "--tasks", "2", "--memory", "256Mi").checked()
        let vague = try await app("deploy", "own", "--image", image)
        #expect(vague.status == 7 && vague.stderr.contains("reservation or limit"), "\(vague)")
        try await app("deploy", "own", "--image", image, "--replicas", "2", "--reserve-memory", "64m").checked()
        let more = try await app("scale", "own", "3")
        #expect(
            more.status == 7 && more.stderr.contains("is 2 tasks: it uses 2, and this change needs 1 more"), "\(more)")
        try await daemon.cli("quota", "set", "team", "--tasks", "1").checked()
        let quota = try await daemon.json("quota", "info", "team")
        #expect(quota["used"]["tasks"].int == 2 && quota["limits"]["tasks"].int == 1, "\(quota)")
        let running = try await daemon.ask("/v1/tasks?app=own&namespace=team").items
        expectEqual(running.count { $0["state"].string == "running" }, 2, "\(running)")
        try await daemon.cli("quota", "rm", "team", "--yes").checked()
        try await app("scale", "own", "3").checked()
        try await app("delete", "own", "--yes").checked()
    }

    /// An image under another name, in a registry, and in an archive.
    static func carry(_ daemon: TestDaemon, _ registry: TestRegistry, _ image: String) async throws {
        let copy = "\(registry.address)/carried/copy:1", file = daemon.directory.file("carried.tar")
        try await daemon.cli("image", "tag", image, copy).checked()
        try await daemon.cli("image", "push", copy).checked()
        let again = try await daemon.json("image", "push", copy)
        expectEqual(again["sent_bytes"].int, 0, "\(again)")
        try await daemon.cli("image", "save", copy, "-o", file).checked()
        try await daemon.cli("image", "rm", copy).checked()
        let gone = try await daemon.cli("image", "inspect", copy)
        expectEqual(gone.status, 6, "\(gone)")
        try await daemon.cli("image", "pull", copy).checked()
        try await daemon.cli("image", "rm", copy).checked()
        try await daemon.cli("image", "import", file).checked()
        try await expectEqual(daemon.json("image", "inspect", copy)["name"].string, copy)
    }
}
