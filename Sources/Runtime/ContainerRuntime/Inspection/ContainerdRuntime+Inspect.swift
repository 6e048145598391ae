// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import ContainerdAPI
internal import CoreFoundation
internal import GRPCCore
internal import Glibc
internal import Logging
package import Model
internal import Programs
internal import Synchronization
package import TaskInspection
internal import Workers

extension ContainerdRuntime {
    private static let sampleTime: Duration = .milliseconds(500)
    /// Threads that are reading the files of each task. One that hangs in a dead mount cannot be ended, so they are limited.
    private static let readers: Mutex<[TaskID: Int]> = Mutex([:])
    private static let readersMax: Int = 4

    /// Reads a container's counters, mounts and files without running anything in it. It may sample for half a second.
    /// - Parameters:
    ///   - container: its `mounts` are those whose source the caller knows.
    ///   - pid: of its main process, if it runs.
    ///   - isFailing: also look at its command and its health check.
    /// - Throws: if the node does not have the image.
    package func inspect(
        _ container: ContainerSpec, pid: Int32?, isFailing: Bool, files: [String], programs: [String]
    ) async throws -> InspectedTask {
        let service: ServiceSpec = container.service
        let image: UnpackedImage = try await images.unpacked(image: service.image, digest: service.imageDigest ?? "")
        let spec = OCISpec(container: container, image: image.config, host: host, filesDirectory: "", node: "")
        var task = InspectedTask()
        let entrypoint: [String] = service.entrypoint ?? image.config.entrypoint
        task.command = entrypoint + (service.command ?? (service.entrypoint == nil ? image.config.command : []))
        task.entrypointWords = entrypoint.count
        task.architecture = Platform.current.architecture
        if case .healthy(let check) = Readiness.of(service, image.config) { task.health = check }
        task.capabilities = try Capabilities.granted(
            add: service.options?.privileged == true ? ["ALL"] : service.capabilitiesAdd,
            drop: service.capabilitiesDrop, available: host.capabilities)
        task.variables =
            try spec.environment().filter { !$0.hasByteSuffix("=") }.map { String($0.prefix { $0 != "=" }) }
            + FileKind.allCases.flatMap { service[$0] }.compactMap(\.variable)

        let read: @Sendable () -> UsageSample? = { [groups] in
            pid.flatMap { UsageSample(container.id, main: $0, in: groups) }
        }
        let first: UsageSample? = await Blocking.run(read)
        task.user = first?.user
        async let usage: InspectedTask.Usage? = Self.usage(after: first, limits: service.resources, read)

        var (files, programs): ([String], [String]) = (files, programs)
        if isFailing {
            files += task.command.dropFirst().prefix(2)
            programs += task.command.prefix(1) + task.command.prefix(1).flatMap { $0.splitBytes(at: " ").prefix(1) }
        }
        let root: Int32? = isFailing ? await openImage(image, of: container.task) : nil
        let inspection = FileInspection(
            spec: spec, pid: first == nil ? nil : pid, image: root.map { "/proc/self/fd/\($0)" },
            dataDirectory: configuration.dataDirectory)
        let inspected: InspectedTask? = await Self.onOwnThread(for: container.task, closing: root) {
            [task, files, programs] in inspection.run(task, files: files, programs: programs)
        }
        task = inspected ?? task
        task.filesTimedOut = inspected == nil
        task.usage = await usage
        return task
    }

    private static func usage(
        after first: UsageSample?, limits: Resources, _ read: @escaping @Sendable () -> UsageSample?
    ) async -> InspectedTask.Usage? {
        guard let first else { return nil }
        guard first.needsSecondReading(limits) else { return first.usage(since: first) }
        guard (try? await Task.sleep(for: sampleTime)) != nil else { return nil }
        return await Blocking.run(read)?.usage(since: first)
    }

    /// The root of the image, mounted read-only where no other process sees it. Closing it removes the mount.
    private func openImage(_ image: UnpackedImage, of task: TaskID) async -> Int32? {
        // Other snapshotters would copy the image.
        guard configuration.snapshotter == "overlayfs" else { return nil }
        do {
            var request = Containerd_Services_Snapshots_V1_MountsRequest()
            (request.snapshotter, request.key) = (configuration.snapshotter, task.raw)
            var mounts: [Containerd_Types_Mount]
            do { mounts = try await client.call(SnapshotsRPC.mounts, request).mounts } catch let error as RPCError
                where error.code == .notFound
            {
                // Only a snapshot tells where the layers are. `removeOrphans` finds this one after a crash.
                let key: String = "\(task.raw).inspect-\(UInt32.random(in: 0 ... .max))"
                mounts = try await prepareSnapshot(key, image: image)
                try await uninterrupted { [self] in try await deleteSnapshot(key) }
            }
            return try await ImageRoot(mounts: mounts, mountPoint: files.root).open()
        } catch {
            log.debug("cannot open an image to inspect it", metadata: ["task": "\(task)", "error": "\(error)"])
            return nil
        }
    }

    /// - Returns: nil if the work takes too long.
    private static func onOwnThread(
        for task: TaskID, closing file: Int32?, _ work: @escaping @Sendable () -> InspectedTask
    ) async -> InspectedTask? {
        let (results, result) = AsyncStream<InspectedTask>.makeStream()
        let finish: @Sendable () -> Void = {
            if let file { close(file) }
            readers.withLock { $0[task] = $0[task].flatMap { $0 > 1 ? $0 - 1 : nil } }
            result.finish()
        }
        let count: Int = readers.withLock { readers in
            readers[task, default: 0] += 1
            return readers[task] ?? 1
        }
        let body: @Sendable () -> Void = {
            result.yield(work())
            finish()
        }
        if count > readersMax || PlainThread.start(body) != 0 { finish() }
        let timer = Task {
            try await Task.sleep(for: sampleTime)
            result.finish()
        }
        defer { timer.cancel() }
        return await results.first { _ in true }
    }
}
