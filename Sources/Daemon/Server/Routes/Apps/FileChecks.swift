// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import DaemonSupport
internal import FoundationEssentials
internal import Model
internal import Projects

/// Checks the files of callers in child processes (docs/decisions/0040-one-runner.md). `share` is `Caller.share`.
package enum FileChecks {
    private struct ComposeFile: Codable {
        var request: ComposeCheckRequest
        var volumes: Set<String>
    }

    static let runner: Runner = Runner(of: "file checks", slots: 4, perShare: 1, patience: .seconds(15))
    private static let compose: ChildFunction<ComposeFile> = ChildFunction(
        name: "compose", subject: "the check of the Compose file",
        hint: "make the file smaller, or deploy it with `hivemind up`",
        limits: RunLimits(time: .seconds(20), memoryBytes: 256 << 20, outputBytes: 8 << 20)
    ) { try JSON.encode(SentProject.check($0.request, volumes: $0.volumes)) }
    private static let model: ChildFunction<ServedModelCheckRequest> = ChildFunction(
        name: "model", subject: "the check of the model definition", hint: "make the file smaller",
        limits: RunLimits(time: .seconds(20), memoryBytes: 256 << 20, outputBytes: 1 << 20)
    ) { try JSON.encodeExact(ModelServeFile.check($0)) }

    /// Call first in `main`. In a child process, it answers the request and exits.
    package static func serveIfChild() {
        compose.serveIfCalled()
        model.serveIfCalled()
    }

    /// - Parameter volumes: the volumes that exist, for those that the file calls `external`.
    /// - Returns: a `ComposeCheckView` in the API's JSON.
    static func check(_ request: ComposeCheckRequest, volumes: Set<String>, for share: String) async throws -> [UInt8] {
        try await compose.call(ComposeFile(request: request, volumes: volumes), on: runner, for: share)
    }

    static func check(_ request: ServedModelCheckRequest, for share: String) async throws -> ServedModelReport {
        let answer = try await model.call(request, on: runner, for: share)
        return try JSON.decodeExact(ServedModelReport.self, from: Data(answer))
    }
}
