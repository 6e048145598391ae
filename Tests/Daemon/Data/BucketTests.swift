// SPDX-License-Identifier: Apache-2.0
import AWSSigning
import Expectations
import Model
import Synchronization
import TestSupport
import Testing

@testable import DaemonSupport
@testable import VolumeData

@Suite struct BucketTests {
    private static let start = "default.data."
    private static let name = "default.data.20260102T030000Z.tar"

    private func withServer(_ body: (BucketServer) async throws -> Void) async throws {
        let server = try BucketServer()
        defer { server.stop() }
        try await body(server)
    }

    /// No two pieces of it are alike.
    private static func content(_ count: Int) -> [UInt8] {
        (0..<count).map { UInt8(truncatingIfNeeded: $0 ^ $0 >> 8 ^ $0 >> 16) }
    }

    private func upload(_ content: [UInt8], to client: BucketClient) async throws {
        let upload = try await BucketUpload.make(Self.name, start: Self.start, in: client, size: nil, partBytes: 1_000)
        do {
            for start in stride(from: 0, to: content.count, by: 333) {
                try await upload.write(Array(content[start..<min(start + 333, content.count)]))
            }
            try await upload.finish()
        } catch {
            await upload.discard()
            throw error
        }
    }

    /// The examples of Amazon's own reference.
    @Test(
        arguments: [
            (
                "GET", "/test.txt", "", ["range": "bytes=0-9"], "",
                "f0e8bdb87c964420e857bd35b5d6ed310bd44f0170aba48dd91039c6036bdb41"
            ),
            (
                "PUT", "/test$file.text", "",
                ["date": "Fri, 24 May 2013 00:00:00 GMT", "x-amz-storage-class": "REDUCED_REDUNDANCY"],
                "Welcome to Amazon S3.", "98ad721746da40c64f1a55b78f14c238d841ea1380cd77a1b5971af0ece108bd"
            ),
            ("GET", "/", "lifecycle", [:], "", "fea454ca298b7da1c68078a5d1bdbfbbe0d65c699e0f91ac7a200a0136783543"),
            (
                "GET", "/", "prefix=J&max-keys=2", [:], "",
                "34b48302e7b5fa45bde8084f4b7868a86f0a534bc59db6670ed5711ef69dc6f7"
            ),
        ] as [(String, String, String, [String: String], String, String)])
    func `requests are signed as in Amazon's examples`(
        method: String, path: String, query: String, headers: [String: String], body: String, expected: String
    ) throws {
        let signature = RequestSignature(
            credentials: BucketCredentials(
                id: "AKIAIOSFODNN7EXAMPLE", key: Secret("wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY")),
            region: "us-east-1", time: try #require(Timestamp("2013-05-24T00:00:00Z")))
        let fields = query.split(separator: "&").map { $0.split(separator: "=").map(String.init) }
        let signed = signature.headers(
            method, percentEncoded(path, keeping: "/"),
            query: RequestSignature.query(fields.map { ($0[0], $0.count > 1 ? $0[1] : "") }),
            authority: "examplebucket.s3.amazonaws.com", headers.map { ($0.key, $0.value) },
            digest: RequestSignature.digest(Array(body.utf8)))
        expectEqual(signed.last?.name, "authorization")
        expectEqual(signed.last?.value.hasSuffix("Signature=\(expected)"), true)
    }

    @Test func `a stream goes into a bucket in parts, and comes back though the connection breaks`() async throws {
        try await withServer { server in
            let content = Self.content(4_567), client = try server.client()
            try await upload(content, to: client)
            expectEqual(server.objects, ["shop/\(Self.name)": content])
            #expect(server.uploads.isEmpty)
            expectEqual(server.log.filter { $0.hasPrefix("PUT") }, (1...5).map { "PUT part \($0)" })
            server.put("shop/\(Self.start)2", [1])
            server.put("shop/default.other", [1])
            try await expectEqual(client.objects(Self.start).map(\.bytes), [1, 4_567], "a page after the other")

            server.fail("GET object", .cut, .cut)
            let object = BucketObject(Self.name, in: client)
            var found: [UInt8] = []
            while let piece = try await object.next() { found += piece }
            expectEqual(found, content)
            expectEqual(server.log.count { $0 == "GET object" }, 3)
            try await client.delete(Self.name)
            try await client.delete(Self.name)
            expectEqual(server.objects["shop/\(Self.name)"], nil)
        }
    }

    @Test func `what passes is tried again, with longer and longer pauses`() async throws {
        try await withServer { server in
            let pauses = BucketServer.Pauses(), content = Self.content(2_500)
            server.fail(
                "PUT part 2", .answer(503, "SlowDown"), .answer(500, "InternalError"), .answer(400, "BadDigest"))
            // Its answer is lost: the object is there, and the upload is not any more.
            server.fail("POST upload", .lose)
            try await upload(content, to: try server.client(pauses: pauses))
            expectEqual(server.objects.values.first, content)
            expectEqual(pauses.all.withLock { $0 }, [500, 1_000, 2_000, 500].map { .milliseconds($0) })
        }
    }

    @Test func `status 200 without a result does not complete an upload`() async throws {
        try await withServer { server in
            let content = Self.content(2_500), client = try server.client(pauses: BucketServer.Pauses())
            for _ in 0..<BucketClient.triesMax { server.fail("POST upload", .abort) }
            let problem = await #expect(throws: Problem.self) { try await upload(content, to: client) }
            expectEqual(problem?.detail.contains("CompleteMultipartUploadResult"), true)
            #expect(server.objects.isEmpty)
            server.fail("POST upload", .abort)
            try await upload(content, to: client)
            expectEqual(server.objects.values.first, content, "the request is repeated")
        }
    }

    @Test func `an upload that breaks leaves nothing, and one of a node that died goes with the next`() async throws {
        try await withServer { server in
            server.fail("PUT part 3", .answer(403, "AccessDenied"))
            let problem = await #expect(throws: Problem.self) {
                try await upload(Self.content(4_000), to: try server.client())
            }
            expectEqual(problem?.detail.contains("AccessDenied"), true)
            expectEqual(problem?.detail.contains("`keys`"), true)
            #expect(server.uploads.isEmpty && server.objects.isEmpty)

            // Also when whoever wrote it is told to stop.
            let client = try server.client()
            let left = try await BucketUpload.make(Self.name, start: Self.start, in: client, size: nil)
            let task = Task {
                withUnsafeCurrentTask { $0?.cancel() }
                await left.discard()
            }
            await task.value
            #expect(server.uploads.isEmpty)

            server.begin("shop/\(Self.name)", at: Clock.now() + -100_000_000)
            try await upload([1], to: client)
            #expect(server.uploads.isEmpty)
            server.begin("shop/\(Self.name)", at: Clock.now() + -1_000_000)
            try await upload([1], to: client)
            expectEqual(server.uploads.count, 1, "another one may be under way")
            // Whatever time it says it is.
            server.setStamp(Timestamp(milliseconds: 0))
            try await upload([2], to: client)
            expectEqual(server.objects["shop/\(Self.name)"], [2])
        }
    }

