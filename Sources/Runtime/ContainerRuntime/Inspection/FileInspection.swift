// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import CoreFoundation
internal import Glibc
internal import Model
internal import TaskInspection

/// Reads the mounts, the user and the requested files of one container. It blocks.
struct FileInspection: Sendable {
    var spec: OCISpec
    /// A process of the container; nil if it has ended.
    var pid: pid_t?
    /// The node's path of the mounted image.
    var image: String?
    var dataDirectory: String

    private static let mountsMax: Int = 32

    func run(_ given: InspectedTask, files names: [String], programs: [String]) -> InspectedTask {
        guard let files = view(), let check = try? spec.program() else { return given }
        var task: InspectedTask = given
        let mounts: [String] = spec.container.service.mounts.prefix(Self.mountsMax).map(\.target)
        func absolute(_ name: String) -> String { name.hasBytePrefix("/") ? name : "\(check.workingDirectory)/\(name)" }
        for name in Set(names + mounts) { task.files[name] = describe(absolute(name), in: files) }
        for name in Set(programs) {
            let places: [String] =
                name.containsBytes("/") ? [name] : check.path.splitBytes(at: ":").prefix(32).map { "\($0)/\(name)" }
            let found: [InspectedTask.File] = places.map { describe(absolute($0), in: files) }
            task.programs[name] = found.first { $0.exists != false } ?? found.first(where: \.isHidden) ?? found.first
        }
        if task.user == nil {
            let users = UserDatabase(passwd: files.text("/etc/passwd"), group: files.text("/etc/group"))
            let added: [UInt32] = (spec.container.service.options?.groupAdd ?? []).compactMap { try? users.group($0) }
            task.user = (try? users.resolve(spec.container.service.user(in: spec.image))).map {
                InspectedTask.User(uid: $0.uid, gid: $0.gid, groups: $0.additionalGids + added)
            }
        }
        var disk = statvfs()
        _ = statvfs(dataDirectory, &disk)
        let readOnly: [String] = spec.container.service.mounts.filter(\.readOnly).map(\.target)
        task.spaces = Set(mounts + ["/dev/shm"]).subtracting(readOnly).sorted().compactMap {
            files.space(of: $0, nodeDisk: disk)
        }
        if !spec.container.service.readOnlyRoot {
            let root: ContainerView = pid == nil ? ContainerView(root: dataDirectory) : files
            if let space = root.space(of: "/", nodeDisk: disk) { task.spaces.append(space) }
        }
        return task
    }

    private func view() -> ContainerView? {
        guard let root = pid.map({ "/proc/\($0)/root" }) ?? image else { return nil }
        let service: ServiceSpec = spec.container.service
        var files = ContainerView(root: root, unreadable: ["/proc", "/sys"])
        if pid == nil { files.unreadable += ["/dev"] + TaskFiles.names.map { "/etc/\($0)" } }
        // A file server that is down would block the thread.
        for mount in service.mounts { if case .nfs = mount.source { files.unreadable.append(mount.target) } }
        let plain: ContainerView = files
        var placed: [String] = FileKind.allCases.flatMap { service[$0] }.filter { $0.copied != true }.compactMap(
            \.target)
        if service.identity != nil { placed.append(ContainerIdentity.directory) }
        if let socket = service.options?.dockerSocket { placed.append(socket.target) }
        for target in ["/dev/shm"] + service.mounts.map(\.target) + placed {
            let resolved: String = plain.find(target).path
            files.targets[resolved] = target
            guard pid == nil else { continue }
            if case .bind(let source)? = spec.container.mounts.first(where: { $0.target == target })?.kind {
                files.sources[resolved] = source
            } else {
                files.unreadable.append(resolved)
            }
        }
        return files
    }

    private func describe(_ path: String, in files: ContainerView) -> InspectedTask.File {
        var file: InspectedTask.File = files.find(path)
        // The tmpfs of a container that has ended cannot be read, but it has hidden the file all the same.
        if file.exists != true, file.mount != nil, let image {
            file.isHidden = ContainerView(root: image).find(file.path).exists == true
        }
        guard file.exists == true, file.entries.last?.isRegular == true else { return file }
        let head: [UInt8] = files.withPath(file.path) { ProgramCheck.read($0, at: 0, count: 256) }
        file.foreignArchitecture = Self.foreignArchitecture(head)
        file.isProgram = head.starts(with: "#!".utf8) || head.starts(with: "\u{7f}ELF".utf8)
        file.hasCrlf = !head.contains(0) && head.prefix { $0 != UInt8(ascii: "\n") }.last == UInt8(ascii: "\r")
        guard file.isProgram else { return file }
        var check = ProgramCheck(program: file.path, path: "", workingDirectory: "/", mounts: files.unreadable)
        check.files = files
        file.fault = check.fault()
        return file
    }

    /// By `e_machine` of ELF. A 64-bit node may run the 32-bit programs of its family.
    static func foreignArchitecture(_ head: [UInt8], node: String = Platform.current.architecture) -> String? {
        if head.starts(with: [0xcf, 0xfa, 0xed, 0xfe]) { return "macOS" }
        guard head.count >= 20, head.starts(with: "\u{7f}ELF".utf8) else { return nil }
        let machine: Int = head[5] == 2 ? Int(head[18]) << 8 | Int(head[19]) : Int(head[19]) << 8 | Int(head[18])
        let names: [Int: String] = [
            3: "386", 21: "ppc64le", 22: "s390x", 40: "arm", 62: "amd64", 183: "arm64", 243: "riscv64",
        ]
        let name: String = names[machine] ?? "another architecture"
        return [node, node == "amd64" ? "386" : "arm"].contains(name) ? nil : name
    }
}
