// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport
internal import FeatureAPI
internal import FoundationEssentials
internal import Model
internal import Projects

/// Parses templates in child processes (docs/decisions/0040-one-runner.md).
package enum TemplateWorker {
    private static let runner: Runner = Runner(of: "templates", slots: 4, perShare: 1, patience: .seconds(60))
    /// The directory may hold a git checkout.
    private static let limits: RunLimits = RunLimits(
        time: .seconds(90), memoryBytes: 512 << 20, diskBytes: 3 << 30, outputBytes: 8 << 20)
    private static let child: ChildFunction<TemplateJob> = ChildFunction(
        name: "template", subject: "reading the templates", hint: "use fewer or smaller templates", limits: limits,
        body: TemplateReader.answer)

    /// Call first in `main`. In a child process, it answers the request and exits.
    package static func serveIfChild() { child.serveIfCalled() }

    static func run<Answer: Decodable & Sendable>(_ job: TemplateJob, in directory: String = "", for share: String)
        async throws -> Answer
    {
        let answer: Data = Data(try await child.call(job, in: directory, on: runner, for: share))
        return try await CPUShare.value { Result { try JSON.decodeExact(Answer.self, from: answer) } }.get()
    }
}
