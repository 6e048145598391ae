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
    private var emptySubmodules: [String] = []
    private var filteredFiles: [String] = []
    private var clones: [String] = ["clone"]
    /// The submodules, in the order in which they were moved from `tree` to `path` in `parent`.
    private var placed: [(tree: String, parent: String, path: String)] = []
    private var used: (files: Int, bytes: Int) = (0, 0)
    private var submodules: Int = 0
    /// Each download has its own limit, but those of all submodules add up to a day.
    private let deadline: Int64 = Clock.monotonic() + 20 * 60_000

    init(source: Source, store: SourceStore, owner: Caller, directory: String) {
        (self.source, self.store, self.owner, self.directory) = (source, store, owner, directory)
    }

    /// The ways in which the files differ from those of a developer's clone.
    var notes: [String] {
        let empty: [String] = emptySubmodules.map {
            "submodule `\($0)` stays empty, because .gitmodules has no URL for it"
        }
        guard !filteredFiles.isEmpty else { return empty }
        return empty + [
            "Git LFS and other filters do not run, so these files have their stored form, such as a pointer: "
                + ProjectJob.list(filteredFiles)
        ]
    }

    /// The child that reads the project owns the directory, and must not change the settings of a clone that is kept.
    func moveClones(to shelf: String) throws {
        for name in clones where rename("\(directory)/\(name)", "\(shelf)/\(name)") != 0 {
            throw SourceFailure("cannot move the clone: \(errorText(errno))")
        }
    }

    /// Gives each submodule its own directory again, as `write` expects.
    /// - Returns: false if the files must not be kept.
    func moveFiles(of folder: String, to shelf: String) -> Bool {
        func move(_ path: String, to name: String) -> Bool {
            var info = stat()
            return lstat(path, &info) == 0 && info.st_mode & S_IFMT == S_IFDIR && rename(path, "\(shelf)/\(name)") == 0
        }
        guard move(folder, to: Self.name(of: folder)) else { return false }
        return placed.reversed().allSatisfy { tree, parent, path in
            let outer: String = "\(shelf)/\(Self.name(of: parent))"
            return Builder.path("\(outer)/\(path)", inside: outer).map { move($0, to: Self.name(of: tree)) } ?? false
        }
    }

    private static func name(of path: String) -> String { String(path.split(separator: "/").last ?? "") }

    /// - Parameter folder: directly inside the directory. It may have the files of an earlier commit.
    mutating func write(_ commit: String, of git: GitClient, to folder: String) async throws {
        try await write(commit, of: git, to: folder, parents: [])
    }

    /// - Parameter parents: the paths of the submodules that lead here.
    private mutating func write(_ commit: String, of git: GitClient, to folder: String, parents: [String]) async throws
    {
        let hasSubmodules: Bool = try await git.checkOut(commit, to: folder, used: &used)
        filteredFiles += try await git.filteredFiles(in: folder).map { (parents + [$0]).joined(separator: "/") }
        guard hasSubmodules else { return }
        for module in try await git.submodules(of: commit) {
            let name: String = oneLine((parents + [module.path]).joined(separator: "/"), 200)
            guard let address: String = module.url, !module.isDisabled else {
                if emptySubmodules.count < 5, !module.isDisabled { emptySubmodules.append(name) }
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
            let identity: String = (parents + [module.path, git.url.text, address]).joined(separator: "\0")
            let key: String = String(StableHash.of(identity.utf8), radix: 36)
            let tree: String = "\(directory)/tree-\(key)"
            clones.append("clone-\(key)")
            do {
                let url: GitURL = try git.url.submodule(at: address, root: try source.settings.url())
                try SourceGrants.permit(owner, toRead: url)
                let client: GitClient = try await GitClient(
                    source, store, in: directory, submodule: (url, "clone-\(key)"))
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
            placed.append((tree, folder, module.path))
        }
    }
}
