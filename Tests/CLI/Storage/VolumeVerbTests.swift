// SPDX-License-Identifier: Apache-2.0
import APIClient
import APIModel
import Expectations
import Model
import Testing

@testable import CommandSupport
@testable import StorageCommands

struct VolumeVerbTests {
    private static func move(_ phase: VolumeMoveView.Phase, _ reason: Reason? = nil) -> VolumeMoveView {
        VolumeMoveView(
            namespace: "default", volumes: ["conf", "data"], from: "alpha", to: "beta", phase: phase, copiedBytes: 512,
            totalBytes: 1024, reason: reason, beganAt: Sample.start, changedAt: Sample.start)
    }

    @Test func `a move is followed to its end, and names what goes with the volume`() async {
        let daemon = FakeDaemon().on("POST /v1/volumes/data/move", .ok(Self.move(.copying), status: 202))
            .on("GET /v1/volumes/data/move", .ok(Self.move(.starting)), .ok(Self.move(.done)))
        let result = await hivemind("volume", "move", "data", "--to", "beta", daemon: daemon)
        #expect(result.status == 0 && result.out == "volume `data` moved to `beta`\n", "\(result)")
        #expect(result.err.contains("also moving `conf`") && result.err.contains("50 %"), "\(result.err)")
        #expect(result.err.contains("starting the apps on `beta`"))
    }

    @Test func `a volume that only a schedule uses names it`() async {
        var volume = Sample.volume
        volume.usedBy = []
        let mounts = [MountSpec(source: .volume(volume.name), target: "/data")]
        let cron = CronView(
            name: "nightly", namespace: volume.namespace, schedule: "0 3 * * *", zone: "UTC", overlap: .skip,
            windowMilliseconds: nil, paused: false, nextAt: nil, lastAt: nil, lastJob: nil, lastState: nil,
            createdAt: Sample.start, version: 1,
            spec: JobSpec(service: ServiceSpec(name: "nightly", image: "x", mounts: mounts)))
        let daemon = FakeDaemon().on("GET /v1/volumes", .ok(Sample.list(volume))).on(
            "GET /v1/crons", .ok(Sample.list(cron))
        )
        .on("GET /v1/volumes/\(volume.name)", .ok(volume))
        for words in [["ls"], ["info", volume.name]] {
            let result = await hivemind(["volume"] + words, daemon: daemon)
            #expect(result.out.contains("schedule nightly"), "\(result)")
        }
        let bare = FakeDaemon().on("GET /v1/volumes", .ok(Sample.list(volume)))
        await expectEqual(hivemind("volume", "ls", daemon: bare).status, 0, "the list does not need the schedules")
    }

    @Test func `volumes are listed by size, the largest first`() async {
        func volume(_ name: String, _ bytes: Int64?) -> VolumeView {
            var volume = Sample.volume
            (volume.name, volume.usedBytes) = (name, bytes)
            return volume
        }
        let daemon = FakeDaemon().on(
            "GET /v1/volumes",
            .ok(Sample.list(volume("a", nil), volume("b", nil), volume("gone", nil), volume("c", nil)))
        )
        for (name, bytes) in [("a", 1 << 20), ("b", nil), ("c", 5 << 30)] as [(String, Int64?)] {
            daemon.on("GET /v1/volumes/\(name)?", .ok(volume(name, bytes)))
        }
        let result = await hivemind("volume", "ls", "--size", daemon: daemon)
        let rows = result.out.split(separator: "\n").map { $0.split(separator: " ").first ?? "" }
        #expect(rows == ["NAME", "c", "a", "b"] && result.out.contains("5 GiB"), "\(result)")
    }

    @Test func `of an app only what mounts the volume is stopped for it, and nothing that has ended`() async throws {
        func service(_ name: String, restart: RestartPolicy = .always, volume: String = "data") -> ServiceSpec {
            var spec = ServiceSpec(name: name, image: "x")
            spec.restart = restart
            spec.mounts = [MountSpec(source: .volume(volume), target: "/data")]
            return spec
        }
        func users(_ app: AppView) async throws -> [String] {
            var volume = Sample.volume
            volume.usedBy = ["web"]
            let daemon = FakeDaemon().on("GET /v1/volumes/data", .ok(volume)).on("GET /v1/apps/web", .ok(app))
            let pause = VolumePause(
                client: Client(transport: daemon, namespace: nil), terminal: FakeTerminal().terminal(daemon, .init()),
                volume: "data")
            return try await pause.look().running.map(\.text)
        }
        try await expectEqual(users(Sample.app(of: service("db"))), ["web"])
        try await expectEqual(users(Sample.app(of: service("db"), service("front", volume: "other"))), ["web/db"])
        var app = Sample.app(of: service("db"), service("setup", restart: .no), service("front", volume: "other"))
        app.services[1].replicas.running = 0
        try await expectEqual(users(app), ["web/db"])
    }

