// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Raft
import Store
import TestSupport
import Testing

@testable import Replication
@testable import Secrets

/// Who opens secrets of apps, and for whom.
@Suite struct SecretResponderTests {
    private static func node(_ name: String, _ member: UInt64) -> Change {
        .putNode(
            NodeRow(
                id: NodeID(name), name: name, member: member, address: "192.0.2.\(member)",
                subnet: IPv4Subnet(IPv4Address(value: 0x0AD2_0000 + UInt32(member) << 8), prefix: 24), cpuMillis: 1000,
                memoryBytes: 1 << 30, version: BuildInfo.version))
    }

    @Test func `a node is given the secrets of its own tasks and no others`() async throws {
        try await withTemporaryDirectory("secrets") { directory in
            let files = ClusterFiles(dataDirectory: directory.path)
            let key = try files.ensureClusterKey()
            let state = try StateMachine(path: nil, initialMembership: Membership(voters: [1]))
            var index: UInt64 = 0
            func apply(_ change: Change) throws {
                index += 1
                let command = Command(at: Timestamp(milliseconds: Int64(index)), change: change)
                let results = try state.apply([.init(index: index, term: 1, command: command)]).results
                if case .refused(let problem) = results.first?.outcome { throw problem }
            }
            for (name, member) in [("a", UInt64(1)), ("b", 2), ("c", 3)] { try apply(Self.node(name, member)) }
            try apply(.raiseLevel(RaiseLevel(level: .newest)))
            let bytes = SecretBytes([0, 200, 10])
            let secret = ObjectKey(name: "db")
            try apply(.putSecret(PutSecret(secret: secret, sealedData: try key.seal(bytes.base64.text))))
            let version = index
            let service = ServiceSpec(
                name: "web", image: "web:1", imageDigest: "sha256:1", secrets: [FileSpec(name: "db", target: "/db")])
            let app = ObjectKey(name: "web")
            try apply(.putApp(PutApp(spec: AppSpec(key: app, services: [service]))))
            let address = try #require(IPv4Address("10.210.2.2"))
            let task = NewTask(id: "t", app: app, service: "web", generation: 1, node: "b", address: address)
            try apply(.assignTasks(AssignTasks(tasks: [task])))

            let responder = SecretResponder(state: state, files: files)
            // As it goes over the wire.
            let call = SecretCall(secret: secret, version: version)
            guard case .secret(let sent) = try JSON.decode(SealCall.self, from: JSON.encode(SealCall.secret(call)))
            else {
                throw TestFailure("it is another call")
            }
            let answer = try await responder.answer(sent, for: 2)
            try expectEqual(JSON.decode(SealCall.Answer.self, from: JSON.encode(answer)).secret, bytes)

            func refusal(_ responder: SecretResponder, _ call: SecretCall, _ member: UInt64) async -> Problem.Code? {
                await #expect(throws: Problem.self) { try await responder.answer(call, for: member) }?.code
            }
            await expectEqual(refusal(responder, call, 3), .forbidden, "it runs nothing of it")
            await expectEqual(refusal(responder, call, 9), .forbidden, "it is not a node")
            await expectEqual(refusal(responder, SecretCall(secret: secret, version: version + 1), 2), .forbidden)
            let other = ObjectKey(namespace: "other", name: "db")
            await expectEqual(refusal(responder, SecretCall(secret: other, version: version), 2), .forbidden)
            let keyless = SecretResponder(state: state, files: ClusterFiles(dataDirectory: directory.file("other")))
            await expectEqual(refusal(keyless, call, 2), .conflict)
            try apply(.recordTasks(RecordTasks(reports: [TaskReport(task: "t", status: TaskStatus(state: .stopped))])))
            await expectEqual(refusal(responder, call, 2), .forbidden, "its task has ended")
        }
    }
}
