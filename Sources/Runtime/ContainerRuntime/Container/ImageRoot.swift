// SPDX-License-Identifier: Apache-2.0
internal import CLinux
internal import ContainerdAPI
internal import CoreFoundation
internal import FoundationEssentials
internal import Glibc
internal import Model
internal import Workers

/// Looks into the file system of an image without changing it: mounts its layers read-only on a private thread and makes
/// that the thread's root, so that a link in the image cannot lead outside.
struct ImageRoot: Sendable {
    /// What the snapshotter gave for the container; its writable layer is left out.
    var mounts: [Containerd_Types_Mount]
    /// An empty directory to mount on.
    var mountPoint: String

    /// A volume to fill, and where the image has its first content.
    struct Seed: Hashable, Sendable {
        var volume: String
        var target: String
    }

    /// Looks at the program, reads the users unless they are known, then fills the volumes.
    /// - Parameter user: of the container; gets volumes for which the image has no directory.
    /// - Throws: why the program can never start; `userNotFound`; `volumeFailed` when a volume cannot be filled; `noSpace`.
    /// - Complexity: one mount, plus the size of what is copied.
    func look(
        program: ProgramCheck?, users known: UserDatabase?, user: String, seeds: [Seed]
    ) async throws(RuntimeError) -> UserDatabase {
        let (users, sources) = try await PrivateThread.run { () throws(RuntimeError) -> (UserDatabase, [Int32?]) in
            try enter()
            if let fault = program?.fault() { throw RuntimeError(fault) }
            let users =
                known
                ?? UserDatabase(
                    passwd: UserDatabase.text("/etc/passwd"), group: UserDatabase.text("/etc/group"))
            var sources: [Int32?] = []
            do throws(RuntimeError) {
                for seed in seeds { sources.append(try FileTree.source(seed.target)) }
            } catch {
                for case let source? in sources { close(source) }
                throw error
            }
            return (users, sources)
        }
        guard !seeds.isEmpty else { return users }
        // The open directories keep the image mounted. The copy runs outside its root, because extended attributes are read
        // through /proc.
        defer { for case let source? in sources { close(source) } }
        let result = await Blocking.runLong {
            Result { () throws(RuntimeError) in
                for (seed, source) in zip(seeds, sources) { try Self.fill(seed, from: source, try users.resolve(user)) }
            }
        }
        try result.get()
        return users
    }

    /// - Returns: a descriptor of the image's root, which keeps it mounted.
    func open() async throws(RuntimeError) -> Int32 {
        try await PrivateThread.run { () throws(RuntimeError) -> Int32 in
            try enter()
            let root: Int32 = Glibc.open("/", HM_O_PATH | O_CLOEXEC)
            guard root >= 0 else { throw TaskFiles.failure("open", mountPoint) }
            return root
        }
    }

    private static func fill(_ seed: Seed, from source: Int32?, _ user: OCIDocument.User) throws(RuntimeError) {
        let volume = Glibc.open(seed.volume, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        guard volume >= 0 else { throw FileTree.failure("open volume", seed.volume) }
        defer { close(volume) }
        try FileTree.seed(volume, from: source, path: seed.target, otherwise: user)
        // It will count as filled, and be so after a power cut.
        errno = -hm_sync_filesystem(volume)
        guard errno == 0 else { throw TaskFiles.failure("sync the initial contents of", seed.target) }
    }

    private func enter() throws(RuntimeError) {
        guard let last = mounts.last, mounts.count == 1 else {
            throw RuntimeError(.internal, "the snapshotter returned \(mounts.count) mounts, expected 1")
        }
        let plan = Self.readOnly(last)
        if let directory = plan.workingDirectory, chdir(directory) != 0 { throw TaskFiles.failure("enter", directory) }
        let status =
            plan.type == "bind"
            ? mount(plan.source, mountPoint, nil, UInt(MS_BIND), nil)
            : mount(plan.source, mountPoint, plan.type, UInt(MS_RDONLY), plan.data)
        guard status == 0 else { throw TaskFiles.failure("mount the image on", mountPoint) }
        guard chroot(mountPoint) == 0, chdir("/") == 0 else { throw TaskFiles.failure("enter", mountPoint) }
    }

    struct Plan: Hashable {
        var type: String
        var source: String
        var data: String
        var workingDirectory: String?
    }

    /// A mount that shows the same files and writes nothing: an overlay of the lower layers alone, or, for one layer
    /// only (an overlay needs two), that layer itself.
    static func readOnly(_ mount: Containerd_Types_Mount) -> Plan {
        guard mount.type == "overlay", let lower = mount.options.first(where: { $0.hasPrefix("lowerdir=") }) else {
            return Plan(type: "bind", source: mount.source, data: "")
        }
        let layers = lower.dropFirst("lowerdir=".count).split(separator: ":").map(String.init)
        if layers.count == 1 { return Plan(type: "bind", source: layers[0], data: "") }
        let others = mount.options.filter { option in
            option == "index=off" || option == "userxattr" || option.hasPrefix("redirect_dir")
        }
        let whole = (others + ["lowerdir=" + layers.joined(separator: ":")]).joined(separator: ",")
        // The kernel takes one page of options: many layers only fit relative to the directory they share.
        if whole.utf8.count < 4000 { return Plan(type: "overlay", source: "overlay", data: whole) }
        let shared = commonDirectory(layers)
        let relative = layers.map { String($0.dropFirst(shared.count)) }.joined(separator: ":")
        return Plan(
            type: "overlay", source: "overlay", data: (others + ["lowerdir=" + relative]).joined(separator: ","),
            workingDirectory: shared)
    }

    /// Ends in `/`.
    static func commonDirectory(_ paths: [String]) -> String {
        guard let first = paths.first else { return "/" }
        var prefix = first[...]
        for path in paths.dropFirst() {
            while !path.hasPrefix(prefix) { prefix = prefix.dropLast() }
        }
        while let last = prefix.last, last != "/" { prefix = prefix.dropLast() }
        return prefix.isEmpty ? "/" : String(prefix)
    }
}
