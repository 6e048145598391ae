// SPDX-License-Identifier: Apache-2.0
import APIModel
import Expectations
import Foundation
import Model
import TestSupport
import Testing

@testable import Backend
@testable import DockerWriting
@testable import HTTPAPI
@testable import Routes
@testable import SimulatedEffects

/// Programs in containers as clients of the API use them; `SimulatedProgram` says what it is told.
@Suite struct APISessionTests {
    private func open(_ purpose: String, _ server: TestServer) async throws -> String {
        let task = try await server.node.deployWeb()
        let answer = try await server.request(
            "POST", "/v1/sessions", body: #"{"task":"\#(task.raw)","purpose":\#(purpose)}"#)
        expectEqual(answer.status, 201, "\(answer.text)")
        return try answer.json(SessionView.self).id
    }

    private func frames(_ data: Data) throws -> [SessionFrame] {
        var reader = SessionFrame.Reader()
        var frames: [SessionFrame] = []
        // A byte at a time: the network cuts where it likes.
        for byte in data {
            reader.feed([byte])
            while let frame = try reader.next() { frames.append(frame) }
        }
        return frames
    }

    @Test func `a program's output comes with its exit code, once`() async throws {
        try await withServer { server async throws in
            let id = try await open(#"{"run":{"command":["hello","there"]}}"#, server)
            let output = try await server.request("GET", "/v1/sessions/\(id)/output")
            try expectEqual(frames(output.body), [.output(Array("hello there\n".utf8)), .ended(code: 0)])
            try await expectEqual(server.request("GET", "/v1/sessions/\(id)/output").status, 404)
            let failing = try await open(#"{"run":{"command":["exit","7"]}}"#, server)
            let end = try await server.request("GET", "/v1/sessions/\(failing)/output")
            try expectEqual(frames(end.body), [.ended(code: 7)])
        }
    }

    @Test func `input goes in while output comes out, until it ends`() async throws {
        try await withServer { server async throws in
            let id = try await open(#"{"run":{"command":["cat"],"has_input":true}}"#, server)
            async let output = server.request("GET", "/v1/sessions/\(id)/output")
            let sent = try await server.request("POST", "/v1/sessions/\(id)/input", body: "ping")
            try expectEqual(sent.json(SessionInputView.self).taken, 4)
            try await expectEqual(
                server.request(
                    "POST", "/v1/sessions/\(id)/resize", body: #"{"columns":0,"rows":99999999}"#
                ).status, 204)
            let signalled = try await server.request("POST", "/v1/sessions/\(id)/signal", body: #"{"signal":"FOO"}"#)
            expectEqual(signalled.status, 400, "\(signalled.text)")
            _ = try await server.request("POST", "/v1/sessions/\(id)/input?end=true", body: "")
            let all = try frames(try await output.body)
            expectEqual(all, [.output(Array("cat\n".utf8)), .output(Array("ping".utf8)), .ended(code: 0)])
        }
    }

    @Test func `the record says what a session was for, in which replica of which namespace`() async throws {
        try await withServer { server async throws in
            _ = try await open(#"{"run":{"command":["hello"]}}"#, server)
            let recorded = try await eventually("the audit record") { () -> [TimelineView]? in
                let items = try await server.request("GET", "/v1/audit").json(ItemList<TimelineView>.self).items
                return items.isEmpty ? nil : items
            }
            expectEqual(recorded.map(\.what), ["exec"])
            var task = try #require(
                try await Tasks(server.node.backend).tasks(namespace: nil, app: "web", all: false).items.first)
            (task.namespace, task.app, task.service, task.replica) = ("team", "shop", "shop", 2)
            let purposes: [SessionPurpose] = [.run(ProgramSpec(command: ["sh"])), .join, .port(80), .readFiles("/srv")]
            let acts = purposes.map { Authorization.entering(task, by: .root, for: $0) }
            expectEqual(acts.map(\.what), ["exec", "attach", "port-forward", "cp"])
            #expect(acts.allSatisfy { $0.namespace == "team" && $0.name == "shop.2" && $0.app == "shop" })
            task.service = "db"
            expectEqual(Authorization.entering(task, by: .root, for: .attach).name, "shop/db.2")
        }
    }

    @Test func `a terminal that is asked for has a size that terminals have`() throws {
        let text = #"{"run":{"command":["sh"],"terminal":{"columns":-1,"rows":99999999999}}}"#
        let purpose = try JSON.decode(SessionPurpose.self, from: Data(text.utf8))
        let size = TerminalSize(columns: 80, rows: TerminalSize.most)
        expectEqual(purpose, .run(ProgramSpec(command: ["sh"], terminal: size)))
    }

    @Test func `all of the input goes in as one stream, of any length`() async throws {
        try await withServer { server async throws in
            let id = try await open(#"{"run":{"command":["cat"],"has_input":true}}"#, server)
            async let output = server.request("GET", "/v1/sessions/\(id)/output")
            let text = String(repeating: "0123456789abcdef", count: 200_000)
            try await expectEqual(server.request("PUT", "/v1/sessions/\(id)/input", body: text).status, 204)
            let parts = try frames(try await output.body).compactMap { frame -> [UInt8]? in
                if case .output(let bytes) = frame { bytes } else { nil }
            }
            expectEqual(Array(parts.joined()), Array("cat\n\(text)".utf8))
        }
    }

    @Test func `a client that goes away ends its program`() async throws {
        try await withServer { server async throws in
            let id = try await open(#"{"run":{"command":["cat"],"has_input":true}}"#, server)
            let socket = server.socket
            let connection = try await onThread {
                let connection = try RawConnection(socket)
                try connection.send("GET /v1/sessions/\(id)/output HTTP/1.1\r\nHost: hivemind\r\n\r\n")
                _ = try connection.head()
                _ = try connection.chunk()
                return connection
            }
            let again = try await server.request("GET", "/v1/sessions/\(id)/output")
            expectEqual(again.status, 409)
            connection.hangUp()
            #expect(
                await eventually {
                    let answer = try? await server.request("POST", "/v1/sessions/\(id)/input", body: "x")
                    return answer?.status == 404
                })
        }
    }

    @Test func `what cannot be opened is refused with the reason`() async throws {
        let rows: [(purpose: String, says: String)] = [
            (#"{"run":{"command":[]}}"#, "command is empty"), (#"{"run":{"command":[""]}}"#, "command is empty"),
            (#"{"run":{"command":["a\u0000b"]}}"#, "character"),
            (#"{"run":{"command":["a"],"environment":{"A=B":"c"}}}"#, "character"),
            (#"{"run":{"command":["a"],"working_directory":"srv"}}"#, "not an absolute path"),
            (#"{"port":0}"#, "0 is not a valid port"), (#"{"port":70000}"#, "out of range"),
            (#"{"read_files":"etc"}"#, "not an absolute path"),
            (#"{"write_files":{"path":"../etc"}}"#, "not an absolute path"), ("{}", "one of run"),
            (#"{"port":80,"attach":true}"#, "one of run"),
        ]
        try await withServer { server async throws in
            let task = try await server.node.deployWeb()
            for (purpose, says) in rows {
                let answer = try await server.request(
                    "POST", "/v1/sessions", body: #"{"task":"\#(task.raw)","purpose":\#(purpose)}"#)
                #expect(answer.status == 400 && answer.text.contains(says), "\(purpose): \(answer.text)")
            }
        }
    }

    @Test func `an app goes with its client only where that client is attached to it`() async throws {
        try await withServer { server async throws in
            let task = try await server.node.deployWeb()
            let answer = try await server.request(
                "POST", "/v1/sessions?remove=true", body: #"{"task":"\#(task.raw)","purpose":{"port":80}}"#)
            #expect(answer.status == 400 && answer.text.contains("only with `attach`"), "\(answer.text)")
        }
    }

    @Test func `a session is its opener's alone, and no more are open than a node can have`() async throws {
        let sessions = OpenSessions()
        let owner = Caller.root
        let id = try await sessions.add(SimulatedProgram(ProgramSpec(command: ["cat"], hasInput: true)), of: owner)
        _ = try await sessions.find(id, owner.identity)
        await #expect(throws: Problem.self) { try await sessions.find(id, Caller.nobody.identity) }
        for _ in 1..<OpenSessions.sessionsMax {
            _ = try await sessions.add(SimulatedProgram(ProgramSpec(command: ["exit"])), of: owner)
        }
        let refused = await #expect(throws: Problem.self) {
            try await sessions.add(SimulatedProgram(ProgramSpec(command: ["exit"])), of: owner)
        }
        expectEqual(refused?.code, .busy)
        await sessions.close(id)
        _ = try await sessions.add(SimulatedProgram(ProgramSpec(command: ["exit"])), of: owner)
    }

    @Test func `frames that are none are refused, and unknown ones are passed over`() throws {
        var reader = SessionFrame.Reader()
        reader.feed([9, 0, 0, 0, 1, 65, 1, 0, 0, 0, 1, 66])
        try expectEqual(reader.next(), .output([66]))
        try expectEqual(reader.next(), nil)
        reader.feed([1, 255, 0, 0, 0])
        #expect(throws: SessionFrame.Reader.Malformed.self) { try reader.next() }
    }

    @Test func `a namespace keeps fewer Docker exec instances if their commands are large`() {
        func kept(_ command: [String]) -> Int {
            let bytes: Int = ExecInstances.memoryBytes(of: ProgramSpec(command: command))
            return ExecInstances.keptCount(of: [Int](repeating: bytes, count: 512), beside: bytes)
        }
        expectEqual(kept(["true"]), 511)
        expectEqual(kept([String(repeating: "x", count: 250_000)]), 32)
        expectEqual(kept([String](repeating: "x", count: 60_000)), 3)
    }
}
