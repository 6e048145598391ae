// SPDX-License-Identifier: Apache-2.0
import APIClient
import Expectations
import FeatureAPI
import FoundationEssentials
import Model
import Testing

@testable import Deploys
@testable import Kubernetes

/// The one request of an import, and the events of its reply.
@Suite struct ManifestRunTests {
    private static let pod = "kind: Pod\nmetadata: {name: web}\nspec: {containers: [{name: web, image: a}]}\n"

    private func run(_ events: [ManifestEvent]) async throws -> (RunResult, FakeDaemon) {
        let lines = try ([.progress(lines: [])] + events).flatMap { try JSON.encode($0) + [UInt8(ascii: "\n")] }
        let daemon = FakeDaemon().on("POST /v1/manifest-runs", APIReply(status: 200, body: lines))
        let options = FakeTerminal.Options(input: Self.pod)
        return (await hivemind(["import", "kube", "-"], daemon: daemon, options: options), daemon)
    }

    @Test func `an import is one request, and the client prints its events`() async throws {
        let (result, daemon) = try await run([.note(text: "a note"), .output(text: "a line"), .succeeded])
        #expect(result.status == 0 && result.out == "a line\n" && result.err.contains("a note"), "\(result)")
        expectEqual(daemon.log.filter { !$0.hasPrefix("GET ") }, ["POST /v1/manifest-runs"])
        guard case .bytes(let body) = daemon.requests.last?.body,
            case .import(let plan, .auto) = try JSON.decode(ManifestRun.self, from: Data(body)).work
        else { throw CLIError(.general, "no import was sent") }
        expectEqual(plan.apps.map(\.name), ["web"])
    }

    @Test func `a failure keeps its exit code, and a reply that breaks off is an error`() async throws {
        let failed = try await run([.failed(exit: 8, message: "it broke", hint: "repair it")]).0
        #expect(failed.status == 8 && failed.err.contains("it broke") && failed.err.contains("repair it"), "\(failed)")
        let lost = try await run([.output(text: "a line")]).0
        #expect(lost.status == 3 && lost.err.contains("run the command again"), "\(lost)")
    }
}
