// SPDX-License-Identifier: Apache-2.0
internal import CLinux
internal import ContainerdAPI
internal import CoreFoundation
internal import Glibc
public import Model

/// The files of a standalone container that does not run, with its volumes. They are mounted in a private mount namespace, which
/// lasts as long as this object.
public final class StoppedRoot: Sendable {
    private let root: Int32
    private let namespace: Int32

    /// Must run on a `PrivateThread`.
    fileprivate init(
        _ snapshot: Containerd_Types_Mount, at point: String, _ mounts: [ContainerMount], _ service: ServiceSpec
    ) throws(RuntimeError) {
        try Self.mountSnapshot(snapshot, at: point)
        let root: Int32 = open(point, HM_O_PATH | O_DIRECTORY | O_CLOEXEC)
        guard root >= 0 else { throw TaskFiles.failure("open", point) }
        self.root = root
        namespace = open("/proc/thread-self/ns/mnt", O_RDONLY | O_CLOEXEC)
        guard namespace >= 0 else { throw TaskFiles.failure("open", "the mount namespace") }
        for entry in mounts.sorted(by: { $0.target < $1.target }) {
            try bind(entry, subPath: service.mounts.first { $0.target == entry.target }?.subPath)
        }
        if let directory = service.workingDirectory { close(try makePath(directory, isDirectory: true)) }
        if service.readOnlyRoot { try makeReadOnly("/") }
    }

    deinit {
        close(root)
        close(namespace)
    }

    public func reading(_ path: String) throws -> any ContainerSession { try ContainerFiles(root: root).reading(path) }

    public func writing(_ target: FileTarget) throws -> any ContainerSession {
        try ContainerFiles(root: root).writing(target)
    }

    private static func mountSnapshot(_ snapshot: Containerd_Types_Mount, at point: String) throws(RuntimeError) {
        var status: Int32
        if snapshot.type == "overlay" {
            // The kernel takes one page of options, so the layers are named relative to their common directory.
            let shared: String = ImageRoot.commonDirectory(snapshot.directories("lowerdir"))
            let layers: [Substring] = snapshot.directories("lowerdir").map { $0.dropFirst(shared.count) }
            let options: [String] =
                snapshot.options.filter { !$0.hasPrefix("lowerdir=") } + ["lowerdir=" + layers.joined(separator: ":")]
            status = chdir(shared)
            if status == 0 {
                status = mount("overlay", point, "overlay", UInt(MS_NODEV), options.joined(separator: ","))
            }
        } else {
            status = mount(snapshot.source, point, nil, UInt(MS_BIND), nil)
        }
        guard status == 0 else { throw TaskFiles.failure("mount the container's files on", point) }
    }

    private func bind(_ entry: ContainerMount, subPath: String?) throws(RuntimeError) {
        guard case .bind(let path) = entry.kind else { return }
        var source: Int32 = open(path, HM_O_PATH | O_CLOEXEC)
        if source >= 0, let subPath {
            let volume: Int32 = source
            source = hm_open_beneath(volume, subPath, HM_O_PATH)
            close(volume)
        }
        guard source >= 0 else {
            throw RuntimeError(.volumeFailed, "the source of the mount at `\(entry.target)` does not exist")
        }
        defer { close(source) }
        var facts: stat = stat()
        fstat(source, &facts)
        let target: Int32 = try makePath(entry.target, isDirectory: facts.st_mode & S_IFMT == S_IFDIR)
        defer { close(target) }
        guard mount("/proc/self/fd/\(source)", "/proc/self/fd/\(target)", nil, UInt(MS_BIND), nil) == 0 else {
            throw TaskFiles.failure("mount", entry.target)
        }
        if entry.readOnly { try makeReadOnly(entry.target) }
    }

    private func makeReadOnly(_ path: String) throws(RuntimeError) {
        let mounted: Int32 = hm_open_in_root(root, path, HM_O_PATH, 0)
        defer { close(mounted) }
        let flags: UInt = UInt(MS_BIND) | UInt(MS_REMOUNT) | UInt(MS_RDONLY)
        guard mount(nil, "/proc/self/fd/\(mounted)", nil, flags, nil) == 0 else {
            throw TaskFiles.failure("mount read-only", path)
        }
    }

    /// Opens a path in the container, and creates what is missing of it. Links do not lead outside.
    private func makePath(_ path: String, isDirectory: Bool) throws(RuntimeError) -> Int32 {
        let names: [String] = SubPath.names(path)
        var current: Int32 = hm_open_in_root(root, "/", HM_O_PATH, 0)
        // The private thread has a umask of its own.
        umask(0)
        for (index, name) in names.enumerated() {
            // An error shows when the path is opened.
            _ =
                isDirectory || index < names.count - 1
                ? mkdirat(current, name, 0o755) : mknodat(current, name, S_IFREG | 0o644, 0)
            close(current)
            current = hm_open_in_root(root, names[...index].joined(separator: "/"), HM_O_PATH, 0)
            guard current >= 0 else {
                errno = -current
                throw TaskFiles.failure("create", path)
            }
        }
        return current
    }
}

extension Containerd_Types_Mount {
    /// The value of an overlay's option, such as `lowerdir`.
    func directories(_ option: String) -> [String] {
        let value: Substring? = options.first { $0.hasPrefix("\(option)=") }?.dropFirst(option.count + 1)
        return value?.split(separator: ":").map(String.init) ?? []
    }
}

extension ContainerdRuntime {
    /// Creates the file system if the container has never run, and fills new volumes from the image.
    public func openRoot(of task: TaskID, _ service: ServiceSpec, mounts: [ContainerMount]) async throws -> StoppedRoot
    {
        let (snapshot, image) = try await snapshot(of: task, service)
        // Each namespace has its own mount on it.
        let point: String = "\(configuration.dataDirectory)/stopped"
        try TaskFiles.makeDirectories(point)
        let seeds: [ImageRoot.Seed] = mounts.compactMap { entry in
            guard entry.seedsFromImage, case .bind(let source) = entry.kind else { return nil }
            return ImageRoot.Seed(volume: source, target: entry.target)
        }
        if !seeds.isEmpty {
            _ = try await ImageRoot(mounts: [snapshot], mountPoint: point)
                .look(program: nil, users: nil, user: service.user(in: image.config), seeds: seeds)
        }
        return try await PrivateThread.run { () throws(RuntimeError) -> StoppedRoot in
            try StoppedRoot(snapshot, at: point, mounts, service)
        }
    }

    func snapshot(of task: TaskID, _ service: ServiceSpec) async throws -> (Containerd_Types_Mount, UnpackedImage) {
        let digest: String = service.imageDigest ?? ""
        try await pull(image: service.storedImage, digest: digest)
        let image: UnpackedImage = try await images.unpacked(image: service.image, digest: digest)
        let mounts: [Containerd_Types_Mount] = try await explaining("prepare the files of task `\(task)`") {
            try await prepareSnapshot(task.raw, image: image)
        }
        guard let only = mounts.first, mounts.count == 1 else {
            throw RuntimeError(.internal, "the snapshotter returned \(mounts.count) mounts, expected 1")
        }
        return (only, image)
    }
}
