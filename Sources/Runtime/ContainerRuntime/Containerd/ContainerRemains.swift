// SPDX-License-Identifier: Apache-2.0
internal import CoreFoundation  // Either this or Glibc owns C structs, by the order files are compiled in.
internal import FoundationEssentials
internal import Glibc
internal import Programs
internal import Workers

/// What containerd's shims and runc keep on the disk for a container that runs.
///
/// It bears the container's name, and a container does not start where it lies. A shim takes it away in the end; after a
/// power cut, a reboot or a killed shim nobody does. So what no shim holds is removed: before containerd starts, since it
/// gives up on some of it when the machine is busy, and with the container.
struct ContainerRemains: Sendable {
    /// A folder for each container, with its mounted root. Nil when containerd is not ours.
    let bundles: String?
    /// A folder for each container with runc's state.
    let states: String

    /// - Parameter files: of the private containerd; nil when there is none.
    init(dataDirectory: String, files: ContainerdConfigFile?) {
        bundles = files.map { "\($0.state)/io.containerd.runtime.v2.task/\(ContainerdClient.containerdNamespace)" }
        states = "\(dataDirectory)/runc/\(ContainerdClient.containerdNamespace)"
    }

    /// Ends and removes everything that has no shim.
    /// - Returns: the containers' ids.
    /// - Throws: for the first that cannot be removed, after all were tried.
    func clear() async throws(RuntimeError) -> [String] {
        var ids = Set(Self.names(states))
        if let bundles { ids.formUnion(Self.names(bundles)) }
        guard !ids.isEmpty else { return [] }
        let living: Set<String> = Set(shims().map(\.id))
        let held: Set<String> = living.union(known().filter { !living.isDisjoint(with: $0.shimNames) }.map(\.id))
        var failure: RuntimeError?
        let dead = ids.subtracting(held).sorted()
        for id in dead { do { try await remove(id) } catch { failure = failure ?? error } }
        if let failure { throw failure }
        return dead
    }

    /// True as well while it runs.
    func exist(_ id: String) -> Bool {
        [bundles, states].contains { $0.map { access("\($0)/\(id)", F_OK) == 0 } ?? false }
    }

    /// Ends and removes what is left of one container that containerd does not know any more.
    func clear(_ id: String) async throws(RuntimeError) {
        guard exist(id) else { return }
        endShims(of: [id])
        try await remove(id)
    }

    /// Kills the shims of these containers, except those that have others.
    func endShims(of ids: Set<String>) {
        let all: [RuncState] = known()
        let needed: [String] = all.filter { !ids.contains($0.id) }.flatMap(\.shimNames)
        let names: Set<String> = ids.union(all.flatMap(\.shimNames)).subtracting(needed)
        for shim in shims() where names.contains(shim.id) { kill(shim.pid, SIGKILL) }
    }

    /// The shims of this machine. Callers match them with the IDs in the data directory, which no other container has. A copy
    /// of that directory in a system container has the same IDs, so its processes are left out.
    func shims() -> [(pid: pid_t, id: String)] {
        Self.names("/proc").compactMap { name in
            guard let pid = pid_t(name) else { return nil }
            let words: [String] = (readText("/proc/\(pid)/cmdline") ?? "").split(separator: "\0").map(String.init)
            func value(_ flag: String) -> String? {
                words.firstIndex(of: flag).flatMap { $0 + 1 < words.count ? words[$0 + 1] : nil }
            }
            guard let program = words.first?.split(separator: "/").last, program.hasPrefix("containerd-shim"),
                value("-namespace") == ContainerdClient.containerdNamespace, let id = value("-id"),
                ProcessIdentity(pid: pid)?.sharesProcessIDs == true
            else { return nil }
            return (pid, id)
        }
    }

    /// Containers that runc knows, with or without a living process.
    func known() -> [RuncState] { Self.names(states).compactMap { RuncState.read(directory: "\(states)/\($0)") } }

    private func remove(_ id: String) async throws(RuntimeError) {
        if let state = RuncState.read(directory: "\(states)/\(id)") {
            let deadline = ContinuousClock.now + .seconds(5)
            while state.isRunning, ContinuousClock.now < deadline {
                kill(state.process.pid, SIGKILL)
                await Blocking.run { _ = usleep(5_000) }
            }
            // Gone with the machine, or empty now.
            for group in state.groups where group.contains("/hivemind/") { rmdir(group) }
        }
        if let bundles {
            try Self.unmount("\(bundles)/\(id)/rootfs")
            try Self.delete("\(bundles)/\(id)")
        }
        try Self.delete("\(states)/\(id)")
    }

    /// However often it is mounted. What is mounted must never be deleted from.
    private static func unmount(_ path: String) throws(RuntimeError) {
        while umount2(path, Int32(MNT_DETACH)) == 0 {}
        guard errno == EINVAL || errno == ENOENT else { throw TaskFiles.failure("unmount", path) }
    }

    private static func delete(_ path: String) throws(RuntimeError) {
        guard access(path, F_OK) == 0 else { return }
        do { try FileManager.default.removeItem(atPath: path) } catch {
            guard access(path, F_OK) == 0 else { return }
            throw RuntimeError(
                .internal, "cannot remove `\(path)`, left over from a crash: \(error)", hint: "remove it manually")
        }
    }

    private static func names(_ directory: String) -> [String] {
        (try? FileManager.default.contentsOfDirectory(atPath: directory)) ?? []
    }
}