    @Test func `what a bucket refuses has its word, and what to do`() async throws {
        try await withServer { server in
            func reason(_ client: BucketClient) async -> Problem? {
                await #expect(throws: Problem.self) { try await upload([1], to: client) }
            }
            let absent = await reason(try server.client(place: "s3://none"))
            expectEqual(absent?.code, .notFound)
            expectEqual(absent?.detail.contains("NoSuchBucket"), true)
            var other = BucketServer.credentials
            other.key = Secret("another")
            let wrong = await reason(try server.client(other))
            // The server's message repeats the key.
            expectEqual(wrong?.detail.contains("SignatureDoesNotMatch: it is <redacted>"), true)
            expectEqual(wrong?.hint?.contains("secret set keys"), true)
            server.fail("POST uploads", .answer(301, "PermanentRedirect"))
            await expectEqual(reason(try server.client())?.hint?.contains("--region"), true)
            server.fail("POST upload", .answer(200, "InvalidPart"))
            await expectEqual(
                reason(try server.client())?.detail.contains("InvalidPart"), true, "also after status 200")
            server.setClock(Clock.now() + 7_200_000)
            let late = await reason(try server.client())
            expectEqual(late?.detail.contains("clock of this node"), true)
            expectEqual(late?.detail.contains("by 7"), true)
            expectEqual(late?.hint?.contains("timedatectl"), true)
            #expect(server.objects.isEmpty && server.uploads.isEmpty)
        }
    }

    @Test func `parts are large enough for the volume, and small in memory`() {
        expectEqual(BucketUpload.partBytes(for: 5 << 20), 16 << 20)
        for size in [1 << 30, 1 << 38, 1 << 40] as [Int64] {
            let part = Int64(BucketUpload.partBytes(for: size))
            #expect(size / part <= Int64(BucketUpload.partsMax / 2), "\(size)")
        }
    }

    @Test(arguments: [
        "AKID\nsecret", " AKID \r\n\r\n secret\r\n",
        "# mine\n[default]\naws_access_key_id = AKID\naws_secret_access_key=secret\n",
        "[other]\naws_access_key_id=x\naws_secret_access_key=y\n[default]\nregion=eu\naws_access_key_id=AKID\naws_secret_access_key = secret",
        "AWS_ACCESS_KEY_ID=AKID\nAWS_SECRET_ACCESS_KEY=secret", "\u{FEFF}AKID\n'secret'",
        "\u{FEFF}export AWS_ACCESS_KEY_ID=\"AKID\" \r\nexport AWS_SECRET_ACCESS_KEY=secret # prod\r\nAWS_SESSION_TOKEN=",
        "\u{FEFF}Access key ID,Secret access key\r\nAKID,secret\r\n",
    ])
    func `keys are taken from what people have`(text: String) throws {
        let found = try BucketCredentials(SecretBytes(Array(text.utf8)), of: ObjectKey(name: "keys"))
        expectEqual(found, BucketCredentials(id: "AKID", key: Secret("secret")))
    }

    @Test(arguments: ["", "AKID", "a\nb\nc\nd", "[default]\naws_access_key_id = AKID", "AKID\nse cret"])
    func `a secret without keys is refused, and not shown`(text: String) {
        let problem = #expect(throws: Problem.self) {
            try BucketCredentials(SecretBytes(Array(text.utf8)), of: ObjectKey(name: "keys"))
        }
        expectEqual(problem?.detail.contains("AKID"), false)
    }

    @Test func `a backup that was changed does not pass for whole`() async throws {
        func read(_ digest: String?) async throws -> String? {
            let pieces = Mutex<[[UInt8]]>([[1, 2], [3]])
            let file = VolumeBackupFile(at: Clock.now(), path: "/b/f", node: "n", bytes: 3, sha256: digest)
            let reading = BackupReading(
                PieceSession { pieces.withLock { $0.isEmpty ? nil : $0.removeFirst() } }, of: file)
            while try await reading.read() != nil {}
            expectEqual(reading.bytes, 3)
            return reading.digest
        }
        let digest = RequestSignature.digest([1, 2, 3])
        try await expectEqual(read(nil), digest)
        try await expectEqual(read(digest), digest)
        await #expect(throws: Problem.self) { try await read(RequestSignature.digest([1, 2, 4])) }
    }
}
