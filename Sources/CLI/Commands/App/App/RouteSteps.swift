// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import CommandSupport
internal import Console
internal import Model
internal import NetworkCommands
internal import Projects
internal import Synchronization

/// Applies the routes of a deploy. New routes are created as soon as the app serves. A change to an existing route waits
/// for the end of the rollout, because a rollback would not restore the route.
final class RouteSteps: DeploySteps {
    private struct State {
        var isApplied = false
        var created: [WebAddress] = []
    }

    private let routes: DeployedRoutes
    private let client: Client
    private let output: Output
    private let changesFiles: Bool
    private let restartsServices: Bool
    private let state = Mutex(State())

    /// - Parameters:
    ///   - changesFiles: the deploy writes a config or a secret.
    ///   - restartsServices: the caller restarts unchanged services after the rollout.
    init(
        _ routes: DeployedRoutes, _ client: Client, _ output: Output, changesFiles: Bool = false,
        restartsServices: Bool = false
    ) {
        self.routes = routes
        self.client = client
        self.output = output
        self.changesFiles = changesFiles
        self.restartsServices = restartsServices
    }

    var pending: String? {
        let hasRoutes = !routes.routes.isEmpty && !state.withLock { $0.isApplied }
        let open = (hasRoutes ? ["apply the routes"] : []) + (restartsServices ? ["recreate unchanged services"] : [])
        return open.isEmpty ? nil : open.joined(separator: " and ")
    }

    func startEarly() async -> [String] {
        guard !routes.routes.isEmpty else { return [] }
        do {
            let due = try await routes.due(client)
            guard due.allSatisfy({ $0.known == nil }) else { return [] }
            let created: [WebAddress] = due.map { $0.route.address }
            state.withLock { $0.created = created }
            try await routes.ensure(client, output)
            state.withLock { $0.isApplied = true }
            let mine = Set(routes.routes.map(\.address))
            return try await client.call(RouteAPI.list).value.items.filter { mine.contains($0.address) }.map(\.url)
        } catch {
            // `complete` tries again and reports the error.
            return []
        }
    }

    func revert() async {
        for address in state.withLock({ $0.created }) {
            do {
                _ = try await client.send(RouteAPI.delete, address)
                output.note("deleted route `\(address)`, which this deploy had created")
            } catch let error as CLIError where error.exit == .notFound {
                // It was never created.
            } catch {
                let text = (error as? CLIError)?.message ?? "\(error)"
                output.note("warning: cannot delete route `\(address)`, which this deploy created: \(text.printable)")
            }
        }
    }

    func complete() async throws -> Bool {
        var changesRoutes = state.withLock { !$0.created.isEmpty }
        if !state.withLock({ $0.isApplied }), try await routes.ensure(client, output) { changesRoutes = true }
        return changesRoutes || changesFiles || restartsServices
    }
}
