// SPDX-License-Identifier: Apache-2.0
internal import Backend
internal import BaseText
internal import Builds
internal import DaemonSupport
internal import FeatureAPI
internal import HTTPAPI
internal import Model
internal import SourcePlan
internal import Synchronization

/// Builds the images that the CLI has requested for a commit.
struct CommitBuilds: Sendable {
    private final class Log: Sendable {
        let state: Mutex<(tail: [UInt8], count: Int)> = Mutex(([], 0))
    }

    private static let logBytesMax: Int = 32 << 20

    let builder: Builder
    let backend: NodeBackend
    let source: Source
    let owner: Caller
    /// Hidden in the log.
    let secrets: [Secret]

    /// A new source, or one with another repository, must not get the layers that an earlier one has left.
    static func cacheKey(of source: Source) -> String {
        "git\(String(StableHash.of("\(source.id) \(source.settings.git ?? "")".utf8), radix: 36))"
    }

    func ensure(_ build: CommitJob.Build, of job: CommitJob) async throws {
        let stored: [ImageSummary] = try await backend.images().items
        guard !stored.contains(where: { $0.name == build.image && $0.namespace == owner.namespace }) else { return }
        let request: BuildRequest = try request(for: build, of: job)
        let log: Log = Log()
        do {
            try await builder.build(request) { text in
                let count: Int = log.state.withLock { state in
                    state = (Array((state.tail + text.utf8).suffix(32_768)), state.count + text.utf8.count)
                    return state.count
                }
                guard count > Self.logBytesMax else { return }
                throw SourceFailure(
                    "the build printed more than 32 MiB", hint: "make the build print less", permanent: true)
            }
        } catch {
            try Task.checkCancellation()
            var failure: SourceFailure = SourceFailure(error: error)
            if Clock.monotonic() >= job.deadline {
                failure = .deadline(of: source)
            } else if (error as? Problem)?.cause == .buildFailed {
                failure.message = "`\(build.dockerfile.dropFirst(job.checkout.count + 1))`: \(failure.message)"
                failure.hint =
                    "see its log in `hivemind app source info`; a step that was killed may need more --build-memory"
            }
            failure.message = Secret.hide(secrets, in: failure.message)
            failure.log = lastLines(30, of: log.state.withLock { $0.tail }, hiding: secrets)
            throw failure
        }
    }

    /// The CLI has read an untrusted file, so its request is checked again.
    private func request(for build: CommitJob.Build, of job: CommitJob) throws -> BuildRequest {
        guard build.image.hasBytePrefix(job.imagePrefix),
            let checkout: String = Builder.path(job.checkout, inside: job.directory),
            let context: String = Builder.path(build.context, inside: checkout),
            let dockerfile: String = Builder.path(build.dockerfile, inside: checkout)
        else {
            throw SourceFailure(
                "the build context or the Dockerfile is not in the repository",
                hint: "check `build` in the Compose file",
                permanent: true)
        }
        let described: ImageBuild = ImageBuild(
            image: build.image, context: context, file: dockerfile, target: build.target,
            arguments: build.arguments.map { "\($0.key)=\($0.value)" }.sorted(),
            labels: build.labels.map { "\($0.key)=\($0.value)" }.sorted(), isWithoutCache: build.isWithoutCache,
            pulls: build.pulls)
        var request: BuildRequest = try BuildRequest(
            described, inside: checkout, caller: owner, namespace: job.app.namespace,
            cacheKey: Self.cacheKey(of: source), deadline: job.deadline)
        request.basePull = .always
        request.memoryBytes = source.settings.buildMemoryBytes
        request.ceiling = Resources(cpuMillis: 2_000, memoryBytes: 2 << 30)
        return request
    }
}

extension SourceFailure {
    static func deadline(of source: Source) -> SourceFailure {
        let limit: String = DurationText.text(milliseconds: source.settings.deployTimeoutMilliseconds)
        return SourceFailure(
            "the build and the deploy did not finish within \(limit)",
            hint: "fix the step that hangs, or raise --deploy-timeout", permanent: true)
    }
}
