// SPDX-License-Identifier: Apache-2.0
internal import Archive
internal import Backend
internal import BaseText
internal import ClusterAdmin
internal import ContainerRuntime
internal import DaemonSupport
internal import DockerReading
internal import FoundationEssentials
internal import Glibc
internal import HTTPAPI
internal import Model
internal import NodeAgent
internal import Store
internal import Workers

/// Copies files from and to a container, also before its first start and after its exit.
struct ContainerArchive: Sendable {
    private let handle: ContainerHandle
    private let locks: FileSystemLocks
    /// Absolute. A trailing `/` or `/.` has a meaning.
    private var path: String

    init(_ handle: ContainerHandle, _ locks: FileSystemLocks) throws {
        guard let path = handle.request.query("path"), path.utf8.count < 4096, !path.utf8.contains(0) else {
            throw DockerError(400, "the parameter `path` must be a path in the container")
        }
        self.handle = handle
        self.locks = locks
        self.path = path.hasPrefix("/") ? path : "/" + path
    }

    func describe() async throws -> DockerReply {
        try await handle.enter("copy", for: .readFiles(path))
        let source: Source = try await withRoot { try await open($0) }
        await source.session.close()
        return described(DockerReply(200), by: source.entry)
    }

    func download(_ sessions: CallerPool) async throws -> DockerReply {
        try await handle.enter("copy", for: .readFiles(path))
        let source: Source = try await withRoot { try await open($0) }
        let slot: CallerPool.Slot
        do { slot = try sessions.take(for: handle.request.caller) } catch {
            await source.session.close()
            throw error
        }
        let reply: DockerReply = .stream(type: "application/x-tar") { stream in
            defer {
                slot.release()
                withExtendedLifetime(source.root) {}
            }
            try await Self.closing(source.session) {
                try await stream.write(source.start)
                while let bytes = try await Self.next(of: source.session) { try await stream.write(bytes) }
            }
            handle.catalog.events.publish(DockerEvent("archive-path", handle.container))
        }
        return described(reply, by: source.entry)
    }

    func upload() async throws -> DockerReply {
        let target: FileTarget = FileTarget(path: path.hasSuffix("/") ? path : path + "/", keepsOwner: true)
        try await handle.enter("copy", for: .writeFiles(target))
        if handle.container.isStandalone, handle.row.status.state.isTerminal {
            let copied: Void? = try await whileStopped {
                try await receive { file in try await withMountedRoot { try await extract(file, to: target, $0) } }
            }
            if copied != nil { return try await uploaded() }
        }
        try await receive { file in try await withRoot { try await extract(file, to: target, $0) } }
        return try await uploaded()
    }

    private func uploaded() async throws -> DockerReply {
        try await handle.publish("extract-to-dir")
        return DockerReply(200)
    }

    /// The whole archive is checked first, so that a malformed one changes nothing.
    private func receive(_ use: (_ file: Int32) async throws -> Void) async throws {
        try await handle.request.withUpload { spooled in
            let file: Int32 = Glibc.open(spooled, O_RDONLY | O_CLOEXEC)
            guard file >= 0 else { throw DockerError(500, "cannot read the uploaded archive") }
            defer { close(file) }
            try await CPUShare.scan { try await Self.check(file, for: handle.row.app.namespace) }
            try await use(file)
        }
    }

    private static func check(_ file: Int32, for share: String) async throws {
        // A few megabytes can decompress to a terabyte.
        let deadline = ContinuousClock.now + .seconds(CPUShare.current == nil ? 3_600 : 120)
        let fault: ArchiveError? = await Thread.value {
            do throws(ArchiveError) { try ArchiveJob.check(deadline: deadline).perform(on: [file], for: share) } catch {
                return error
            }
            return nil
        }
        guard ContinuousClock.now <= deadline else {
            throw DockerError(400, "the archive takes too long to read; copy its files in several parts")
        }
        if let fault, fault.number == EIO { throw DockerError(500, "cannot check the archive: \(fault.message)") }
        if let fault { throw DockerError(400, "invalid archive: \(fault.message)") }
    }

    private func extract(_ file: Int32, to target: FileTarget, _ root: StoppedRoot?) async throws {
        let owner: OwnerRewriter? = handle.request.flag("copyUIDGID") ? try await owner(root) : nil
        let session: any ContainerSession
        do {
            session =
                if let root { try Worker.$share.withValue(handle.row.app.namespace) { try root.writing(target) } } else
                {
                    try await Tasks(handle.backend).openSession(.writeFiles(target), in: handle.row.id)
                }
        } catch {
            let source: Source = try await open(root)
            await source.session.close()
            throw source.entry.isDirectory ? error : DockerError(400, "extraction point is not a directory: \(path)")
        }
        try await Self.closing(session) {
            if let owner {
                try await self.send(file, through: owner, to: session)
            } else {
                lseek(file, 0, SEEK_SET)
                var buffer: [UInt8] = [UInt8](repeating: 0, count: 256 << 10)
                // After a failed read, the receiver reports a truncated archive.
                while case let count = read(file, &buffer, buffer.count), count > 0 {
                    try await session.write(all: Array(buffer[..<count]))
                }
            }
            try await session.endInput()
            while try await Self.next(of: session) != nil {}
        }
    }

