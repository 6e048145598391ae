// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import AppCommands
internal import CommandSupport
internal import Compose
internal import Console
internal import Deploys
internal import FeatureAPI
internal import Kubernetes
internal import Model
internal import Projects
internal import ResourceAPI

extension HelmManifest {
    /// Converts a revision's content with at most its author's permissions.
    init(_ chart: HelmChart, _ content: HelmContent, _ caller: HelmCluster) async throws {
        let cluster = caller.objects.limited(to: content.limits)
        var documents: [Value] = try Self.read(content.manifest.text)
        // As in Helm, the definitions of a `crds` directory are created but never replaced.
        for name in try Self.fixedDefinitions(in: content.manifest.text) {
            guard try await ifFound({ try await cluster.client(nil).send(ResourceAPI.definition, name) }) != nil
            else { continue }
            documents.removeAll {
                $0["kind"]?.text == "CustomResourceDefinition" && $0["metadata"]?["name"]?.text == name
            }
        }
        let defined: [ResourceDefinition] = try await ResourceApplier.definitions(for: documents, cluster.client(nil))
        let level: FeatureLevel = await caller.client(nil).featureLevel() ?? .newest
        var existing: KubeExisting = KubeExisting()
        func convert(_ documents: [Value]) -> KubePlan {
            KubePlan(
                documents, namespace: cluster.key.namespace, defined: defined, existing: existing, level: level,
                isRelease: true)
        }
        var whole: KubePlan = convert(documents)
        if !whole.references.isEmpty {
            // The release deletes its objects that this manifest does not have.
            let owned: [HelmObject] = try await ifFound { try await caller.release() }?.objects ?? []
            do {
                existing = try await KubeExisting.find(for: whole, client: cluster.client) {
                    isSecret, namespace, name in
                    owned.contains { !$0.keep && $0.id == HelmObject(isSecret ? .secret : .config, namespace, name).id }
                }
            } catch  where error.hasExit(.permission) && content.limits != nil {
                // Its author could not use such objects either, and the revision must not block an admin.
            }
            whole = convert(documents)
        }
        self.init(
            chart: chart, content: content, documents: documents,
            inventory: HelmInventory(whole, documents, convert: convert), plan: whole)
        if whole.refused.isEmpty { self.content.isWhole = true }
        plan.labelJobs(release: cluster.label)
        for file in whole.files {
            let object: HelmObject = HelmInventory.object(file, whole)
            guard content.preserved?.contains("\(object.namespace)/\(object.name)") == true else { continue }
            if try await cluster.exists(object) { plan.files.removeAll { $0 == file } }
        }
    }

    init(stored revision: HelmRelease.Revision, _ cluster: HelmCluster) async throws {
        try await self.init(revision.chart, try await cluster.content(revision.revision), cluster)
    }

    /// The latest revision if it failed. Its command may have been killed while a hook ran.
    static func abandoned(by release: HelmRelease, _ cluster: HelmCluster) async throws -> HelmManifest? {
        guard let latest: HelmRelease.Revision = release.history.last, [.failed, .uninstalling].contains(latest.status)
        else { return nil }
        do {
            let manifest: HelmManifest = try await HelmManifest(stored: latest, cluster)
            return try await manifest.isUnguarded(latest, cluster) ? nil : manifest
        } catch  where error.hasExit(.usage) {
            // A manifest that cannot be read has started no hooks, and must not block the release.
            return nil
        }
    }

    private static func fixedDefinitions(in manifest: String) throws -> [String] {
        var sources: [Substring] = [], isFixed: Bool = false
        for line in manifest.parts(between: "\n") {
            if line.hasPrefix("# Source: ") { isFixed = line.contains("crds/") && !line.contains("/templates/") }
            if isFixed { sources.append(line) }
        }
        return sources.isEmpty
            ? [] : try read(sources.joined(separator: "\n")).compactMap { $0["metadata"]?["name"]?.text }
    }

    static func read(_ manifest: String) throws -> [Value] {
        do throws(ComposeError) { return try HelmYAML.read(manifest) } catch {
            throw CLIError.faults(error, hint: "run `helm template` to see the manifest")
        }
    }

    /// Tells the user that a stored revision has fewer permissions than they have.
    func announceLimits(of revision: HelmRelease.Revision, _ cluster: HelmCluster, isInstalled: Bool = true, yes: Bool)
        async throws
    {
        let author: String = revision.updatedBy.printable
        if content.limits != nil {
            // A take-over covers only the installed revision.
            let remedy =
                isInstalled
                ? "review it with `hivemind helm get manifest`, then run: \(cluster.takeOverCommand)"
                : "review its chart and values, then use them in `hivemind helm upgrade --reset-values`"
            cluster.output.note(
                "note: revision \(revision.revision) has only the permissions of the caller that stored it (\(author)); "
                    + "to give it yours: \(remedy)")
        } else if try await isUnguarded(revision, cluster) {
            try cluster.terminal.confirm(
                "use revision \(revision.revision), which a limited token (\(author)) stored, with your permissions",
                yes: yes, instead: "review it with `hivemind helm get`, then add --yes")
        }
    }

    /// An old revision has no limits.
    private func isUnguarded(_ revision: HelmRelease.Revision, _ cluster: HelmCluster) async throws -> Bool {
        guard revision.restricted, content.limits == nil else { return false }
        return try await cluster.client(nil).call(TokenAPI.whoAmI).value.namespace == nil
    }
}
