// SPDX-License-Identifier: Apache-2.0
internal import Model
internal import Orchestrator
internal import Store

/// A plan as people and programs read it. Pure.
struct PlannedServices: Sendable {
    private let before: [ServiceSpec]
    private let after: [ServiceSpec]

    /// Nobody is shown passwords for asking what would change.
    static let hidden = "(hidden)"

    init(_ outlook: Outlook) {
        before = outlook.before
        after = outlook.after
    }

    /// Sorted by name.
    func views(
        _ forecast: (services: [DeployForecast.Service], names: [NodeID: String]), _ images: [String: ImagePlanView],
        built: Set<String>
    ) throws -> [ServicePlanView] {
        let changes = Dictionary(
            grouping: try SpecChange.between(before, after).map(Self.masked).map(described), by: \.service)
        return Set((before + after).map(\.name)).sorted().map { name in
            let spec = after.first { $0.name == name }
            let future = forecast.services.first { $0.name == name }
            let isBuilt = spec.map { built.contains($0.image) } ?? false
            let mine = (changes[name] ?? []).map { isBuilt ? $0.beforeBuild : $0 }
            let action: ServicePlanView.Action =
                if spec == nil {
                    .removed
                } else if !before.contains(where: { $0.name == name }) {
                    .added
                } else if mine.isEmpty {
                    future?.isReplaced == true ? .restarted : .unchanged
                } else {
                    .changed
                }
            var view = ServicePlanView(name: name, action: action, changes: mine)
            guard let spec, let future else { return view }
            let image = images[spec.image]
            view.nodes = Set(future.starts.keys).union(future.stays.keys).map { node in
                let name = forecast.names[node] ?? node.raw
                return PlacementPlanView(
                    node: name, starts: future.starts[node] ?? 0, stays: future.stays[node] ?? 0,
                    image: isBuilt ? .built : Self.source(of: image, for: name))
            }.sorted { $0.node < $1.node }
            view.unplaced = future.unplaced
            view.reason = future.refusal
            view.interruption = future.interruption
            view.interruptionReason = future.interruptionReason
            view.image = image
            return view
        }
    }

    /// A change of secrets or configs lists only the files that differ, by their place in the container.
    private func described(_ change: SpecChange) -> SpecChange {
        guard let kind = FileKind.allCases.first(where: { change.field == "\($0.rawValue)s" }) else { return change }
        let old = before.first { $0.name == change.service }?[kind] ?? []
        let new = after.first { $0.name == change.service }?[kind] ?? []
        func place(_ file: FileSpec) -> String { "\(file.target ?? file.variable ?? "") (\(file.name))" }
        let from = old.filter { !new.contains($0) }.map(place)
        let to = new.filter { !old.contains($0) }.map { file in
            guard let same = old.first(where: { $0.isPlaced(like: file) && $0.name == file.name }) else {
                return place(file)
            }
            return "\(place(file)): \(same.version == file.version ? "new mode or owner" : "new content")"
        }
        // Only the order differs.
        guard !from.isEmpty || !to.isEmpty else { return change }
        return SpecChange(
            service: change.service, field: change.field, from: from.isEmpty ? nil : from.joined(separator: ", "),
            to: to.isEmpty ? nil : to.joined(separator: ", "))
    }

    static func masked(_ change: SpecChange) -> SpecChange {
        guard change.isOfEnvironment else { return change }
        return SpecChange(
            service: change.service, field: change.field, from: change.from.map { _ in hidden },
            to: change.to.map { _ in hidden })
    }

    private static func source(of image: ImagePlanView?, for node: String) -> PlacementPlanView.Source {
        guard let image, image.digest != nil else { return .nowhere }
        if image.nodes.contains(node) { return .here }
        if !image.nodes.isEmpty { return .node }
        // Of one that the app has already nobody asked.
        return image.isInRegistry ?? true ? .registry : .nowhere
    }
}