    /// Nil if neither the container nor its image names a user. Docker then keeps the archive's owners.
    private func owner(_ root: StoppedRoot?) async throws -> OwnerRewriter? {
        var user: String = handle.container.spec.user ?? ""
        if user.isEmpty || user.hasPrefix(":") {
            let digest: String = handle.container.spec.imageDigest ?? ""
            guard let image = await handle.catalog.images.document(digest, on: handle.row.node) else {
                throw DockerError(500, "cannot read the user of the container's image; copy without -a")
            }
            let inherited: String = image["config"]?["User"]?.text ?? ""
            user = user.isEmpty ? inherited : inherited.halves(at: ":").0 + user
        }
        guard !user.isEmpty else { return nil }
        return try await OwnerRewriter(user: user, passwd: text("/etc/passwd", root), groups: text("/etc/group", root))
    }

    /// About the first mebibyte of a file in the container; empty if it is missing.
    private func text(_ file: String, _ root: StoppedRoot?) async throws -> String {
        var other: ContainerArchive = self
        other.path = file
        let source: Source
        do { source = try await other.open(root) } catch let error as DockerError where error.status == 404 {
            return ""
        }
        var bytes: [UInt8] = source.start
        try await Self.closing(source.session) {
            while bytes.count < 1 << 20, let more = try await Self.next(of: source.session) { bytes += more }
        }
        var rest: ArraySlice<UInt8> = bytes[...]
        while rest.count >= TarBlock.byteCount, let block = try TarBlock(Array(rest.prefix(TarBlock.byteCount))) {
            rest = rest.dropFirst(TarBlock.byteCount)
            guard block.isExtension else { break }
            rest = rest.dropFirst(Int(block.size) + TarBlock.padding(block.size))
        }
        return String(utf8: rest.prefix(Int(source.entry.sizeBytes)))
    }

    /// A worker decompresses the archive into a socket, so it needs no second file.
    private func send(_ file: Int32, through owner: OwnerRewriter, to session: any ContainerSession) async throws {
        // The thread may outlive a failed copy, so it gets its own descriptor and offset.
        let own: Int32 = Glibc.open("/proc/self/fd/\(file)", O_RDONLY | O_CLOEXEC)
        var pair: [Int32] = [-1, -1]
        guard own >= 0, socketpair(AF_UNIX, Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0, &pair) == 0 else {
            close(own)
            throw DockerError(500, "cannot read the uploaded archive")
        }
        let (reading, writing): (Int32, Int32) = (pair[0], pair[1])
        defer { close(reading) }
        Thread.spawn { [share = handle.row.app.namespace] in
            // After any failure, the receiver reports a truncated archive.
            try? ArchiveJob.sendPlain.perform(on: [own, writing], for: share)
            close(own)
            close(writing)
        }
        var rewriter: OwnerRewriter = owner
        while true {
            let bytes: [UInt8] = await Thread.value {
                var buffer: [UInt8] = [UInt8](repeating: 0, count: 256 << 10)
                let count: Int = recv(reading, &buffer, buffer.count, Int32(MSG_WAITALL))
                return Array(buffer.prefix(max(0, count)))
            }
            if bytes.isEmpty { return }
            try await session.write(all: try rewriter.rewrite(bytes))
        }
    }

    /// A tar stream whose first header has been read.
    private struct Source: Sendable {
        var session: any ContainerSession
        var root: StoppedRoot?
        var start: [UInt8]
        var entry: TarEntry
    }

    private func open(_ root: StoppedRoot?) async throws -> Source {
        let session: any ContainerSession
        do {
            session =
                if let root { try Worker.$share.withValue(handle.row.app.namespace) { try root.reading(path) } } else {
                    try await Tasks(handle.backend).openSession(.readFiles(path), in: handle.row.id)
                }
        } catch {
            let code: Problem.Code? = (handle.backend.problem(for: error, absent: .notFound) as? Problem)?.code
            guard code == .notFound || code == .invalidSpec else { throw error }
            throw DockerError(404, "Could not find the file \(path) in container \(handle.container.name)")
        }
        do {
            var start: [UInt8] = []
            while start.count < 4 << 20, let bytes = try await Self.next(of: session) {
                start += bytes
                guard let entry = try TarEntry.first(in: start) else { continue }
                return Source(session: session, root: root, start: start, entry: entry)
            }
            throw DockerError(400, "cannot copy \(path): a tar archive cannot hold this type of file")
        } catch {
            await session.close()
            throw error
        }
    }

