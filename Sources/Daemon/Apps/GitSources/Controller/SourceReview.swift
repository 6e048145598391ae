// SPDX-License-Identifier: Apache-2.0
internal import Backend
internal import Builds
internal import DaemonSupport
internal import FeatureAPI
internal import HTTPAPI
internal import Model
internal import ProjectDeploys
internal import Replication
internal import SourcePlan
internal import Store

/// Plans the newest commit of a source that is not stored, with the caller's permissions. It runs on the node that gets the request.
struct SourceReview: Sendable {
    let store: SourceStore
    let builder: Builder
    /// With the settings of the request, which have passed the checks of `source set`.
    let source: Source
    let caller: Caller

    /// - Parameter request: its changes apply to the stored variables.
    func perform(_ request: SourceSettings) async throws -> ProjectReview {
        if source.settings.credentials != nil, try await store.backend.calls.clusterKey() == nil {
            throw Problem(
                .conflict, "this node cannot decrypt the credentials of the source",
                hint: "send the request to a voter; `hivemind node ls` lists them")
        }
        let stored = VariableStore(backend: store.backend, key: source.key)
        let change: VariableStore.Change? = try await stored.change(for: request)
        let variables: Secret? = if let change { change.variables.stored } else { try await stored.read() }
        do {
            return try await ScratchDirectories.forRequests(in: builder.configuration.dataDirectory).withDirectory {
                try await review(in: $0, env: variables)
            }
        } catch let failure as SourceFailure {
            throw Problem(.invalidSpec, oneLine(failure.message, 2_000), advice: failure.advice).at("git")
        } catch let failure as ProjectDeploy.Failure { throw failure.problem }
    }

    private func review(in directory: String, env: Secret?) async throws -> ProjectReview {
        let git: GitClient = try await GitClient(source, store, in: directory)
        var checked: Source = source
        checked.observe(.success(try await git.branches(of: source)), revision: source.revision, now: Clock.now())
        guard let branch: String = checked.production.branch, checked.production.head != nil else {
            let message: String? = checked.view(current: nil, pause: nil, now: Clock.now()).error?.message
            throw Problem(.invalidSpec, message ?? "the branch does not exist", hint: "choose another branch").at(
                "branch")
        }
        let (commit, subject): (String, String) = try await git.fetch(branch)
        var job: ProjectJob = ProjectJob(commit, of: checked.production, source.settings, env: env, in: directory)
        var checkout: CommitCheckout = CommitCheckout(source: source, store: store, owner: caller, directory: directory)
        try await checkout.write(commit, of: git, to: job.folder)
        job.notes = checkout.notes
        var review: ProjectReview = try await ProjectDeploy(
            job, as: caller, backend: store.backend, builder: builder, deadline: Clock.monotonic()
        ).review()
        (review.branch, review.commit, review.subject) = (branch, commit, subject)
        return review
    }
}
