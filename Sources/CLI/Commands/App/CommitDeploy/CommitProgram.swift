// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import ArgumentParser
internal import BaseText
internal import CommandSupport
internal import Compose
internal import Console
internal import FeatureAPI
internal import FoundationEssentials
internal import Model
internal import Projects

/// Deploys a checked-out commit as `hivemind up` would. The leader runs it as a child process.
package enum CommitProgram {
    /// - Returns: the exit code, or nil if the arguments are those of an ordinary command.
    package static func run(_ arguments: [String]) async -> Int32? {
        guard arguments.count == 2, arguments[0] == CommitJob.verb else { return nil }
        do {
            let job: CommitJob = try JSON.decodeExact(
                CommitJob.self, from: Data(try LocalFiles.real.read(arguments[1])))
            do { try await deploy(job) } catch let error as CLIError {
                try JSON.encodeExact(failure(error, job)).write(to: URL(filePath: job.failureFile))
                return error.exit.rawValue
            }
            return 0
        } catch { return Terminal.current.report(CLIError(.general, "\(error)")) }
    }

    private static func deploy(_ job: CommitJob) async throws {
        let checkout = try Checkout(job)
        var project: Project = try checkout.load()
        // The leader enforces the deadline.
        let up: UpCommand = try UpCommand.parse(["--yes", "--no-build", "--timeout", "2d"])
        let running: [ServiceSpec] = try await CurrentApp.find(job.app.name, up.global.client())?.services ?? []
        try checkout.checkMounts(of: project, running: running)
        if job.isFirst == true { try checkout.checkVariables(of: project, running: running) }
        if let domain: String = job.previewDomain { project.adaptForPreview(domain: domain) }
        let builds: [ImageBuild] = try checkout.nameImages(in: &project).filter { !job.built.contains($0.image) }
        // Another node may have built the images that already run. Building them again would restart their services.
        let reused: [ImageBuild] = builds.filter { build in running.contains { $0.image == build.image } }
        guard builds.count == reused.count else { return try request(builds.filter { !reused.contains($0) }, job) }
        try await LocalFiles.$current.withValue(checkout.files) { [project] in
            do { try await up.run(loaded: project) } catch let error as CLIError
                where error.code == Problem.Code.imageNotFound.rawValue
                && reused.contains(where: { $0.image == error.subject?.name })
            {
                try request(reused, job)
            }
        }
    }

    private static func request(_ builds: [ImageBuild], _ job: CommitJob) throws {
        func pairs(_ texts: [String]) -> [String: String] {
            let parts: [[String]] = texts.map { $0.splitBytes(at: "=", maxSplits: 1, omittingEmpty: false) }
            return Dictionary(parts.map { ($0.first ?? "", $0.dropFirst().first ?? "") }) { $1 }
        }
        let requests: [CommitJob.Build] = builds.map { build in
            var request = CommitJob.Build(image: build.image, context: build.context, dockerfile: build.file ?? "")
            (request.target, request.isWithoutCache, request.pulls) = (build.target, build.isWithoutCache, build.pulls)
            (request.arguments, request.labels) = (pairs(build.arguments), pairs(build.labels))
            return request
        }
        try JSON.encodeExact(requests).write(to: URL(filePath: job.buildsFile))
    }

    private static func failure(_ error: CLIError, _ job: CommitJob) -> SourceFailure {
        func relative(_ text: String) -> String {
            text.replacingBytes("\(job.checkout)/", with: "").replacingBytes(job.checkout, with: ".")
        }
        // An error with a code is a rejection by the API, which changed nothing and may end, as when an image is pushed later.
        let isPermanent: Bool =
            error.code == nil && [.usage, .permission, .conflict, .rolledBack, .deployFailed].contains(error.exit)
        var hint: String? = error.hint.map(relative)
        // Released wording: below feature level 7, the state's refusal has no subject.
        let lacksSecret = error.subject.map { $0.kind == "secret" } ?? error.message.hasPrefix("no secret ")
        // The usual advice, `secret set`, would overwrite the secret of production.
        if job.previewDomain != nil, lacksSecret {
            hint = "give previews a secret: hivemind app source set APP --preview-secret NAME=TEST_SECRET"
        }
        return SourceFailure(relative(error.message), hint: hint, permanent: isPermanent)
    }
}