    /// - Parameter body: gets nil for a running container, whose files are reached through its process.
    private func withRoot<Value>(_ body: (StoppedRoot?) async throws -> Value) async throws -> Value {
        for _ in 0..<10 {
            let settled: TaskRow? = try await handle.wait {
                $0.status.state.isTerminal || $0.status.state == .running && $0.status.pid != nil
            }
            guard let task = settled else { throw handle.gone }
            if !task.status.state.isTerminal {
                do { return try await body(nil) } catch let error as Problem where task.spec.standalone != nil {
                    // The process may have exited a moment ago.
                    let ended: TaskRow? = try? await handle.wait(limit: .seconds(1)) { $0.status.state.isTerminal }
                    if ended == nil { throw error }
                }
            }
            guard task.spec.standalone != nil else { throw handle.notRunning }
            if let value = try await whileStopped({ try await withMountedRoot(body) }) { return value }
        }
        throw DockerError(409, "container \(handle.container.name) keeps restarting; stop it and try again")
    }

    /// A start through any node or API waits for `body`. Returns nil if the container is not stopped.
    private func whileStopped<Value>(_ body: () async throws -> Value) async throws -> Value? {
        try await handle.runtime().startDelays.delaying(handle.row.id) { () async throws -> Value? in
            guard try await currentTask().status.state.isTerminal else { return nil }
            return try await body()
        }
    }

    private func withMountedRoot<Value>(_ body: (StoppedRoot?) async throws -> Value) async throws -> Value {
        try await locks.holding(handle.row.id) {
            let root: StoppedRoot = try await mount(try await currentTask())
            defer { withExtendedLifetime(root) {} }
            return try await body(root)
        }
    }

    private func currentTask() async throws -> TaskRow {
        guard let task = try await handle.backend.state.read({ try $0.task(handle.row.id) }) else { throw handle.gone }
        return task
    }

    private func mount(_ task: TaskRow) async throws -> StoppedRoot {
        let runtime: ContainerdRuntime = try handle.runtime()
        var mounts: [ContainerMount] = []
        do {
            for entry in task.spec.mounts {
                if case .bind(let source) = entry.source {
                    mounts.append(
                        ContainerMount(kind: .bind(source: source), target: entry.target, readOnly: entry.readOnly))
                }
                guard case .volume(let name) = entry.source else { continue }
                let key: ObjectKey = task.app.sibling(name)
                guard try await handle.backend.state.read({ try $0.volume(key) })?.node == task.node else {
                    throw Problem(.conflict, "volume `\(key)` is no longer on the container's node")
                }
                let volume: VolumeState = try await handle.backend.effects.volumes.ensure(key)
                mounts.append(
                    ContainerMount(
                        kind: .bind(source: volume.path), target: entry.target, readOnly: entry.readOnly,
                        seedsFromImage: !volume.isSeeded && entry.subPath == nil))
            }
            return try await Worker.$share.withValue(task.app.namespace) {
                try await runtime.openRoot(of: task.id, task.spec, mounts: mounts)
            }
        } catch { throw handle.backend.problem(for: error) }
    }

    private func described(_ reply: DockerReply, by entry: TarEntry) -> DockerReply {
        // The bits of Go's `FileMode`.
        let type: UInt32 = entry.isDirectory ? 1 << 31 : entry.linkTarget != nil ? 1 << 27 : 0
        let link: String? = entry.linkTarget.map { ContainerDraft.cleaned($0.hasPrefix("/") ? $0 : "\(path)/../\($0)") }
        let seconds: Int64 = min(max(entry.modifiedSeconds, 0), 1 << 37)
        let facts: JSONValue = [
            "name": .text(String(path.split(separator: "/").last ?? "/")), "size": .number(entry.sizeBytes),
            "mode": .number(type | entry.permissions & 0o777), "linkTarget": .text(link ?? ""),
            "mtime": .time(Timestamp(milliseconds: seconds * 1000)),
        ]
        var result: DockerReply = reply
        result.headers["X-Docker-Container-Path-Stat"] = Data(facts.jsonLine).base64EncodedString()
        return result
    }

    /// The next bytes of a copy; nil at its end.
    private static func next(of session: any ContainerSession) async throws -> [UInt8]? {
        switch try await session.read() {
        case .output(let bytes): return bytes
        case .errorOutput(let bytes):
            let text: String = String(utf8: bytes.dropLast())
            throw DockerError(text.lowercased().contains("read-only") ? 403 : 400, text)
        case .ended(code: 0), nil: return nil
        case .ended: throw DockerError(500, "the copy has failed")
        }
    }

    private static func closing(_ session: any ContainerSession, after body: () async throws -> Void) async throws {
        do { try await body() } catch {
            await session.close()
            throw error
        }
        await session.close()
    }
}

extension ContainerHandle {
    func changedFiles() async throws -> DockerReply {
        guard row.spec.standalone != nil || row.status.pid != nil else { throw notRunning }
        let runtime: ContainerdRuntime = try runtime()
        try await enter("diff", for: .readFiles("/"))
        do {
            let changes: [FileChange] = try await CPUShare.scan { try await runtime.changes(of: row.id, row.spec) }
            return .json(.array(changes.map { ["Path": .text($0.path), "Kind": .number($0.kind.rawValue)] }))
        } catch { throw backend.problem(for: error) }
    }
}
