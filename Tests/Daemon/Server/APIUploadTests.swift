// SPDX-License-Identifier: Apache-2.0
import APIModel
import Expectations
import Foundation
import Model
import Testing

@testable import HTTPAPI
@testable import SimulatedEffects

/// Notes the file of each upload that reaches the handler of imports.
struct ImportedFiles: Sendable {
    private let noted = Noted<[(size: Int?, mode: Int?)]>([])

    var sizes: [Int?] { noted.value.map(\.size) }
    var modes: [Int?] { noted.value.map(\.mode) }

    var handler: TestHandler {
        TestHandler(.post, "/v1/images/import") { request, real in
            let attributes = try FileManager.default.attributesOfItem(atPath: request.archive ?? "")
            let (size, mode) = (attributes[.size] as? NSNumber, attributes[.posixPermissions] as? NSNumber)
            noted.update { $0.append((size?.intValue, mode?.intValue)) }
            return try await real(request)
        }
    }
}

@Suite struct APIUploadTests {
    @Test func `an archive reaches the backend whole as a private file that is deleted afterwards`() async throws {
        let files = ImportedFiles()
        try await withServer(handler: files.handler) { server async throws in
            let socket = server.socket
            let answer = try await onThread {
                try RawConnection(socket).request(
                    "POST", "/v1/images/import?name=team%2Fapp:1", body: [UInt8](repeating: 7, count: 9_000_000))
            }
            expectEqual(answer.status, 200, "\(answer.text)")
            try expectEqual(answer.json(ItemList<ImageSummary>.self).items.first?.name, "team/app:1")
            expectEqual(files.sizes, [9_000_000])
            expectEqual(files.modes, [0o600])
            #expect(server.spooled.isEmpty)
        }
    }

    @Test func `an import with a bad idempotency key leaves no file`() async throws {
        try await withServer { server async throws in
            let answer = try await server.request(
                "POST", "/v1/images/import", headers: ["Idempotency-Key": "two words"], body: "not a tar")
            expectEqual(answer.problem?.code, .badRequest)
            #expect(server.spooled.isEmpty)
        }
    }

    @Test func `an import that fails leaves no file`() async throws {
        let files = ImportedFiles()
        try await withServer(handler: files.handler) { server async throws in
            var faults = Faults()
            faults.fail(.importImages, with: Reason(.imageInvalid, "no manifest"))
            server.node.runtime.setFaults(faults)
            let answer = try await server.request("POST", "/v1/images/import?name=app:1", body: "not a tar")
            expectEqual(answer.problem?.code, .imageInvalid)
            expectEqual(files.sizes.count, 1)
            #expect(server.spooled.isEmpty)
        }
    }

    @Test func `an archive above the limit or the free space is refused and leaves no file`() async throws {
        var limits = RequestLimits()
        limits.archiveBytesMax = 1000
        try await withServer(limits: limits) { server async throws in
            let large = String(repeating: "a", count: 1001)
            try await expectEqual(server.request("POST", "/v1/images/import", body: large).status, 413)
            let socket = server.socket
            let chunked = try await onThread {
                let connection = try RawConnection(socket)
                try connection.send("POST /v1/images/import HTTP/1.1\r\nHost: h\r\nTransfer-Encoding: chunked\r\n\r\n")
                try connection.send("3e9\r\n\(large)\r\n0\r\n\r\n")
                return try connection.answer()
            }
            expectEqual(chunked.status, 413)
            #expect(server.spooled.isEmpty)
        }
        limits.reserveBytes = .max
        try await withServer(limits: limits) { server async throws in
            let answer = try await server.request("POST", "/v1/images/import", body: "a")
            expectEqual(answer.status, 507)
            expectEqual(answer.problem?.code, .noSpace)
        }
    }

    @Test func `an upload whose client dies leaves no file and reaches no backend`() async throws {
        let files = ImportedFiles()
        try await withServer(handler: files.handler) { server async throws in
            let socket = server.socket
            let connection = try await onThread {
                let connection = try RawConnection(socket)
                try connection.send("POST /v1/images/import HTTP/1.1\r\nHost: h\r\nContent-Length: 5000000\r\n\r\n")
                try connection.send([UInt8](repeating: 1, count: 2_000_000))
                return connection
            }
            let began = await eventually { !server.spooled.isEmpty }
            #expect(began)
            connection.hangUp()
            let removed = await eventually { server.spooled.isEmpty }
            #expect(removed)
            #expect(files.sizes.isEmpty)
        }
    }

    @Test func `uploads a crash left are removed at the start and other files are not`() throws {
        let directory = try temporaryDirectory()
        defer { try? FileManager.default.removeItem(atPath: directory) }
        let spool = Spool(dataDirectory: directory, limits: RequestLimits())
        try spool.prepare()
        for name in ["upload-abc.tar", "mine.txt"] {
            #expect(FileManager.default.createFile(atPath: "\(spool.directory)/\(name)", contents: nil))
        }
        try spool.prepare()
        try expectEqual(FileManager.default.contentsOfDirectory(atPath: spool.directory), ["mine.txt"])
    }
}
