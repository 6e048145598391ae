// SPDX-License-Identifier: Apache-2.0
import APIModel
import Model

// Values for tests of pure functions.

extension Timestamp {
    static let epoch = Timestamp(milliseconds: 0)
}

extension AppView {
    static func sample(_ name: String) -> AppView {
        AppView(
            name: name, namespace: "default", version: 5, release: 1, image: "nginx", status: .running, reason: nil,
            replicas: ReplicaCounts(desired: 1, running: 1, ready: 1), vip: nil, ports: [], services: [], rollout: nil,
            createdAt: .epoch, updatedAt: .epoch)
    }
}

extension WeightsView {
    /// The model `a/m`, installed under this name.
    static func sample(_ name: String, _ phase: WeightsVolumeView.Phase) -> WeightsView {
        WeightsView(
            name: name, namespace: "default", model: "a/m", endpoint: HubAddress.standard, revision: "main",
            commit: "c0", sizeBytes: 5, fileCount: 1, files: [WeightsFile(path: "a", sizeBytes: 5, digest: nil)],
            volumes: [WeightsVolumeView(volume: "model-\(name)", node: "n1", phase: phase)], createdAt: .epoch)
    }
}
