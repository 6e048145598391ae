// SPDX-License-Identifier: Apache-2.0
import Expectations
import FoundationEssentials
import Model
import Raft
import Store
import TestSupport
import Testing

@testable import Replication
@testable import Secrets

/// Who opens logins of registries, and for whom.
@Suite struct LoginResponderTests {
    private static func node(_ name: String, _ member: UInt64) -> Change {
        .putNode(
            NodeRow(
                id: NodeID(name), name: name, member: member, address: "192.0.2.\(member)",
                subnet: IPv4Subnet(IPv4Address(value: 0x0AD2_0000 + UInt32(member) << 8), prefix: 24), cpuMillis: 1000,
                memoryBytes: 1 << 30, version: BuildInfo.version))
    }

    @Test func `a login is opened for nodes that belong to the cluster now, and for nobody else`() async throws {
        try await withTemporaryDirectory("responder") { directory in
            let files = ClusterFiles(dataDirectory: directory.path)
            let key = try files.ensureClusterKey()
            try expectEqual(files.ensureClusterKey().bytes, key.bytes, "one is enough")
            let state = try StateMachine(path: nil, initialMembership: Membership(voters: [1]))
            var index: UInt64 = 0
            func apply(_ change: Change) throws {
                index += 1
                let command = Command(at: Timestamp(milliseconds: Int64(index)), change: change)
                let results = try state.apply([.init(index: index, term: 1, command: command)]).results
                if case .refused(let problem) = results.first?.outcome { throw problem }
            }
            try apply(Self.node("a", 1))
            try apply(.raiseLevel(RaiseLevel(level: .newest)))
            try apply(Self.node("b", 2))
            let row = RegistryLoginRow(
                registry: "reg.example", username: "ada", sealedSecret: try key.seal("open sesame"))
            try apply(.putRegistryLogin(row))

            let responder = LoginResponder(state: state, files: files)
            let call = LoginCall.open(registry: "reg.example", version: index)
            let login = RegistryLogin(username: "ada", secret: Secret("open sesame"))
            // As it goes over the wire, to a node that only observes.
            let sent = try JSON.decode(SealCall.self, from: JSON.encode(SealCall.login(call)))
            guard case .login(let received) = sent else { throw TestFailure("it is another call: \(sent)") }
            try await expectEqual(responder.answer(received, for: 2).login, login)
            let sealed = try #require(try await responder.answer(.seal(Secret("other")), for: 2).sealed)
            try expectEqual(key.open(sealed), "other")

            func refusal(_ responder: LoginResponder, _ call: LoginCall, _ member: UInt64) async -> Problem.Code? {
                let problem = await #expect(throws: Problem.self) { try await responder.answer(call, for: member) }
                return problem?.code
            }
            await expectEqual(refusal(responder, call, 3), .forbidden)
            await expectEqual(
                refusal(responder, .open(registry: "reg.example", version: index + 1), 2), .conflict, "too old")
            let keyless = LoginResponder(state: state, files: ClusterFiles(dataDirectory: directory.file("other")))
            await expectEqual(refusal(keyless, call, 2), .conflict)
            try apply(.removeNode(NodeChange(node: "b")))
            await expectEqual(refusal(responder, call, 2), .forbidden)
            await expectEqual(refusal(responder, .seal(Secret("x")), 2), .forbidden)
        }
    }
}
