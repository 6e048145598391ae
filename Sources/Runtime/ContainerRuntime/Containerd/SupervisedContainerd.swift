// SPDX-License-Identifier: Apache-2.0
internal import ContainerdAPI
internal import Programs
internal import SwiftProtobuf

/// The private containerd for the supervisor. Containers keep running in their shims while it restarts.
struct SupervisedContainerd: SupervisedProgram {
    private static let idleWait: Duration = .seconds(20)

    let name: String = "containerd"
    let containerd: ContainerdProcess
    let client: ContainerdClient

    func process() async -> ProcessIdentity? { await containerd.readyProcess }

    /// Unlike the version, this reads containerd's database.
    func answers() async -> Bool {
        (try? await client.call(LeasesRPC.list, .init(), timeout: .seconds(2))) != nil
    }

    func isOutdated(_ process: ProcessIdentity) -> Bool { containerd.isOutdated(process) }

    func replace(_ process: ProcessIdentity) async { await containerd.restart(process, politely: false) }

    func waitUntilIdle() async throws {
        let deadline: ContinuousClock.Instant = .now + Self.idleWait
        while !client.gate.isIdle, ContinuousClock.now < deadline { try await Task.sleep(for: .milliseconds(50)) }
    }

    func refresh(_ process: ProcessIdentity) async throws {
        try await client.gate.whileClosed {
            await containerd.restart(process, politely: true)
            try await explaining("reach the updated containerd") { try await client.reconnect() }
        }
    }

    /// An old containerd cannot start the shim of a newer one, so a container waits for the supervisor's restart.
    func waitUntilCurrent() async throws {
        let deadline: ContinuousClock.Instant = ContinuousClock.now + Self.idleWait * 2
        while let process = await process(), isOutdated(process), ContinuousClock.now < deadline {
            try await Task.sleep(for: .milliseconds(100))
        }
    }
}