    @Test func `--stop leaves the stopping to the daemon, and reports its refusal`() async {
        let commands: [[String]] = [
            ["restore", "data", "--from", "latest", "--yes"], ["restore", "data", "-", "--yes"],
            ["import", "data", "-", "--yes"], ["clone", "data", "copy"], ["backup", "data", "-"],
        ]
        for words in commands {
            let daemon = FakeDaemon().on("GET /v1/volumes/data", .ok(Sample.volume))
                .on("GET /v1/volumes", .ok(Sample.list(Sample.volume))).on("GET /v1/apps/web", .ok(Sample.app()))
            for work in ["restore", "files?", "clone?"] {
                _ = daemon.on("POST /v1/volumes/data/\(work)", .problem(Problem(.forbidden, "not allowed")))
            }
            let result = await hivemind(["volume"] + words + ["--stop"], daemon: daemon)
            #expect(result.status == 5 && result.err.contains("not allowed"), "\(words): \(result)")
            #expect(!daemon.log.contains("POST /v1/apps/web/stop"), "\(words)")
        }
    }

    @Test func `a move that failed says where the volume is and why`() async {
        let failed = Self.move(.failed, Reason(.crashLoop, "it keeps ending", hint: "look at its log"))
        let daemon = FakeDaemon().on("GET /v1/volumes/data/move", .ok(failed))
        let result = await hivemind("volume", "move", "data", daemon: daemon)
        #expect(result.status != 0)
        #expect(result.err.contains("still on `alpha`: it keeps ending") && result.err.contains("look at its log"))
    }

    @Test(
        arguments: [
            (["--keep", "7"], "--schedule"), (["--now"], "--schedule"), (["--schedule", "@daily"], "--to"),
            (["file.tar", "--schedule", "@daily", "--to", "/b"], "cannot use --schedule"),
            (["file.tar", "--to", "/b"], "backup to this machine"),
            (["--before", "sync"], "--to"), (["--credentials", "keys"], "--to"), (["s3://b/p"], "--to s3://b/p"),
            (["--to", "/b", "--credentials", "keys"], "not a bucket"),
            (["--to", "s3://b", "--region", "eu"], "--credentials"),
            (["--test", "--to", "/b"], "--test"),
            (["--schedule", "@daily", "--to", "/b", "--stop"], "cannot use --schedule"),
            (["--init"], "--to"), (["--to", "restic:/r", "--endpoint", "https://x"], "--credentials"),
        ] as [([String], String)])
    func `words of one kind of backup are refused with the other`(words: [String], hint: String) async {
        let result = await hivemind(["volume", "backup", "data"] + words, daemon: FakeDaemon())
        #expect(result.status == 2 && result.err.contains(hint), "\(result.err)")
    }

