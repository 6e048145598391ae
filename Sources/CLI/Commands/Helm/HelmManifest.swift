// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import Compose
internal import Console
internal import FeatureAPI
internal import Kubernetes
internal import Model
internal import Projects
internal import ResourceAPI
internal import ResourceCommands

/// A revision's content, converted into objects of the cluster.
struct HelmManifest: Sendable {
    let chart: HelmChart
    let content: HelmContent
    let documents: [Value]
    let inventory: HelmInventory
    private(set) var plan: KubePlan
    /// It does something that a token limited to the release's namespace may not do.
    private let needsPrivileges: Bool

    init(_ chart: HelmChart, _ content: HelmContent, _ cluster: HelmCluster) async throws {
        var documents: [Value] = try Self.read(content.manifest.text)
        // As in Helm, the definitions of a `crds` directory are created but never replaced.
        for name in try Self.fixedDefinitions(in: content.manifest.text) {
            guard try await cluster.ifFound({ try await cluster.client(nil).send(ResourceAPI.definition, name) }) != nil
            else { continue }
            documents.removeAll {
                $0["kind"]?.text == "CustomResourceDefinition" && $0["metadata"]?["name"]?.text == name
            }
        }
        let defined: [ResourceDefinition] = try await ResourceApplier.definitions(for: documents, cluster.client(nil))
        func convert(_ documents: [Value]) -> KubePlan {
            KubePlan(documents, namespace: cluster.key.namespace, defined: defined, isRelease: true)
        }
        self.chart = chart
        self.content = content
        self.documents = documents
        let whole: KubePlan = convert(documents)
        inventory = HelmInventory(whole, documents, convert: convert)
        needsPrivileges = HelmInventory.needsPrivileges(whole, defined: defined)
        plan = whole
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

    /// The plan of the latest revision if it failed. Its command may have been killed while a hook ran.
    static func abandoned(by release: HelmRelease, _ cluster: HelmCluster) async throws -> KubePlan? {
        guard let latest: HelmRelease.Revision = release.history.last, [.failed, .uninstalling].contains(latest.status)
        else { return nil }
        do {
            let manifest: HelmManifest = try await HelmManifest(stored: latest, cluster)
            return latest.restricted && manifest.needsPrivileges ? nil : manifest.plan
        } catch let error as CLIError where error.exit == .usage {
            // A manifest that cannot be read has started no hooks, and must not block the release.
            return nil
        }
    }

    private static func fixedDefinitions(in manifest: String) throws -> [String] {
        var sources: [Substring] = [], isFixed: Bool = false
        for line in manifest.split(separator: "\n", omittingEmptySubsequences: false) {
            if line.hasPrefix("# Source: ") { isFixed = line.contains("crds/") && !line.contains("/templates/") }
            if isFixed { sources.append(line) }
        }
        return sources.isEmpty
            ? [] : try read(sources.joined(separator: "\n")).compactMap { $0["metadata"]?["name"]?.text }
    }

    static func read(_ manifest: String) throws -> [Value] {
        do throws(ComposeError) { return try PlainDocuments.read(Array(manifest.utf8), file: "manifest") } catch {
            throw CLIError.faults(error, hint: "run `helm template` to see the manifest")
        }
    }

    /// A limited token can store any manifest and values. Applying them must not lend it the caller's rights.
    func confirmPrivileges(from revision: HelmRelease.Revision, yes: Bool, _ cluster: HelmCluster) async throws {
        guard revision.restricted, needsPrivileges else { return }
        // The daemon rejects it for a caller that is just as limited.
        guard try await cluster.client(nil).call(TokenAPI.whoAmI).value.namespace == nil else { return }
        try cluster.terminal.confirm(
            "use revision \(revision.revision), which a limited token (\(revision.updatedBy.printable)) stored, with "
                + "access to nodes or other namespaces", yes: yes,
            instead: "review it with `hivemind helm get`, then add --yes")
    }
}
