// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import Admission
internal import CommandSupport
internal import Console
internal import Model

/// Deactivates the served models of a namespace while other work runs.
struct ModelPreemption: Sendable {
    /// For a model to stop, or to load again.
    private static let timeout: Duration = .seconds(1_800)

    let client: Client
    let output: Output

    /// - Parameter nodes: only models with a replica on one of these nodes; empty for all.
    func activeModels(on nodes: [String]) async throws -> [String] {
        // A list without a namespace covers all of them, but the installation goes into one.
        let own: String? = client.namespace == nil ? try await client.call(TokenAPI.whoAmI).value.namespace : nil
        let namespace: String = client.namespace ?? own ?? ObjectKey.defaultNamespace
        var names: [String] = try await client.call(AppAPI.list).value.items.filter {
            $0.namespace == namespace && ServedModelView($0) != nil && ![.stopped, .deleting].contains($0.status)
        }.map(\.name)
        if !nodes.isEmpty {
            let tasks: [TaskView] = try await client.call(TaskAPI.list).value.items
            names.removeAll { name in
                !tasks.contains { $0.namespace == namespace && $0.app == name && nodes.contains($0.node) }
            }
        }
        for name in names {
            do { _ = try await client.send(AppAPI.start, name, query: [("dry_run", "true")]) } catch var error
                as CLIError
            {
                guard error.subject?.kind == AdmissionAPI.subjectKind else { continue }
                error.message = "model `\(name)` could not be activated again, so nothing was changed: \(error.message)"
                throw error
            }
        }
        return names
    }

    /// Activates the models again whether the work succeeds, fails or is interrupted.
    /// - Returns: nil after Ctrl-C.
    func without<Value: Sendable>(
        _ models: [String], _ work: @escaping @Sendable () async throws -> Value
    ) async throws -> Value? {
        let result: Result<Value?, any Error>
        do {
            result = .success(
                try await output.terminal.untilInterrupted {
                    for name in models {
                        output.note("deactivating model `\(name)`")
                        // Not cancelled by Ctrl-C: an abandoned request could take effect after the activation.
                        _ = try await Task { try await client.send(AppAPI.stop, name) }.value
                    }
                    for name in models { _ = try await watch(name).stopped() }
                    return try await work()
                })
        } catch { result = .failure(error) }
        do { try await activate(models) } catch let error as CLIError {
            guard case .failure = result else { throw error }
            _ = output.terminal.report(error)
        }
        return try result.get()
    }

    /// Starts all models before it waits for one, so that a second Ctrl-C leaves none of them inactive.
    private func activate(_ models: [String]) async throws {
        var failure: CLIError?
        var started: [String] = []
        for name in models {
            output.note("activating model `\(name)` again")
            do {
                _ = try await client.send(AppAPI.start, name)
                started.append(name)
            } catch let error as CLIError {
                if let failure { _ = output.terminal.report(failure) }
                failure = CLIError(
                    error.exit, "cannot activate model `\(name)` again: \(error.message)",
                    hint: "run `hivemind model activate \(name)\(output.context)`")
            }
        }
        if let failure { throw failure }
        for name in started where try await watch(name).settled().status == .failed {
            throw CLIError(
                .deployFailed, "model `\(name)` did not start again",
                hint: "run `hivemind why \(name)\(client.namespaceFlag)`")
        }
    }

    private func watch(_ name: String) -> RolloutWatch {
        RolloutWatch(
            client: client, app: name, terminal: output.terminal, timeout: .exactly(Self.timeout),
            started: output.terminal.elapsed())
    }
}
