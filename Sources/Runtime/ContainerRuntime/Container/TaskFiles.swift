// SPDX-License-Identifier: Apache-2.0
internal import CoreFoundation
internal import FoundationEssentials
internal import Glibc
internal import Idioms
internal import Model
internal import Programs

/// The files of /etc that are a container's own, kept outside of its image so that they are right in every image.
struct TaskFiles: Sendable {
    static let names = ["hostname", "hosts", "resolv.conf"]

    /// `<data-dir>/tasks`
    let root: String

    func directory(_ id: ContainerID) -> String { "\(root)/\(id.raw)" }

    /// The directory of the files in `names`. Programs such as docker-gen read their container's id from this path in
    /// `/proc/self/mountinfo`. It is outside `directory`, and running containers have it mounted there.
    static func etcDirectory(of task: TaskID, beside directory: String) -> String {
        "\(directory)\(etcSuffix)/docker/containers/\(DockerIdentity.id(of: task.pod.raw))"
    }

    private static let etcSuffix: String = "-etc"

    /// Where its image is looked into; the mount itself is seen by one thread only.
    func mountPoint(_ id: ContainerID) -> String { "\(directory(id))/image" }

    /// Writes them anew; a few small files, no fsync: a machine that crashed has no containers left to read them.
    func write(_ container: ContainerSpec) throws(RuntimeError) {
        let directory = directory(container.id)
        let etc: String = Self.etcDirectory(of: container.task, beside: directory)
        try Self.makeDirectories(directory)
        try Self.makeDirectories(etc)
        try Self.write("", to: etc + DockerIdentity.markerPath)
        for (name, text) in zip(
            Self.names,
            [
                container.hostname + "\n", Self.hosts(container),
                Self.resolver(
                    container.nameServers, searching: container.searchDomains, options: container.service.options),
            ])
        {
            try Self.write(text, to: "\(etc)/\(name)")
        }
        if let size = container.service.options?.logSize {
            try Self.write("\(size)", to: "\(directory)/\(Self.logSizeName)")
        }
        for mount in container.mounts {
            guard case .tmpfs = mount.kind else { continue }
            let mode = container.mode(of: mount)
            let path = Self.modeDirectory(mode, in: directory)
            guard mkdir(path, 0o700) == 0 || errno == EEXIST, chmod(path, mode_t(mode, radix: 8) ?? 0o1777) == 0 else {
                throw Self.failure("create directory", path)
            }
        }
    }

    /// An empty directory of that mode, for memory to be mounted on.
    static func modeDirectory(_ mode: String, in directory: String) -> String { "\(directory)/mode-\(mode)" }

    private static let logSizeName = "log-size"

    /// As its service said when it was made.
    func logSize(of id: ContainerID) -> LogSize {
        let data = fileContents("\(directory(id))/\(Self.logSizeName)")
        return LogSize(data.flatMap { Int64(String(utf8: $0)) })
    }

    private static let readiness = "readiness"

    /// For the daemon that comes after this one.
    func write(_ readiness: Readiness, of id: ContainerID) throws {
        let text = String(utf8: try JSON.encodeExact(readiness))
        try Self.write(text, to: "\(directory(id))/\(Self.readiness)")
    }

    /// An old container without the file is ready once it runs.
    func readiness(of id: ContainerID) -> Readiness {
        guard let data = fileContents("\(directory(id))/\(Self.readiness)"),
            let found = try? JSON.decodeExact(Readiness.self, from: data)
        else { return .running }
        return found
    }

    private static let nextHookName: String = "next-hook"

    /// The index of the first post-start hook that has not finished; nil if all have.
    func nextHook(of id: ContainerID) -> Int? {
        let path: String = "\(directory(id))/\(Self.nextHookName)"
        guard access(path, F_OK) == 0, let data = fileContents(path) else { return nil }
        return Int(String(utf8: data)) ?? 0
    }

    func setNextHook(_ index: Int?, of id: ContainerID) throws(RuntimeError) {
        let path: String = "\(directory(id))/\(Self.nextHookName)"
        if let index { return try Self.write("\(index)", to: path) }
        if unlink(path) != 0, errno != ENOENT { throw Self.failure("remove", path) }
    }

