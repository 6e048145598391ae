// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import FeatureAPI
internal import Model
internal import SourcePlan
internal import Store

/// Finds the commits that the releases of an app come from.
enum ReleaseCommits {
    /// - Parameter releases: the newest first.
    static func add(to releases: inout [ReleaseView], from deployment: Deployment?) {
        var commits: [Int: String] = [:]
        for index in releases.indices.reversed() {
            var release = releases[index]
            if let (commit, author) = release.author.flatMap(CommitAuthor.parse) {
                (release.commit, release.author) = (commit, author)
            } else if let last = deployment?.success, last.release == release.release, release.createdAt <= last.at {
                // The commit matched a release that was deployed by hand.
                release.commit = last.commit
            } else {
                release.commit = release.commit ?? release.rollbackTo.flatMap { commits[$0] }
            }
            release.subject = release.commit.flatMap { deployment?.subject(of: $0) }
            commits[release.release] = release.commit
            releases[index] = release
        }
    }
}

extension StateView {
    /// After a rollback, it is not the last commit that was deployed.
    func runningCommit(of deployment: Deployment) throws -> String? {
        guard let last = deployment.success else { return nil }
        var releases = try releases(of: deployment.app).filter { $0.rollout?.state != .rolledBack }.map { row in
            var view = ReleaseView(
                release: row.number, current: false, image: "", changes: nil, rollbackTo: row.rollbackTo,
                createdAt: row.createdAt)
            view.author = row.author
            return view
        }
        ReleaseCommits.add(to: &releases, from: deployment)
        // A change by hand keeps the code of the release before it.
        guard let newest = releases.first(where: { $0.commit != nil }) else { return last.commit }
        // A commit that changes no service has no release of its own.
        return newest.release == last.release ? last.commit : newest.commit
    }

    func listedView(of source: Source) throws -> SourceView {
        var view = try view(of: source)
        view.runningCommit = try runningCommit(of: source.production)
        view.runningSubject = view.runningCommit.flatMap(source.production.subject)
        return view
    }

    /// The domains and commits of the apps that have any.
    func domainsAndCommits(namespace: String?) throws -> ([ObjectKey: [String]], [ObjectKey: String]) {
        var domains: [ObjectKey: [String]] = [:]
        for route in try webRoutes(namespace: namespace) {
            guard domains[route.app]?.contains(route.address.domain) != true else { continue }
            domains[route.app, default: []].append(route.address.domain)
        }
        var commits: [ObjectKey: String] = [:]
        for deployment in try sources(namespace: namespace).flatMap(\.deployments) {
            commits[deployment.app] = try runningCommit(of: deployment)
        }
        return (domains, commits)
    }
}
