// SPDX-License-Identifier: Apache-2.0
internal import Projects

/// When Helm would create an object that is annotated as a hook. Argo CD's hooks are read as their Helm equivalents.
package struct KubeHook: Hashable, Codable, Sendable {
    /// A Helm operation. An import corresponds to an install or an upgrade.
    package enum Action: String, CaseIterable, Sendable { case install, upgrade, rollback, delete }

    /// `pre-install`, `post-delete`, `test`, and so on.
    package var events: [String]
    /// Lower weights run first.
    package var weight = 0
    /// `before-hook-creation`, `hook-succeeded` or `hook-failed`. Only a Helm release acts on them.
    package private(set) var deletePolicies: [String] = ["before-hook-creation"]
    /// A release also runs rollback and delete hooks.
    private var isOfRelease: Bool

    private static let importEvents = ["pre-install", "post-install", "pre-upgrade", "post-upgrade"]
    private static let otherEvents = [
        "pre-delete", "post-delete", "pre-rollback", "post-rollback", "test", "test-success", "test-failure",
    ]
    private static let argoEvents = [
        "presync": ["pre-install", "pre-upgrade"], "postsync": ["post-install", "post-upgrade"],
        "sync": ["post-install", "post-upgrade"], "predelete": ["pre-delete"], "postdelete": ["post-delete"],
    ]

    /// Nil for an ordinary object.
    init?(_ object: KubeNode, isOfRelease: Bool, _ findings: inout KubeFindings) {
        self.isOfRelease = isOfRelease
        let annotations = object["metadata"]?["annotations"]
        let helm = annotations?["helm.sh/hook"]
        guard let node = helm ?? annotations?["argocd.argoproj.io/hook"], let text = node.text else { return nil }
        let words = text.lowercased().split { $0 == "," || $0.isWhitespace }.map(String.init)
        events = helm == nil ? words.flatMap { Self.argoEvents[$0] ?? [$0] } : words
        // Helm skips an object with an event that it does not know.
        if helm != nil, let unknown = words.first(where: { !(Self.importEvents + Self.otherEvents).contains($0) }) {
            events = [unknown]
        }
        let order = annotations?[helm == nil ? "argocd.argoproj.io/sync-wave" : "helm.sh/hook-weight"]
        weight = order?.text.flatMap { Int($0) } ?? order?.integer ?? 0
        guard canRun else { return }
        let skipped = events.filter { !runningEvents.contains($0) }
        if skipped.isEmpty {
            findings.say(.honoured, node, "runs as a \(description) hook")
        } else {
            findings.say(.changed, node, "the hook does not run for \(skipped.joined(separator: ", "))")
        }
        if let order { findings.say(.honoured, order, "") }
        if let policy = annotations?["helm.sh/hook-delete-policy"] {
            deletePolicies = (policy.text ?? "").lowercased().split { $0 == "," || $0.isWhitespace }.map(String.init)
            guard !isOfRelease else {
                findings.say(.honoured, policy, "")
                return
            }
            findings.say(
                .changed, policy, "hooks are kept after they run, including the logs of jobs", impact: .routine)
        }
    }

    private var runningEvents: [String] {
        Self.importEvents + (isOfRelease ? Self.otherEvents.filter { !$0.hasPrefix("test") } : [])
    }

    package var description: String { events.filter(runningEvents.contains).joined(separator: ", ") }

    var canRun: Bool { events.contains(where: runningEvents.contains) }
    var isForImport: Bool { events.contains { Self.importEvents.contains($0) } }

    /// In a release, a config or secret with this hook is deleted when the operation has succeeded.
    package var isTemporary: Bool { deletePolicies.contains("hook-succeeded") || !isForImport }

    var reasonToSkip: String {
        let names = events.joined(separator: ", ")
        return events.allSatisfy { $0.hasPrefix("test") }
            ? "skipped: Helm test hooks are not imported"
            : isOfRelease
                ? "skipped: this object is only a \(names) hook"
                : "skipped: this is a \(names) hook, and only install and upgrade hooks run"
    }

    package func runs(before action: Action) -> Bool { events.contains("pre-\(action.rawValue)") }
    package func runs(after action: Action) -> Bool { events.contains("post-\(action.rawValue)") }
}
