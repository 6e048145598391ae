// SPDX-License-Identifier: Apache-2.0
internal import APIModel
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
    /// That of a request to the API.
    private static let structureBytesMax: Int = 4 << 20

    /// Call first in `main`. In a child process, it answers the request and exits. The daemon's modules cannot read
    /// Compose files, so the program supplies `translate`.
    package static func serveIfChild(_ translate: @escaping @Sendable (ProjectJob) throws -> ProjectTranslation) {
        function { try answer(try translate($0)) }.serveIfCalled()
    }

    /// - Throws: a `Problem` that names the fault of the project, or the limit that it exceeds.
    static func translate(_ job: ProjectJob, for share: String) async throws -> ProjectTranslation {
        let child: ChildFunction<ProjectJob> = function { _ in
            throw Problem(.internal, "this program cannot read projects")
        }
        let answer: Data = Data(try await child.call(job, in: job.directory, on: runner, for: share))
        return try await Thread.value { Result { try JSON.decodeExact(ProjectTranslation.self, from: answer) } }.get()
    }

    /// YAML aliases can turn a small file into millions of values, which take many times their size once the daemon has
    /// decoded them. So only the content of files may be large.
    static func answer(_ project: ProjectTranslation) throws -> Data {
        var structure: ProjectTranslation = project
        for index in (structure.request.files ?? []).indices { structure.request.files?[index].data = nil }
        guard try JSON.encodeExact(structure).count <= structureBytesMax else {
            throw Problem(
                .invalidSpec, "the services, builds and warnings of the project are larger than 4 MiB",
                hint: "move large values into files, or split the project")
        }
        return try JSON.encodeExact(project)
    }

    private static func function(_ body: @escaping @Sendable (ProjectJob) throws -> Data) -> ChildFunction<ProjectJob> {
        ChildFunction(
            name: "project", subject: "the project", hint: "make the Compose file and the files that it uses smaller",
            limits: limits, body: body)
    }
}
