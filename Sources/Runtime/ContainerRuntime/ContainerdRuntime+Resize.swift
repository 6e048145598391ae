// SPDX-License-Identifier: Apache-2.0
internal import ContainerdAPI
internal import FoundationEssentials
internal import GRPCCore
public import Model
internal import SwiftProtobuf
internal import Workers

extension ContainerdRuntime {
    /// Gives a running container these CPU and memory limits, unless its cgroup has them already. It never removes a limit.
    ///
    /// A memory limit is lowered only while the container uses less than nine tenths of it. Otherwise the kernel could kill a process.
    /// - Returns: false when the memory limit has to wait for that.
    public func ensureLimits(of id: ContainerID, _ limits: Resources) async throws -> Bool {
        let groups: ContainerGroups = groups
        let (isRunning, counters, quota) = await Blocking.run {
            (
                !groups.processes(of: id).isEmpty, groups.counters(of: id, isBrief: true) { _ in false },
                groups.cpuQuota(of: id)
            )
        }
        guard isRunning else { return true }
        var wanted: OCIDocument.Resources = OCIDocument.Resources(devices: [])
        wanted.setLimits(limits, cgroups: host.cgroups)
        var isComplete: Bool = true
        if wanted.cpu?.quota == quota { wanted.cpu = nil }
        if let limit = wanted.memory?.limit {
            let present: Int64 = counters.memoryLimitBytes ?? .max
            // The kernel rounds a limit down to whole pages.
            let isSet: Bool = present <= limit && limit - present < 1 << 16
            isComplete = isSet || limit > present || counters.memoryBytes < limit / 10 * 9
            if isSet || !isComplete { wanted.memory = nil }
        }
        guard wanted.cpu != nil || wanted.memory != nil else { return isComplete }
        var request: Containerd_Services_Tasks_V1_UpdateTaskRequest = .init()
        request.containerID = id.raw
        request.resources.typeURL = "types.containerd.io/opencontainers/runtime-spec/1/LinuxResources"
        request.resources.value = try JSONEncoder().encode(wanted)
        try await explaining("resize container `\(id)`") { [request] in
            do { _ = try await client.call(TasksRPC.update, request) } catch let error as RPCError
                where error.code == .notFound
            {
                // It has ended. Its successor starts with the new size.
                return
            }
        }
        return isComplete
    }
}
