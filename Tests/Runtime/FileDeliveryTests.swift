// SPDX-License-Identifier: Apache-2.0
import Expectations
import Glibc
import Model
import Testing

@testable import ContainerRuntime

/// Files of a release in a volume that containers also write to.
@Suite(.enabled(if: getuid() == 0, "needs root to change owners")) struct FileDeliveryTests {
    /// - Returns: the files that were not updated.
    @discardableResult
    private func start(
        _ files: [String: String], in volume: OwnedDirectory, user: UInt32 = 0, covered: [String] = []
    ) throws -> [String] {
        let given = files.map { path, text in
            var spec = FileSpec(name: "f", target: "/app/\(path)", mode: path.hasSuffix(".sh") ? "555" : nil)
            spec.copied = true
            return ContainerFile(kind: .config, spec: spec, content: SecretBytes(Array(text.utf8)))
        }
        let mounts =
            [ContainerMount(kind: .bind(source: volume.path), target: "/app", readOnly: false)]
            + covered.map { ContainerMount(kind: .tmpfs(sizeBytes: nil), target: "/app/\($0)", readOnly: false) }
        let container = ContainerSpec(
            id: ContainerID("t.0"), task: TaskID("t"), attempt: 0, service: ServiceSpec(name: "a", image: "a"),
            app: ObjectKey(name: "a"), mounts: mounts, files: given, networkNamespace: nil, address: nil,
            nameServers: [], hostname: "a")
        let delivery = try #require(FileDelivery.all(of: container).first)
        return try delivery.run(for: OCIDocument.User(uid: user, gid: user, additionalGids: []))
    }

    private func shell(_ script: String, in volume: OwnedDirectory) throws {
        try expectEqual(OwnedProcess.run("/bin/sh", ["-c", "cd '\(volume.path)' && \(script)"]), 0, "\(script)")
    }

    @Test func `updates and rollbacks arrive, and what containers wrote stays`() throws {
        let volume = try OwnedDirectory()
        let first = ["code": "1", "db": "empty", "lib/old": "old", "gone": "x", "run.sh": "#"]
        try start(first, in: volume)
        try shell("[ -x run.sh ] && [ ! -x code ] && echo rows > db && echo pic > upload && rm gone", in: volume)
        #expect(try start(first, in: volume).isEmpty)
        try shell("grep -q rows db && [ \"$(ls -A | xargs)\" = 'code db lib run.sh upload' ]", in: volume)

        try expectEqual(start(["code": "2", "db": "other", "lib": "a file now", "new": "n"], in: volume), ["db"])
        try shell("grep -q 2 code && grep -q rows db && grep -q other db.hivemind-new && [ -f lib ]", in: volume)
        try start(first, in: volume)
        try shell("grep -q 1 code && grep -q rows db && [ -f lib/old ] && [ ! -e new ] && [ -f upload ]", in: volume)
    }

    @Test func `a file that was in the volume first is not overwritten, and links do not lead out`() throws {
        let (volume, outside) = (try OwnedDirectory(), try OwnedDirectory())
        try shell("echo mine > a && ln -s \(outside.path) sub && ln -s \(outside.path)/b b", in: volume)
        try expectEqual(start(["a": "1", "b": "2", "sub/c": "3"], in: volume), ["a", "b", "sub/c"])
        try shell("grep -q mine a && [ -z \"$(ls -A \(outside.path))\" ]", in: volume)
    }

    @Test func `the first user who writes gets the files, and a covered file stays for other services`() throws {
        let volume = try OwnedDirectory()
        try start(["a": "1", "sub/b": "2"], in: volume)
        try start(["a": "1"], in: volume, user: 1000, covered: ["sub"])
        try shell("[ -f sub/b ] && [ -z \"$(find . ! -uid 1000)\" ]", in: volume)
    }

    @Test func `a record that is too large for an attribute still counts`() throws {
        let volume = try OwnedDirectory()
        let names = (0..<50).map { String(repeating: "n", count: 200) + "\($0)" }
        try start(["a": "1"], in: volume)
        try start(Dictionary(uniqueKeysWithValues: names.map { ($0, "1") }), in: volume)
        #expect(try start([names[0]: "2"], in: volume).isEmpty)
        try shell("[ $(ls -A | wc -l) = 1 ] && grep -q 2 *", in: volume)
    }
}
