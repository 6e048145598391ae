// SPDX-License-Identifier: Apache-2.0
import Expectations
import FoundationEssentials
import Logging
import Model
import Raft
import Store
import Testing

@testable import Backend
@testable import ClusterMembership
@testable import Images
@testable import Logs
@testable import ModelWeights
@testable import NodeAgent
@testable import Replication
@testable import Secrets
@testable import Sessions
@testable import Telemetry
@testable import VolumeData
@testable import WebRouting

@Suite struct NodeCallTests {
    /// Nodes of the previous release send and expect these names.
    static let released: [(type: any NodeCall.Type, names: String)] = [
        (ClusterKeyCall.self, "cluster_key"),
        (SealCall.self, "login secret"),
        (SessionCall.self, "open_session session"),
        (LogCall.self, "open_logs next_logs next_log_text close_logs select_logs job_progress copy_logs copied_logs"),
        (LogTargetCall.self, "log_target_settings log_progress try_log_target"),
        (TaskCall.self, "hidden_devices signal usage processes"),
        (NetworkCall.self, "addresses probe obstacles ports_in_use connected"),
        (JoinCall.self, "knock"),
        (ImageCall.self, "image pulls disk leftovers remove_images"),
        (VolumeCall.self, "volumes open_volume list_files clone_volume backups"),
        (ModelCall.self, "open_weights weights"),
        (WebCall.self, "web_certificate web_state forwarded"),
        (MetricsCall.self, "metrics"),
    ]

    private enum Greeting: NodeCall {
        case greet(name: String)
        case refuse
        struct Answer: Codable { var text: String? }
    }

    private enum Counting: NodeCall {
        case countLetters(String)
        struct Answer: Codable { var letterCount: Int? }
    }

    private static func calls() throws -> NodeCalls {
        let calls = NodeCalls(
            own: "a", state: try StateMachine(path: nil), files: ClusterFiles(dataDirectory: "/nonexistent"),
            log: Logger(label: "test") { _ in SwiftLogNoOpLogHandler() })
        calls.register(Greeting.self) { call, member in
            guard case .greet(let name) = call else { throw Problem(.forbidden, "no") }
            return Greeting.Answer(text: "\(name) is member \(member)")
        }
        calls.register(Counting.self) { call, _ in
            switch call {
            case .countLetters(let text): Counting.Answer(letterCount: text.count)
            }
        }
        return calls
    }

    private func reply(_ calls: NodeCalls, _ json: String) async -> String {
        String(decoding: await calls.answer(Array(json.utf8), from: 7), as: UTF8.self)
    }

    private func problem(_ calls: NodeCalls, _ json: String) async throws -> Problem? {
        let reply = try JSON.decode(NodeReply<Greeting.Answer>.self, from: Data(await reply(calls, json).utf8))
        return if case .failure(let problem) = reply.result { problem } else { nil }
    }

    @Test func `every released call belongs to exactly one feature`() {
        func knows(_ type: any NodeCall.Type, _ name: String) -> Bool {
            do { _ = try JSON.decode(type, from: Data(#"{"\#(name)":{}}"#.utf8)) } catch {
                if case DecodingError.typeMismatch(_, let context) = error { return !context.codingPath.isEmpty }
            }
            return true
        }
        for (owner, names) in Self.released {
            for name in names.split(separator: " ").map(String.init) {
                let owners = Self.released.filter { knows($0.type, name) }.map { "\($0.type)" }
                expectEqual(owners, ["\(owner)"], "\(name)")
            }
        }
    }

    @Test func `a call reaches the feature that registered for it`() async throws {
        let calls = try Self.calls()
        await expectEqual(reply(calls, #"{"greet":{"name":"b"}}"#), #"{"text":"b is member 7"}"#)
        await expectEqual(reply(calls, #"{"count_letters":{"_0":"four"}}"#), #"{"letter_count":4}"#)
    }

    @Test func `a refused, unknown or damaged call is answered with a problem`() async throws {
        let calls = try Self.calls()
        try await expectEqual(problem(calls, #"{"refuse":{}}"#)?.code, .forbidden)
        try await expectEqual(
            problem(calls, #"{"of_a_later_release":{}}"#)?.detail, "this node does not support the request")
        for damaged in [#"{"greet":{"name":1}}"#, #"{"greet":{}}"#, "[]", "{", ""] {
            #expect(try await problem(calls, damaged) != nil, "\(damaged)")
        }
        calls.disconnect()
        try await expectEqual(problem(calls, #"{"greet":{"name":"b"}}"#)?.code, .busy)
    }
}
