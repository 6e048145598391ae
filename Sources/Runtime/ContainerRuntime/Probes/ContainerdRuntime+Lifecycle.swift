// SPDX-License-Identifier: Apache-2.0
internal import ContainerdAPI
internal import FoundationEssentials
internal import GRPCCore
internal import Idioms
internal import Logging
internal import Model
internal import SwiftProtobuf

/// The commands that run in a container after its start and before its stop signal.
extension ContainerdRuntime {
    static let postStartMilliseconds: Int64 = 300_000
    /// As in Kubernetes, a container still gets this long after a pre-stop command that used up its time.
    private static let signalMilliseconds = 2000

    private struct Annotated: Decodable { var annotations: [String: String]? }

    func runPostStart(of container: ContainerSpec) async throws {
        guard let words = container.service.options?.postStart else { return }
        let result = await attempt(words, in: container.id, timeoutMilliseconds: Self.postStartMilliseconds)
        try Task.checkCancellation()
        guard result.outcome != .passed else { return }
        guard container.service.restart == .no else {
            throw RuntimeError(.startFailed, "the post-start command failed: \(result.detail)")
        }
        // A failed start is tried again, and this program must not run twice.
        log.warning("post-start command failed", metadata: ["container": "\(container.id)"])
        _ = try await signal(container.id, "SIGKILL")
    }

    /// A failure does not prevent the stop.
    /// - Returns: the time that is left for the stop signal.
    func runPreStop(of id: ContainerID, withinMilliseconds limit: Int) async -> Int {
        var request = Containerd_Services_Containers_V1_GetContainerRequest()
        request.id = id.raw
        // The signal that follows reports a container that is missing or a containerd that is away.
        guard limit > 0, let record = try? await client.call(ContainersRPC.get, request).container,
            let annotations = (try? JSONDecoder().decode(Annotated.self, from: record.spec.value))?.annotations
        else { return limit }
        if let hooks = annotations[ContainerLabel.preStopHooks] {
            await runPreStopHooks(hooks, of: id, within: .milliseconds(limit))
        }
        guard let text = annotations[ContainerLabel.preStop] else { return limit }
        let words = text.utf8.parts(between: 0).map {
            String(utf8: $0)
        }
        let begun = ContinuousClock.now
        if await attempt(words, in: id, timeoutMilliseconds: Int64(limit)).outcome != .passed {
            log.warning("pre-stop command failed", metadata: ["container": "\(id)"])
        }
        return max(Self.signalMilliseconds, limit - Int((ContinuousClock.now - begun) / .milliseconds(1)))
    }

    private func attempt(_ words: [String], in id: ContainerID, timeoutMilliseconds: Int64) async -> ProbeResult {
        do { return try await run(words, in: id, timeoutMilliseconds: timeoutMilliseconds) } catch {
            return ProbeResult(.failed, "\(error)")
        }
    }
}
