// SPDX-License-Identifier: Apache-2.0
internal import Backend
internal import Model
internal import Orchestrator
internal import Store

extension Deployer {
    /// A release that is to run whole beside the one before needs room for both, and is refused before anything of it begins.
    func refuseWithoutRoom(for deploy: PutApp, given: [String: String]) async throws {
        let spec: AppSpec = deploy.spec
        guard deploy.canary == nil, spec.services.contains(where: { $0.update?.mode == .blueGreen }) else { return }
        let picture = try await outlook(of: deploy, given).picture
        let coming = picture.services.filter(picture.isComing).map(\.name)
        guard !coming.isEmpty else { return }
        let places = try await forecast(picture).services
        guard let short = places.first(where: { coming.contains($0.name) && $0.unplaced > 0 }) else { return }
        let addNode: FixAction = FixAction(.nodeAdd, ["root@ADDRESS"], needsInput: true)
        throw Problem(
            .conflict,
            "not enough resources to run the new tasks of service `\(short.name)` of app `\(spec.key)` next to its "
                + "current tasks: \(plural(short.unplaced, "replica")) cannot be scheduled"
                + (short.refusal.map { " (\($0.message))" } ?? ""),
            advice: """
                add a node with `\(addNode)`, reserve fewer resources, or replace one replica at a time with \
                --update-mode rolling
                """)
    }
}