    @Test func `regular backups are asked for, listed and ended`() async throws {
        let rule = VolumeBackupRule(schedule: "0 3 * * *", keep: 3, directory: "/b", before: "sync")
        let file = VolumeBackupFile(at: Sample.start, path: "/b/default.data.tar", node: "alpha", bytes: 2048)
        var view = VolumeBackupsView(
            volume: "data", namespace: "default", rule: rule, nextAt: Sample.start, runningSince: nil,
            lastAt: Sample.start, reason: Reason(.noSpace, "the disk is full"), files: [file])
        view.schedules = [
            BackupScheduleView(
                rule: rule, nextAt: view.nextAt, runningSince: nil, lastAt: view.lastAt, reason: view.reason)
        ]
        let daemon = FakeDaemon().on("PUT /v1/volumes/data/backups?now=true", .ok(view, status: 201))
            .on("GET /v1/volumes/ls", .problem(Problem(.notFound, "no volume `ls`")))
            .on("GET /v1/volumes/data/backups", .ok(view)).on("GET /v1/volumes/data/backups?look=true", .ok(view))
            .on("DELETE /v1/volumes/data/backups", APIReply(status: 204, body: []))
        let made = await hivemind(
            "volume", "backup", "--schedule", "0 3 * * *", "--keep", "3", "--to", "/b", "--before", "sync", "--now",
            "data", daemon: daemon)
        #expect(made.status == 1 && made.err.contains("the disk is full"), "what `--now` asks for is waited for")
        expectEqual(daemon.requests.first?.body, .bytes(Array(try JSON.encode(rule))))
        let listed = await hivemind("volume", "backup", "ls", "data", daemon: daemon)
        expectEqual(listed.status, 0, "\(listed.err)")
        for word in ["/b/default.data.tar", "the disk is full", "0 3 * * *"] { #expect(listed.out.contains(word)) }
        await expectEqual(hivemind("volume", "backup", "data", "--schedule", "off", daemon: daemon).status, 0)
    }

    /// Of which one is the work on a volume that nobody uses.
    private static func daemon(_ work: String, _ last: String?) -> FakeDaemon {
        var bytes: [UInt8] = []
        let lines = ["512\n"] + (last.map { ["\($0)\n"] } ?? [])
        for line in lines { SessionFrame.output(Array(line.utf8)).append(to: &bytes) }
        SessionFrame.ended(code: 0).append(to: &bytes)
        let volume = VolumeView(
            name: "data", namespace: "default", driver: "local", node: "alpha", path: "/v", sizeBytes: 0,
            usedBytes: 1_024,
            usedBy: [], createdAt: Sample.start)
        return FakeDaemon().on("GET /v1/volumes/data", .ok(volume)).on("PUT /v1/volumes/data", .ok(volume))
            .on("GET /v1/volumes/copy", .ok(volume))
            .on("POST /v1/volumes/data/\(work)", .ok(SessionView(id: "s1", task: nil, node: "alpha"), status: 201))
            .on("GET /v1/sessions/s1/output", APIReply(status: 200, body: bytes))
    }

    private static func text(_ value: some Encodable) throws -> String {
        String(decoding: try JSON.encode(value), as: UTF8.self)
    }

    @Test func `a backup goes into a bucket at once, and says where it is`() async throws {
        let file = VolumeBackupFile(at: Sample.start, path: "s3://b/p/f.tar", node: "alpha", bytes: 2048)
        let daemon = Self.daemon("backups", try Self.text(VolumeBackupOutcome(file: file)))
        let result = await hivemind(
            "volume", "backup", "data", "--to", "s3://b/p", "--credentials", "keys", "--endpoint",
            "https://minio.example",
            "--before", "sync", daemon: daemon)
        #expect(result.status == 0 && result.out.contains("`s3://b/p/f.tar`"), "\(result)")
        #expect(result.err.contains("written: 50 % of"), "\(result.err)")
        let access = BucketAccess(credentials: "keys", endpoint: "https://minio.example")
        let order = VolumeBackupOrder(directory: "s3://b/p", bucket: access, before: "sync")
        let request = daemon.requests.first { $0.method == "POST" }
        expectEqual(request?.body, .bytes(Array(try JSON.encode(order))))
    }

    @Test func `a repository of restic is made where that is asked for`() async throws {
        let file = VolumeBackupFile(at: Sample.start, path: "restic:/r/f.tar", node: "alpha", bytes: 2048)
        let daemon = Self.daemon("backups", try Self.text(VolumeBackupOutcome(file: file)))
        let result = await hivemind(
            "volume", "backup", "data", "--to", "restic:/r", "--credentials", "word", "--init", daemon: daemon)
        #expect(result.status == 0 && result.out.contains("`restic:/r/f.tar`"), "\(result)")
        let order = VolumeBackupOrder(
            directory: "restic:/r", bucket: BucketAccess(credentials: "word"), creates: true)
        let request = daemon.requests.first { $0.method == "POST" }
        expectEqual(request?.body, .bytes(Array(try JSON.encode(order))))
    }

    @Test func `the latest backup is tried, and restored`() async throws {
        var proof = VolumeProof(at: Sample.start, path: "/b/f.tar", entries: 12, bytes: 2048, isCompared: true)
        let good = await hivemind(
            "volume", "backup", "data", "--test", daemon: Self.daemon("restore", try Self.text(proof)))
        #expect(good.status == 0 && good.out.contains("can be restored: 12 files"), "\(good)")
        proof.reason = Reason(.volumeFailed, "`/b/f.tar` is cut off")
        let bad = await hivemind(
            "volume", "backup", "data", "--test", daemon: Self.daemon("restore", try Self.text(proof)))
        #expect(bad.status == 1 && bad.err.contains("is cut off"), "\(bad)")
        let daemon = Self.daemon("restore", nil)
        let restored = await hivemind("volume", "restore", "data", "--from", "latest", "--yes", daemon: daemon)
        #expect(restored.status == 0 && restored.out.contains("`latest`"), "\(restored)")
        let request = daemon.requests.first { $0.method == "POST" }
        expectEqual(request?.body, .bytes(Array(try JSON.encode(VolumeRestoreRequest(from: "latest")))))
        let both = await hivemind("volume", "restore", "data", "f.tar", "--from", "latest", daemon: FakeDaemon())
        expectEqual(both.status, 2)
        #expect(both.err.contains("both a file and --from"))
    }

    @Test func `a copy says how much there is to come`() async {
        let result = await hivemind("volume", "clone", "data", "copy", daemon: Self.daemon("clone", nil))
        #expect(result.status == 0 && result.err.contains("copied: 50 % of"), "\(result)")
    }
}
