// SPDX-License-Identifier: Apache-2.0
import Expectations
import Glibc
import Model
import TestSupport
import Testing

@testable import VolumeData

@Suite struct ResticTests {
    private static let key = ObjectKey(name: "word")

    private static func secret(_ text: String) throws -> ResticSecret {
        try ResticSecret(SecretBytes(Array(text.utf8)), of: key)
    }

    // MARK: - What is said, and what it means

    @Test func `a secret has the password alone, or variables that restic may have`() throws {
        let local = try ResticPlace("restic:/r")
        try expectEqual(
            Self.secret("a=b c\n").variables(for: local), ["RESTIC_PASSWORD": "a=b c", "RESTIC_REPOSITORY": "/r"])
        let file =
            "export RESTIC_PASSWORD='p=w'\nRESTIC_PASSWORD_COMMAND=id\nLD_PRELOAD=/x\nAWS_ACCESS_KEY_ID = \"k\" \n"
        try expectEqual(
            Self.secret(file).variables(for: local),
            [
                "RESTIC_PASSWORD": "p=w", "AWS_ACCESS_KEY_ID": "k", "RESTIC_REPOSITORY": "/r",
            ])
        for text in ["", "\n", "a\nb", "RESTIC_PASSWORD=\nAWS_ACCESS_KEY_ID=k"] {
            #expect(throws: Problem.self, "\(text)") { try Self.secret(text) }
        }
        let rest = try Self.secret("RESTIC_PASSWORD=p\nRESTIC_REST_USERNAME=me\nRESTIC_REST_PASSWORD=a@b/\n")
        expectEqual(
            rest.variables(for: try ResticPlace("restic:rest:https://nas/")),
            [
                "RESTIC_PASSWORD": "p", "RESTIC_REPOSITORY": "rest:https://me:a%40b%2F@nas",
            ])
    }

    @Test(
        arguments: [
            (
                "unable to create lock in backend: repository is already locked by PID 7 on vm by root (UID 0, GID 0)\n"
                    + "lock was created at 2026-12-21 10:53:41 (1s ago)\nthe `unlock` command can be used to remove stale locks",
                1, .busy, "repository is already locked by PID 7 on vm by root (UID 0, GID 0)"
            ),
            ("Fatal: wrong password or no key found\n", 1, .forbidden, "wrong password or no key found"),
            (
                "Fatal: unable to open config file: stat /r/config: no such file or directory\n"
                    + "Is there a repository at the following location?\n/r", 1, .notFound,
                "unable to open config file: stat /r/config: no such file or directory"
            ),
            ("Fatal: repository does not exist", 10, .notFound, "repository does not exist"),
            (
                "Fatal: unable to open config file: Head \"http://me:word@nas/config\": connection refused", 1,
                .conflict,
                "unable to open config file: Head \"http://nas/config\": connection refused"
            ),
            (
                "subprocess ssh: ssh: connect to host nas port 22: Connection refused\nFatal: unable to open repository",
                1, .conflict, "ssh: connect to host nas port 22: Connection refused"
            ),
            ("", 137, .conflict, "restic exited with code 137"),
        ] as [(String, Int32, Problem.Code, String)])
    func `restic's reason is one line, and says what to do`(
        text: String, status: Int32, code: Problem.Code, reason: String
    ) throws {
        let fault = ResticFault(text, status: status)
        #expect(fault.code == code && fault.reason == reason, "\(fault)")
        let problem = fault.problem(try ResticPlace("restic:/r"), Self.key)
        #expect(problem.detail.hasSuffix(reason) && problem.hint != nil, "\(problem)")
    }

    @Test(
        arguments: [
            ("sftp:a/b@-V:/r", true), ("sftp:a/b@c@-V:/r", true), ("sftp://[-V]/r", true),
            ("sftp://me@[-V]:22/r", true), ("sftp:me@my-nas:/a@-b", false), ("sftp://me@[fd00::1]:22/a@-b", false),
        ] as [(String, Bool)])
    func `the host of a repository is no option for ssh`(location: String, isRejected: Bool) async throws {
        let place = try ResticPlace("restic:\(location)")
        let repository = ResticRepository(
            place: place, secret: Self.key, keys: try Self.secret("word"), program: "/bin/false")
        let problem = await #expect(throws: Problem.self) { try await repository.check() }
        let expected: Problem.Code = isRejected ? .badRequest : .conflict
        expectEqual(problem?.code, expected, "\(String(describing: problem))")
    }

