// SPDX-License-Identifier: Apache-2.0
internal import ContainerdAPI
internal import FoundationEssentials
internal import GRPCCore
internal import Logging
internal import Model

/// Compose's `post_start` and `pre_stop`. The hooks of a list run in order, and the first failure ends the list.
extension ContainerdRuntime {
    /// Runs the hooks that have not finished, and kills the container if one fails.
    /// - Returns: the failure; nil also if the container exited first, because its own exit code counts then.
    func runPostStartHooks(_ hooks: [LifecycleHook], of container: ContainerSpec) async throws -> Reason? {
        let id: ContainerID = container.id
        for (index, hook) in hooks.enumerated().dropFirst(files.nextHook(of: id) ?? hooks.count) {
            try files.setNextHook(index, of: id)
            let limit: Int64 = Self.postStartMilliseconds
            guard let detail = try await failure(of: hook, in: id, limit: limit, key: "post-start-\(index)") else {
                continue
            }
            try await stop(id, signal: "SIGKILL", timeoutMilliseconds: 0)
            let program: String = HiddenValues.program(of: hook.command.first ?? "")
            return Reason(
                .startFailed, "post_start hook \(index + 1) (\(Validation.shown(program))) failed: \(detail)",
                hint: "fix the hook; it starts together with the container, so it must wait for a server that it needs")
        }
        try files.setNextHook(nil, of: id)
        return nil
    }

    /// A failure is logged and does not prevent the stop.
    func runPreStopHooks(_ json: String, of id: ContainerID, within limit: Duration) async {
        let end: ContinuousClock.Instant = ContinuousClock.now + limit
        do {
            for hook in try JSON.decodeExact([LifecycleHook].self, from: Data(json.utf8)) {
                let left: Int64 = max(1, Int64((end - ContinuousClock.now) / .milliseconds(1)))
                guard let detail = try await failure(of: hook, in: id, limit: left, key: nil) else { continue }
                // The hook's output follows the colon, and may contain secrets.
                throw RuntimeError(.exited, "\(hook.command.first ?? ""): \(detail.prefix { $0 != ":" })")
            }
        } catch {
            log.warning("pre_stop hook failed", metadata: ["container": "\(id)", "error": "\(error)"])
        }
    }

    /// - Parameter exec: empty for the container's main process.
    func status(of id: ContainerID, exec: String) async throws -> Containerd_V1_Types_Process? {
        var request: Containerd_Services_Tasks_V1_GetRequest = Containerd_Services_Tasks_V1_GetRequest()
        (request.containerID, request.execID) = (id.raw, exec)
        do {
            return try await client.call(TasksRPC.get, request).process
        } catch let error as RPCError where error.code == .notFound {
            return nil
        }
    }

    func runningPID(of id: ContainerID) async throws -> Int32? {
        guard let main = try await status(of: id, exec: ""), main.status != .created, main.status != .stopped else {
            return nil
        }
        return Int32(bitPattern: main.pid)
    }

    /// - Returns: nil if the hook succeeded or the container has exited.
    private func failure(of hook: LifecycleHook, in id: ContainerID, limit: Int64, key: String?) async throws -> String?
    {
        guard let pid = try await runningPID(of: id) else { return nil }
        let detail: String
        do {
            let spec: OCIDocument.Process = try await hookProcess(hook, in: id, pid: pid)
            let result: ProbeResult = try await run(spec, in: id, timeoutMilliseconds: limit, key: key, noun: "hook")
            if result.outcome == .passed { return nil }
            detail = result.detail
        } catch {
            try Task.checkCancellation()
            if (error as? RPCError)?.code == .unavailable { throw error }
            detail = RuntimeError.shortened((error as? RuntimeError)?.reason.message ?? "\(error)")
        }
        // A container that exits kills its hooks, and containerd reports their exits first.
        await hub.waitForExit(id, atMost: .milliseconds(200))
        return try await runningPID(of: id) == nil ? nil : detail
    }

    private func hookProcess(_ hook: LifecycleHook, in id: ContainerID, pid: Int32) async throws -> OCIDocument.Process
    {
        var spec: OCIDocument.Process = try await process(of: id)
        (spec.args, spec.terminal) = (hook.command, false)
        try spec.override(user: hook.user, directory: hook.workingDirectory, hook.environment ?? [:], pid: pid)
        if hook.privileged == true {
            let all: [String] = try Capabilities.granted(add: ["ALL"], drop: [], available: host.capabilities)
            spec.capabilities = OCIDocument.Capabilities(bounding: all, effective: all, permitted: all)
        }
        return spec
    }
}