    /// No error when there is nothing.
    func remove(_ id: ContainerID) throws(RuntimeError) {
        let directory = directory(id)
        let etc: String = directory + Self.etcSuffix
        do { if access(etc, F_OK) == 0 { try FileManager.default.removeItem(atPath: etc) } } catch {
            // Another removal of the same container may have been faster.
            if access(etc, F_OK) == 0 { throw RuntimeError(.internal, "cannot remove `\(etc)`: \(error)") }
        }
        // Old containers have the files in `names` here.
        for name in Self.names + [Self.readiness, Self.logSizeName, Self.nextHookName] {
            unlink("\(directory)/\(name)")
        }
        // Pipes; of checks and programs only those that a crash interrupted.
        for name in directoryEntries(directory)
        where name.hasPrefix("check-") || name.hasPrefix("exec-") || name.hasPrefix("console.")
            || name.hasPrefix("terminal.")
        {
            unlink("\(directory)/\(name)")
        }
        rmdir(mountPoint(id))
        SubPathMount.detachAll(in: directory)
        for name in directoryEntries(directory)
        where name.hasPrefix("mode-") {
            rmdir("\(directory)/\(name)")
        }
        if rmdir(directory) != 0 && errno != ENOENT { throw Self.failure("remove", directory) }
    }

    /// Containers that have files here. Names that are no container's are left out.
    func all() throws(RuntimeError) -> [ContainerID] {
        do {
            return try FileManager.default.contentsOfDirectory(atPath: root).map(ContainerID.init)
                .filter { $0.parts != nil }.sorted()
        } catch {
            throw RuntimeError(.internal, "cannot read `\(root)`: \(error)")
        }
    }

    static func hosts(_ container: ContainerSpec) -> String {
        var text = """
            127.0.0.1\tlocalhost
            ::1\tlocalhost ip6-localhost ip6-loopback
            fe00::\tip6-localnet
            ff00::\tip6-mcastprefix
            ff02::1\tip6-allnodes
            ff02::2\tip6-allrouters

            """
        // `hostname -f` prints the first name of the line.
        let full = container.service.options?.domainName.map { "\(container.hostname).\($0) " } ?? ""
        // In the node's network, the task's own address is not in use.
        let isOnNode: Bool = container.service.options?.network == .host
        if let address = isOnNode ? container.nodeAddress : container.address {
            text += "\(address)\t\(full)\(container.hostname)\n"
        }
        for host in container.service.options?.extraHosts ?? [] {
            let gateway = container.nodeAddress?.description
            guard let address = host.address == ExtraHost.gateway ? gateway : host.address else { continue }
            text += "\(address)\t\(host.name)\n"
        }
        return text
    }

    /// `ndots:1` asks for a name with a dot as it is.
    static func resolver(_ servers: [IPv4Address], searching domains: [String], options: ContainerOptions? = nil)
        -> String
    {
        // In the node's network it has no address by which the node could tell whose servers to ask.
        let own: [String]? = options?.network == .host ? options?.dns : nil
        var lines = (own ?? servers.map(\.description)).map { "nameserver \($0)" }
        if !domains.isEmpty { lines.append("search \(domains.joined(separator: " "))") }
        var words = options?.dnsOptions ?? []
        if !words.contains(where: { $0.hasPrefix("ndots:") }) { words.insert("ndots:1", at: 0) }
        lines.append("options \(words.joined(separator: " "))")
        return lines.joined(separator: "\n") + "\n"
    }

    static func makeDirectories(_ path: String) throws(RuntimeError) {
        var partial = ""
        for part in path.split(separator: "/") {
            partial += "/\(part)"
            if mkdir(partial, 0o755) != 0 && errno != EEXIST { throw failure("create directory", partial) }
        }
    }

    static func write(_ text: String, to path: String) throws(RuntimeError) {
        let file = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0o644)
        guard file >= 0 else { throw failure("write", path) }
        defer { close(file) }
        // Read by every user of the container, whatever the daemon's umask takes away.
        fchmod(file, 0o644)
        guard writeAll(Array(text.utf8), to: file) else { throw failure("write", path) }
    }

    static func failure(_ doing: String, _ path: String) -> RuntimeError {
        let number = errno
        let text = errorText(number)
        let noSpace = number == ENOSPC || number == EDQUOT
        return RuntimeError(
            noSpace ? .noSpace : .internal, "cannot \(doing) `\(path)`: \(text)",
            hint: noSpace ? "free up disk space on the node" : nil)
    }
}

extension ContainerSpec {
    /// Of memory, in octal. Unless the service says otherwise every user may write to it, as in Docker.
    func mode(of mount: ContainerMount) -> String {
        service.mounts.first { $0.target == mount.target }?.mode ?? "1777"
    }
}

extension ContainerSpec {
    /// The first address of its subnet is the node's own.
    var nodeAddress: IPv4Address? { address.map { IPv4Address(value: $0.value & 0xffff_ff00 | 1) } }
}
