// SPDX-License-Identifier: Apache-2.0
import APIModel
import Dispatch
import Model
import TestSupport

@testable import ModelWeights

/// Runs a hub on which every model has the one file `a`. The download of `a/m` never ends; all others complete.
/// - Parameter body: gets the hub's URL.
func withModelHub(_ body: (String) async throws -> Void) async throws {
    let open = DispatchGroup()
    open.enter()
    defer { open.leave() }
    let hub = try TestHub { request in
        if request.path.hasPrefix("/api/models?") { return TestHub.Reply(body: Array(#"[{"id":"a/m"}]"#.utf8)) }
        if request.path.hasPrefix("/api/models/") {
            return TestHub.Reply(body: Array(#"{"sha":"c0","siblings":[{"rfilename":"a","size":5}]}"#.utf8))
        }
        if request.path.hasPrefix("/a/m/") { open.wait() }
        return .file(Array("bytes".utf8), request)
    }
    defer { hub.stop() }
    try await body(hub.url)
}

extension SimulatedNode {
    /// Installs the model `there` and waits until it is complete.
    func installCompleteModel(from hub: String) async throws {
        _ = try await InstalledModels(backend).installWeights(
            InstallWeightsRequest(model: "a/there", endpoint: hub), namespace: "default")
        try await eventually("the model is installed") {
            try await InstalledModels(backend).weights(ObjectKey(name: "there")).isReady
        }
    }

    /// Starts the installation of the model `m`, which never completes.
    func installEndlessModel(from hub: String) async throws {
        _ = try await InstalledModels(backend).installWeights(
            InstallWeightsRequest(model: "a/m", endpoint: hub), namespace: "default")
    }
}