    @Test func `a list of snapshots is read from any version`() throws {
        let list = """
            [{"id":"b","time":"2026-01-03T03:00:00Z","paths":["/f.tar"],"summary":{"total_bytes_processed":7}},
             {"id":"a","time":"2026-01-02T03:00:00Z","paths":["/f.tar"],"tags":["hivemind"]}]
            """
        let found = try ResticRepository.snapshots(Array(list.utf8))
        expectEqual(found.map(\.id), ["a", "b"])
        expectEqual(found.map(\.name), ["f.tar", "f.tar"])
        expectEqual(found.map(\.bytes), [0, 7])
        #expect(try ResticRepository.snapshots(Array("null".utf8)).isEmpty)
    }

    @Test func `a snapshot of files has its name in a tag, and is incomplete if restic has skipped any`() throws {
        let list = [3, 2].map { files in
            """
            {"id":"\(files)","time":"2026-01-03T03:00:00Z","paths":["/data"],"tags":["name=f.tar","entries=5"],
             "summary":{"total_files_processed":\(files),"dirs_new":1,"dirs_unmodified":1}}
            """
        }
        let found = try ResticRepository.snapshots(Array("[\(list.joined(separator: ","))]".utf8))
        #expect(found.allSatisfy { $0.name == "f.tar" && $0.hasFiles })
        expectEqual(found.filter(\.isIncomplete).map(\.id), ["2"])
    }

    @Test func `only a region that restic does not know is spelled differently`() {
        let cases: [String: String?] = [
            "s3:https://s3.eu-west-1.amazonaws.com/b/x": nil, "s3:s3.amazonaws.com/b": nil,
            "s3:https://s3.us-west-004.backblazeb2.com/b": nil, "s3:s3-fips.xx-new-1.amazonaws.com/b": nil,
            "s3:s3.xx-new-1.amazonaws.com/b/x": "s3:https://xx-new-1.amazonaws.com/b.s3/x",
            "s3:https://s3.dualstack.xx-new-1.amazonaws.com/b": "s3:https://xx-new-1.amazonaws.com/b.s3.dualstack",
            "s3:https://s3.cn-new-1.amazonaws.com.cn/a.b/x": "s3:https://S3.cn-new-1.amazonaws.com.cn/a.b/x",
        ]
        for (given, wanted) in cases { expectEqual(AmazonLocation(given)?.location, wanted, "\(given)") }
    }

    // MARK: - With a real one

    private static let isThere = access("/usr/bin/restic", X_OK) == 0

    private static func write(_ bytes: [UInt8], _ name: String, to repository: ResticRepository) async throws {
        try await repository.prepare(creates: false)
        let upload = try repository.upload(name)
        try await upload.restart()
        try await upload.write(bytes)
        try await upload.finish()
    }

    private static func read(_ name: String, from repository: ResticRepository) async throws -> [UInt8] {
        let session = try await repository.open(name)
        var all: [UInt8] = []
        while let output = try await session.read() { if case .output(let bytes) = output { all += bytes } }
        await session.close()
        return all
    }

