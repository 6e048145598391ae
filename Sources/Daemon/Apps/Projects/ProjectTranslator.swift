// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport
package import FeatureAPI
internal import FoundationEssentials
internal import Model

/// Unpacks and translates projects in child processes (docs/decisions/0040-one-runner.md).
package enum ProjectTranslator {
    /// A git source waits for its turn, so the slots have no patience. The request's deadline ends the wait of an upload.
    private static let runner: Runner = Runner(of: "projects", slots: 4, perShare: 2, patience: nil)
    /// The directory holds the archive or the download, and the files.
    private static let limits: RunLimits = RunLimits(
        time: .seconds(180), memoryBytes: 512 << 20, diskBytes: 3 << 30, outputBytes: 32 << 20)

    /// Call first in `main`. In a child process, it answers the request and exits. The daemon's modules cannot read
    /// Compose files, so the program supplies `translate`.
    package static func serveIfChild(_ translate: @escaping @Sendable (ProjectJob) throws -> ProjectTranslation) {
        function { try JSON.encodeExact(try translate($0)) }.serveIfCalled()
    }

    /// - Throws: a `Problem` that names the fault of the project, or the limit that it exceeds.
    static func translate(_ job: ProjectJob, for share: String) async throws -> ProjectTranslation {
        let answer: [UInt8] = try await function { _ in throw Problem(.internal, "this program cannot read projects") }
            .call(job, in: job.directory, on: runner, for: share)
        return try await Thread.value { Result { try JSON.decodeExact(ProjectTranslation.self, from: Data(answer)) } }
            .get()
    }

    private static func function(_ body: @escaping @Sendable (ProjectJob) throws -> Data) -> ChildFunction<ProjectJob> {
        ChildFunction(
            name: "project", subject: "the project", hint: "make the Compose file and the files that it uses smaller",
            limits: limits, body: body)
    }
}
