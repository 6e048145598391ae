// SPDX-License-Identifier: Apache-2.0
package import FeatureAPI
package import Model

/// The replicated state of an app's git source. All its methods are pure.
package struct Source: Hashable, Codable, Sendable {

    static let previewsMax: Int = 10
    /// An expired preview keeps its entry while its branch exists, so that it is not deployed again.
    static let previewEntriesMax: Int = 500

    /// Random, so that a preview's namespace cannot be one that already exists.
    package let id: String
    package var settings: SourceSettings
    private var owner: SourceOwner
    /// Nil in old records.
    private var ownerGrant: StoredGrant?
    package var revision: Int = 1
    /// The revision for which the repository was last checked.
    package var checkedRevision: Int = 0
    package var checkFailure: SourceFailure?
    package var failingSince: Timestamp?
    package var isDeleting: Bool = false
    /// Production, then the previews.
    package var deployments: [Deployment]
    /// The app as the last successful deploy left it.
    package var baseline: AppFingerprint?
    package var webhookRejectedAt: Timestamp?
    var skippedBranches: Int = 0
    /// The repository's default branch, while the production branch is missing.
    var suggestedBranch: String?
    /// The settings of the last successful deploy.
    private var deployedBranch: String?
    private var deployedPath: String?

    package init(_ app: ObjectKey, id: String, settings: SourceSettings, grant: StoredGrant) {
        self.id = id
        self.settings = settings
        (owner, ownerGrant) = (SourceOwner(grant), grant)
        deployments = [Deployment(app: app, branch: settings.branch)]
    }

    /// The permissions of the source's owner.
    package var grant: StoredGrant {
        ownerGrant ?? owner.grant(for: settings)
    }

    package var production: Deployment { deployments[0] }
    package var key: ObjectKey { production.app }
    package var hasPreviews: Bool { deployments.dropFirst().contains { $0.phase != .removed } }
    /// Deploys wait for a check with the current settings.
    package var isChecked: Bool { checkedRevision == revision && checkFailure == nil && !isDeleting }

    package subscript(app: ObjectKey) -> Deployment? {
        get { deployments.first { $0.app == app } }
        set {
            if let newValue, let index = deployments.firstIndex(where: { $0.app == app }) {
                deployments[index] = newValue
            }
        }
    }

    /// Whether an attempt may still change its app.
    package func allows(_ run: String, of app: ObjectKey) -> Bool {
        guard let deployment: Deployment = self[app] else { return false }
        return !isDeleting && deployment.phase == .live && deployment.run == run && deployment.revision == revision
    }

    package mutating func noteDeployed(_ app: AppFingerprint) {
        (baseline, deployedBranch, deployedPath) = (app, settings.branch, settings.path)
    }

    /// A new URL keeps the branch and path that production runs, but not mistyped ones.
    package func settings(after request: SourceSettings) throws(Problem) -> SourceSettings {
        var request: SourceSettings = request
        if request.git != nil {
            (request.branch, request.path) = (request.branch ?? deployedBranch, request.path ?? deployedPath)
        }
        return try settings.applying(request)
    }

    /// Whether the caller of a request becomes the owner. Everyone who can push to the repository has the owner's permissions,
    /// so they grow only with another repository, or on purpose: by a request without settings.
    /// - Parameter present: the owner's grant with the limits that it has now; nil for the stored one.
    package func passes(to caller: StoredGrant, from present: StoredGrant? = nil, for request: SourceSettings) -> Bool {
        if request == SourceSettings() || request.git ?? settings.git != settings.git { return true }
        let choosesContent: Bool =
            request.git != nil || request.branch != nil || request.path != nil || request.changesVariables
        return choosesContent && !caller.exceeds(present ?? grant)
    }

    /// - Parameter grant: that of the owner from now on.
    package mutating func change(to new: SourceSettings, for request: SourceSettings, by grant: StoredGrant) {
        let namesFiles: Bool =
            request.git != nil || request.branch != nil || request.path != nil || new.domains != settings.domains
            || new.environment != settings.environment
        for (index, old) in deployments.enumerated() {
            let namesValues: Bool =
                index == 0 ? request.changesVariables : request.changesPreviewVariables || request.previewSecrets != nil
            // Another setting, such as the interval, must not undo a rollback or start a stopped app.
            if !namesFiles, !namesValues, old.revision == revision, old.run == nil, old.failure == nil {
                deployments[index].revision += 1
            }
            if old.phase == .live {
                deployments[index].expiresAt = old.expiresAt.map {
                    $0 + (new.previewMilliseconds - settings.previewMilliseconds)
                }
            }
        }
        if new.git != settings.git || new.branch != settings.branch || namesFiles && production.head == nil {
            deployments[0].branch = new.branch
            // Without this, the first commit of another branch would look like a force-push.
            deployments[0].attempted = nil
        }
        (settings, owner, ownerGrant, isDeleting) = (new, SourceOwner(grant), grant, false)
        revision += 1
    }

    package mutating func observe(_ result: Result<Branches, SourceFailure>, revision checked: Int, now: Timestamp) {
        guard checked == revision else { return }
        checkedRevision = checked
        switch result {
        case .failure(let failure): (checkFailure, failingSince) = (failure, failingSince ?? now)
        case .success(let branches):
            (checkFailure, failingSince) = (nil, nil)
            // The default branch is chosen once: if it is deleted, no other branch may take over production.
            deployments[0].branch = production.branch ?? branches.defaultBranch
            deployments[0].head = production.branch.flatMap { branches.commits[$0] }
            suggestedBranch = production.head == nil ? branches.defaultBranch : nil
            // A repository without the production branch may be half restored, so it must not cost previews their data.
            if production.head != nil { followPreviews(branches, now: now) }
        }
    }

    /// Starts the removal of previews that have expired or that the settings exclude. It needs no repository.
    package mutating func retirePreviews(now: Timestamp) {
        for index in deployments.indices.dropFirst() {
            if !isWanted(deployments[index]) { deployments[index].head = nil }
            let preview: Deployment = deployments[index]
            if preview.phase == .live, preview.head == nil || (preview.expiresAt ?? now) <= now {
                (deployments[index].phase, deployments[index].failure) = (.removing, nil)
            }
        }
        deployments.removeAll { $0.phase == .removed && $0.head == nil }
    }

    private func wantsPreview(of branch: String) -> Bool {
        !isDeleting && settings.previewDomain != nil && branch != production.branch
            && (settings.previewBranches ?? ["*"]).contains { Branches.matches(branch, $0) }
    }

    private func isWanted(_ preview: Deployment) -> Bool {
        let parent: String? = preview.domain.map { String($0.drop { $0 != "." }.dropFirst()) }
        return parent == settings.previewDomain && wantsPreview(of: preview.branch ?? "")
    }

    private mutating func followPreviews(_ branches: Branches, now: Timestamp) {
        deployments.removeAll { $0.phase == .removed && $0.head != branches.commits[$0.branch ?? ""] }
        for index in deployments.indices.dropFirst() where deployments[index].phase == .live {
            let head: String? = branches.commits[deployments[index].branch ?? ""]
            let end: Timestamp = now + settings.previewMilliseconds
            let kept: Timestamp? = head == deployments[index].head ? deployments[index].expiresAt : nil
            (deployments[index].head, deployments[index].expiresAt) = (head, kept ?? end)
        }
        let known = Set<String>(deployments.compactMap(\.branch))
        let new: [String] = branches.commits.keys.filter { !known.contains($0) && wantsPreview(of: $0) }.sorted()
        let used: Int = deployments.dropFirst().count { $0.phase != .removed }
        let free: Int = max(0, min(Self.previewsMax - used, Self.previewEntriesMax - deployments.count))
        skippedBranches = max(0, new.count - free)
        for branch in new.prefix(free) {
            var preview: Deployment = makePreview(of: branch)
            (preview.head, preview.expiresAt) = (branches.commits[branch], now + settings.previewMilliseconds)
            deployments.append(preview)
        }
    }

    private func makePreview(of branch: String) -> Deployment {
        func label(_ text: String, _ length: Int) -> String {
            let words: [Substring] = text.lowercased().split { !$0.isASCII || !($0.isLetter || $0.isNumber) }
            return words.joined(separator: "-").prefix(length).split(separator: "-").joined(separator: "-")
        }
        let hash = String(StableHash.of("\(branch)/\(id)".utf8), radix: 36)
        // All apps share the cluster domain, so a branch must not choose a whole name in it.
        let owner: String = key.namespace == ObjectKey.defaultNamespace ? key.name : "\(key.name)-\(key.namespace)"
        let prefix: String = settings.previews == true ? "\(label(owner, 30))-" : ""
        let length: Int = min(40, 59 - prefix.count)
        var name: String = label(branch, length)
        if name.isEmpty || deployments.contains(where: { $0.domain?.hasPrefix("\(prefix)\(name).") == true }) {
            name = label("\(label(branch, length - 14))-\(hash)", length)
        }
        let app = ObjectKey(namespace: "preview-\(hash)", name: label("\(key.name)-\(name)", 30))
        return Deployment(app: app, branch: branch, domain: "\(prefix)\(name).\(settings.previewDomain ?? "")")
    }
}
