// SPDX-License-Identifier: Apache-2.0
internal import Builds
internal import DaemonSupport
internal import FeatureAPI
internal import Glibc
internal import HTTPAPI
internal import Model
internal import ProjectDeploys
internal import SourcePlan

/// Writes the files of a commit, and those of its submodules at any depth.
struct CommitCheckout: Sendable {
    private static let submodulesMax: Int = 64
    private static let depthMax: Int = 8

    private let source: Source
    private let store: SourceStore
    private let owner: Caller
    private let directory: String
    /// Names the submodules that stay empty.
    private(set) var notes: [String] = []
    private var used: (files: Int, bytes: Int) = (0, 0)
    private var submodules: Int = 0
    /// Each download has its own limit, but those of all submodules add up to a day.
    private let deadline: Int64 = Clock.monotonic() + 20 * 60_000

    init(source: Source, store: SourceStore, owner: Caller, directory: String) {
        (self.source, self.store, self.owner, self.directory) = (source, store, owner, directory)
    }

    /// - Parameter folder: directly inside the directory.
    mutating func write(_ commit: String, of git: GitClient, to folder: String) async throws {
        try await write(commit, of: git, to: folder, parents: [])
    }

    /// - Parameter parents: the paths of the submodules that lead here.
    private mutating func write(_ commit: String, of git: GitClient, to folder: String, parents: [String]) async throws
    {
        guard try await git.checkOut(commit, to: folder, used: &used) else { return }
        for module in try await git.submodules(of: commit) {
            let name: String = oneLine((parents + [module.path]).joined(separator: "/"), 200)
            guard let address: String = module.url, !module.isDisabled else {
                if notes.count < 5, !module.isDisabled {
                    notes.append("submodule `\(name)` stays empty, because .gitmodules has no URL for it")
                }
                continue
            }
            submodules += 1
            guard submodules <= Self.submodulesMax, parents.count < Self.depthMax else {
                throw SourceFailure(
                    "the commit has more than \(Self.submodulesMax) submodules, or nests them more than \(Self.depthMax) deep",
                    hint: "set `update = none` in .gitmodules for those that the deploy does not need", permanent: true)
            }
            guard Clock.monotonic() < deadline else {
                throw SourceFailure(
                    "the checkout of the submodules took more than 20 minutes",
                    hint: "set `update = none` in .gitmodules for those that the deploy does not need")
            }
            // Git may run as another user for each repository, and owns only the directory's own entries.
            let tree: String = "\(directory)/tree-\(submodules)"
            do {
                let url: GitURL = try git.url.submodule(at: address, root: try source.settings.url())
                try SourceGrants.permit(owner, toRead: url)
                let client: GitClient = try await GitClient(
                    source, store, in: directory, submodule: (url, "clone-\(submodules)"))
                try await client.fetch(commit: module.commit)
                try await write(module.commit, of: client, to: tree, parents: parents + [module.path])
            } catch {
                var failure: SourceFailure = SourceFailure(error: error)
                failure.message = "submodule `\(oneLine(module.path, 200))`: \(failure.message)"
                if let problem: Problem = error as? Problem { failure.permanent = problem.code != .notFound }
                throw failure
            }
            // The checkout has left an empty directory there.
            guard let place: String = Builder.path("\(folder)/\(module.path)", inside: folder), rename(tree, place) == 0
            else { throw SourceFailure("submodule `\(name)` has no empty directory in the commit", permanent: true) }
        }
    }
}
