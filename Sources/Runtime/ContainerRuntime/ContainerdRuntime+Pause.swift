// SPDX-License-Identifier: Apache-2.0
internal import ContainerdAPI
internal import GRPCCore
public import Model

extension ContainerdRuntime {
    public func pause(_ id: ContainerID, _ paused: Bool) async throws {
        await reserve.release(id)
        _ = try await client.setPaused(id, paused)
    }
}

extension ContainerdClient {
    /// - Returns: false if the container was in that state already, or has ended.
    func setPaused(_ id: ContainerID, _ paused: Bool) async throws -> Bool {
        try await explaining("\(paused ? "pause" : "resume") container `\(id)`") {
            do {
                if paused {
                    var request = Containerd_Services_Tasks_V1_PauseTaskRequest()
                    request.containerID = id.raw
                    _ = try await call(TasksRPC.pause, request)
                } else {
                    var request = Containerd_Services_Tasks_V1_ResumeTaskRequest()
                    request.containerID = id.raw
                    _ = try await call(TasksRPC.resume, request)
                }
                return true
            } catch let error as RPCError where error.code != .unavailable && error.code != .deadlineExceeded {
                // Asked for what is so already, runc says that it cannot be done.
                guard try await isPaused(id) ?? paused == paused else { throw error }
                return false
            }
        }
    }

    /// Nil for one that has ended.
    private func isPaused(_ id: ContainerID) async throws -> Bool? {
        var request = Containerd_Services_Tasks_V1_GetRequest()
        request.containerID = id.raw
        do {
            let status = try await call(TasksRPC.get, request).process.status
            return status == .stopped ? nil : status == .paused
        } catch let error as RPCError where error.code == .notFound {
            return nil
        }
    }
}