    @Test(.enabled(if: isThere, "needs restic"))
    func `a backup comes back, half a one is none, and old ones go`() async throws {
        try await withTemporaryDirectory { directory in
            let place = try ResticPlace("restic:\(directory.path)/r")
            let repository = ResticRepository(place: place, secret: Self.key, keys: try Self.secret("word"))
            let absent = await #expect(throws: Problem.self) { try await repository.check() }
            #expect(
                absent?.code == .notFound && absent?.hint?.contains("--init") == true, "\(String(describing: absent))")
            try await repository.check(creates: true)
            try await repository.check(creates: true)
            let other = ResticRepository(place: place, secret: Self.key, keys: try Self.secret("other"))
            let closed = await #expect(throws: Problem.self) { try await other.check() }
            expectEqual(closed?.code, .forbidden, "\(String(describing: closed))")

            let content = (0..<3_000_000).map { UInt8(truncatingIfNeeded: $0 ^ $0 >> 8 ^ $0 >> 16) }
            try await Self.write(content, "a.tar", to: repository)
            try await Self.write([1, 2, 3], "b.tar", to: repository)
            try await expectEqual(Self.read("a.tar", from: repository), content)
            let half = try repository.upload("c.tar")
            try await half.write(content)
            await half.discard()
            try await expectEqual(repository.snapshots().map(\.name), ["a.tar", "b.tar"])
            try await repository.remove(["a.tar", "gone.tar"])
            try await expectEqual(repository.snapshots().map(\.name), ["b.tar"])
        }
    }

    @Test(.enabled(if: isThere, "needs restic"))
    func `what is cut off becomes no backup`() async throws { try await Self.cutOff(program: nil) }

    @Test(.enabled(if: BackupTools.restic != nil, "needs scripts/setup backups"))
    func `the empty snapshot of a current restic is no backup, and is pruned`() async throws {
        try await Self.cutOff(program: BackupTools.restic)
    }

    @Test(.enabled(if: isThere, "needs restic"))
    func `a repository of the cluster has only a cheap key, which restic opens`() async throws {
        try await withTemporaryDirectory { directory in
            let connection = TargetConnection(ClusterTarget(url: directory.path), credentials: nil, secret: nil)
            for _ in 1...2 { try await connection.ensureRepository("cluster", password: Secret("random")) }
            let repository = try connection.repository("cluster", password: Secret("random"))
            let names = try await repository.keyNames()
            expectEqual(names.count, 1)
            let key = try String(contentsOfFile: "\(directory.path)/cluster/keys/\(names[0])", encoding: .utf8)
            #expect(key.contains("\"N\":2"))
        }
    }

    /// As when the daemon is killed: its end of the socket is closed, and nobody tells restic that this was all.
    private static func cutOff(program: String?) async throws {
        try await withTemporaryDirectory { directory in
            let repository = ResticRepository(
                place: try ResticPlace("restic:\(directory.path)/r"), secret: key, keys: try secret("word"),
                program: program)
            try await repository.check(creates: true)
            try await write([1, 2, 3], "c.tar", to: repository)
            let process = try repository.start(
                ["backup", "--quiet", "--tag", ResticRepository.tag, "--stdin", "--stdin-filename", "c.tar"],
                takesInput: true)
            #expect(try await process.write([UInt8](repeating: 7, count: 100_000)))
            let null = open("/dev/null", O_RDWR | O_CLOEXEC)
            dup2(null, process.socket)
            close(null)
            #expect(try await process.end() != 0)
            try await expectEqual(read("c.tar", from: repository), [1, 2, 3], "the complete snapshot counts")
            try await repository.remove(["c.tar"])
            #expect(try await Shell.run(["ls", "\(directory.path)/r/snapshots"]).checked().stdout.isEmpty)
        }
    }

    @Test func `a backup starts although another backup has just deleted its lock`() async throws {
        try await withTemporaryDirectory { directory in
            let script = """
                #!/bin/sh
                if mkdir "$0.first"; then
                    echo 'Load(<lock/f24d4567c8>, 0, 0) returned error, retrying after 15.3s: no such key' >&2
                    exec sleep 600
                fi
                case "$*" in *backup*) cat > "$0.input" ;; esac
                """
            let program = try directory.write(script, to: "restic")
            expectEqual(chmod(program, 0o700), 0)
            let repository = ResticRepository(
                place: try ResticPlace("restic:\(directory.path)/r"), secret: Self.key, keys: try Self.secret("word"),
                program: program)
            try await Self.write(Array("rows".utf8), "a.tar", to: repository)
            try await expectEqual(Shell.run(["cat", "\(program).input"]).checked().stdout, "rows")
        }
    }

    @Test func `a prune advances only when more than its clock changes`() {
        var progress = ResticProgress()
        let lines = [
            "repacking packs\n", "[0:10] 2.50%  1 / 40 packs repacked\n", "[0:20] 2.50%  1 / 40 packs repacked\n",
            "[25:00] 5.00%  2 / 40 packs repacked\n",
        ]
        let advances = lines.map { progress.advances(with: Array($0.utf8)) }
        expectEqual(advances, [true, true, false, true])
    }
}
