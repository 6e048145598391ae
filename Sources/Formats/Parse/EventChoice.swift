// SPDX-License-Identifier: Apache-2.0
package import APIClient
package import APIModel
internal import Model

/// `--kind app,task` and `--filter type=container`, as `docker events` has it: of one key any value, of several keys all. Pure.
package struct EventChoice: Sendable {
    /// Those of the API; none for all.
    package private(set) var kinds: [String] = []
    /// None for all.
    package private(set) var apps: Set<String> = []
    /// Ids of those of the apps: of one that is gone nothing else is said.
    private var tasks: Set<String> = []

    package init(kinds: [String], filters: [String]) throws(CLIError) {
        for text in kinds { self.kinds += text.split(separator: ",").map(String.init) }
        for text in filters {
            let parts = text.split(separator: "=", maxSplits: 1).map(String.init)
            switch parts.first {
            case "type" where parts.count == 2: self.kinds.append(parts[1] == "container" ? "task" : parts[1])
            case "app" where parts.count == 2, "container" where parts.count == 2: apps.insert(parts[1])
            default:
                throw .usage(
                    "invalid --filter `\(text)`",
                    hint: "use a form like type=task or app=web; types are "
                        + "\(EventView.kinds.joined(separator: ", "))")
            }
        }
    }

    package mutating func keeps(_ event: EventView) -> Bool {
        guard !apps.isEmpty else { return true }
        switch event.kind {
        case "app": return apps.contains(event.name)
        case "job":
            guard case .job(let job)? = event.object else { return apps.contains(event.name) }
            return apps.contains(job.name) || apps.contains(job.id)
        case "service": return apps.contains(String(event.name.prefix { $0 != "/" }))
        case "task":
            if case .task(let task)? = event.object, apps.contains(task.app) { tasks.insert(event.name) }
            let isTheirs = tasks.contains(event.name)
            if event.change == .deleted { tasks.remove(event.name) }
            return isTheirs
        case "volume":
            guard case .volume(let volume)? = event.object else { return false }
            return !apps.isDisjoint(with: volume.usedBy)
        default: return false
        }
    }

    /// Of what was before.
    package func keeps(_ item: TimelineView) -> Bool {
        guard kinds.isEmpty || kinds.contains(item.kind) else { return false }
        guard !apps.isEmpty else { return true }
        return item.app.map { apps.contains($0) } ?? false
    }
}
