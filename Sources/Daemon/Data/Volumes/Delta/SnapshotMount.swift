// SPDX-License-Identifier: Apache-2.0
internal import CLinux
internal import Glibc
package import Model
internal import Programs
internal import Synchronization

/// Shows a `TreeSnapshot` as a read-only FUSE file system, so that any program can read it.
///
/// Its root has one entry, `data`. Inode numbers and times are those of the real files, so restic skips the unchanged.
package final class SnapshotMount {
    /// A file whose content was lost before it was read. Reading it has failed with EIO.
    package struct Loss: Codable, Sendable {
        package var inodeNumber: UInt
        package var reason: Reason
    }

    package static let entry: String = "data"

    private let root: OpenFile
    private let server: Server?

    /// Other processes of root can use it while this object exists.
    package var path: String { "/proc/\(getpid())/fd/\(root.raw)" }
    package var loss: Loss? { server?.loss.withLock { $0 } }

    static var isAvailable: Bool { (try? connect()) != nil }

    /// Shows a directory of copies instead.
    init(_ directory: OpenFile) { (root, server) = (directory, nil) }

    init(_ tree: TreeSnapshot.Node, _ writes: WriteGuard, hasAttributes: Bool, trustsTimes: Bool) throws {
        let (device, root): (OpenFile, OpenFile) = try Self.connect()
        let server: Server = Server(device, tree, writes, hasAttributes: hasAttributes, trustsTimes: trustsTimes)
        (self.root, self.server) = (root, server)
        let status: Int32 = PlainThread.start { server.run() }
        guard status == 0 else { throw DeltaError("serve the snapshot", number: status) }
    }

    private static func connect() throws -> (device: OpenFile, root: OpenFile) {
        let device: OpenFile = OpenFile(owning: try checked(open("/dev/fuse", O_RDWR | O_CLOEXEC), "open /dev/fuse"))
        let raw: Int32 = hm_mount_fuse(device.raw)
        guard raw >= 0 else { throw DeltaError("mount the snapshot with FUSE", number: -raw) }
        return (device, OpenFile(owning: raw))
    }
}

/// Answers the kernel's requests (linux/fuse.h) until the mount ends.
private final class Server: Sendable {
    private typealias Node = TreeSnapshot.Node

    private struct Refusal: Error { var number: Int32 }

    /// Nothing changes, so the kernel may keep every answer.
    private static let validSeconds: UInt64 = 1 << 30

    let loss: Mutex<SnapshotMount.Loss?> = Mutex(nil)
    private let device: OpenFile
    private let top: Node = Node([0], in: nil)
    private let tree: Node
    private let writes: WriteGuard
    private let hasAttributes: Bool
    private let trustsTimes: Bool
    private let takenAt: Int = FileStatus.now

    init(_ device: OpenFile, _ tree: TreeSnapshot.Node, _ writes: WriteGuard, hasAttributes: Bool, trustsTimes: Bool) {
        (self.device, self.tree, self.writes) = (device, tree, writes)
        (self.hasAttributes, self.trustsTimes) = (hasAttributes, trustsTimes)
        var raw: stat = stat()
        (raw.st_mode, raw.st_nlink) = (S_IFDIR | 0o700, 1)
        (top.children, top.status) = ([tree], FileStatus(raw: raw))
    }

    func run() {
        var buffer: [UInt8] = [UInt8](repeating: 0, count: 1 << 16)
        while true {
            let count: Int = read(device.raw, &buffer, buffer.count)
            if count < 0, errno == EINTR || errno == ENOENT { continue }
            var request: ByteReader = ByteReader(rest: buffer.prefix(max(0, count)))
            guard let header = try? request.value() as fuse_in_header else { return }
            var (reply, failure): ([UInt8], Int32) = ([], 0)
            do {
                guard let answer = try answer(header, &request) else { continue }
                reply = answer
            } catch { failure = (error as? Refusal)?.number ?? EIO }
            let size: Int = MemoryLayout<fuse_out_header>.size
            var start = fuse_out_header(len: UInt32(size + reply.count), error: -failure, unique: header.unique)
            withUnsafeMutablePointer(to: &start) { start in
                reply.withUnsafeMutableBytes { rest in
                    let parts = [
                        iovec(iov_base: start, iov_len: size), iovec(iov_base: rest.baseAddress, iov_len: rest.count),
                    ]
                    // This fails only for a request that was interrupted.
                    _ = writev(device.raw, parts, 2)
                }
            }
        }
    }

    /// - Returns: nil for a request that gets no reply.
    private func answer(_ header: fuse_in_header, _ request: inout ByteReader) throws -> [UInt8]? {
        // A node's ID is its address, and the kernel knows only those that it was told.
        let address: UnsafeRawPointer? = header.nodeid > 1 ? UnsafeRawPointer(bitPattern: UInt(header.nodeid)) : nil
        let node: Node = address.map { Unmanaged<Node>.fromOpaque($0).takeUnretainedValue() } ?? top
        switch fuse_opcode(header.opcode) {
        case FUSE_INIT:
            var reply: fuse_init_out = fuse_init_out()
            (reply.major, reply.minor, reply.max_write, reply.max_pages) = (7, 31, 4096, 256)
            reply.flags = UInt32(FUSE_DO_READDIRPLUS | FUSE_MAX_PAGES)
            return Self.bytes(reply)
        case FUSE_LOOKUP: return Self.bytes(entry(try child(request.rest.map(CChar.init(bitPattern:)), of: node)))
        case FUSE_GETATTR:
            return Self.bytes(
                fuse_attr_out(attr_valid: Self.validSeconds, attr_valid_nsec: 0, dummy: 0, attr: attributes(node)))
        case FUSE_READDIRPLUS: return list(node, try request.value())
        case FUSE_READLINK: return node.entry.linkTarget
        case FUSE_LISTXATTR where hasAttributes, FUSE_GETXATTR where hasAttributes:
            return try extendedAttribute(of: node, try request.value(), named: request.rest.dropLast())
        case FUSE_OPEN:
            var reply: fuse_open_out = fuse_open_out()
            // The page cache has the real file already. For a small one, pinning the reader's buffer would cost more.
            if node.status.size > 1 << 20 { reply.open_flags = UInt32(FOPEN_DIRECT_IO) }
            return Self.bytes(reply)
        case FUSE_READ:
            let part: fuse_read_in = try request.value()
            let count: Int = min(Int(part.size), node.status.size - Int(part.offset))
            return count <= 0 ? [] : try content(of: node) { try $0.read(count, at: Int(part.offset)) }
        case FUSE_LSEEK:
            let seek: fuse_lseek_in = try request.value()
            let (offset, number) = try content(of: node) {
                (lseek($0.raw, Int(seek.offset), Int32(seek.whence)), errno)
            }
            guard offset >= 0 else { throw Refusal(number: number) }
            return Self.bytes(fuse_lseek_out(offset: UInt64(offset)))
        case FUSE_RELEASE:
            // Readers open each name once.
            if node.status.raw.st_nlink == 1 { try node.content?.release(writes) }
            return []
        case FUSE_FORGET, FUSE_BATCH_FORGET, FUSE_INTERRUPT: return nil
        // The kernel then does without this kind of request.
        default: throw Refusal(number: ENOSYS)
        }
    }

    private static func bytes(_ value: some BitwiseCopyable) -> [UInt8] { withUnsafeBytes(of: value) { Array($0) } }

    private func child(_ name: [CChar], of node: Node) throws -> Node {
        if node === top, strcmp(name, SnapshotMount.entry) == 0 { return tree }
        var range: Range<Int> = node === top ? 0..<0 : node.children.indices
        while !range.isEmpty {
            let middle: Int = range.lowerBound + range.count / 2
            let order: Int32 = strcmp(name, node.children[middle].name)
            if order == 0 { return node.children[middle] }
            range = order < 0 ? range.lowerBound..<middle : middle + 1..<range.upperBound
        }
        throw Refusal(number: ENOENT)
    }

    private func list(_ node: Node, _ part: fuse_read_in) -> [UInt8] {
        var reply: ByteWriter = ByteWriter()
        for position in node.children.indices.dropFirst(Int(part.offset)) {
            let child: Node = node.children[position]
            let (name, entry) = (node === top ? Array(SnapshotMount.entry.utf8) : child.nameBytes, entry(child))
            let padding: Int = -name.count & 7
            guard reply.bytes.count + MemoryLayout.size(ofValue: entry) + 24 + name.count + padding <= part.size else {
                break
            }
            // A fuse_direntplus, which Swift cannot create.
            reply.put((entry, entry.attr.ino, position + 1, UInt32(name.count), entry.attr.mode >> 12))
            reply.bytes += name + repeatElement(0, count: padding)
        }
        return reply.bytes
    }

    private func entry(_ node: Node) -> fuse_entry_out {
        var entry: fuse_entry_out = fuse_entry_out()
        entry.nodeid = UInt64(UInt(bitPattern: Unmanaged.passUnretained(node).toOpaque()))
        (entry.entry_valid, entry.attr_valid, entry.attr) = (Self.validSeconds, Self.validSeconds, attributes(node))
        return entry
    }

    private func attributes(_ node: Node) -> fuse_attr {
        let raw: stat = node.status.raw
        var found: fuse_attr = fuse_attr()
        // Files of another file system inside the tree must not pass for hard links.
        found.ino = UInt64(raw.st_ino ^ (raw.st_dev ^ tree.status.raw.st_dev) << 40)
        (found.size, found.blocks) = (UInt64(raw.st_size), UInt64(raw.st_blocks))
        (found.mode, found.nlink, found.uid, found.gid) = (raw.st_mode, UInt32(raw.st_nlink), raw.st_uid, raw.st_gid)
        found.rdev = UInt32(truncatingIfNeeded: raw.st_rdev)
        (found.mtime, found.mtimensec) = (UInt64(truncatingIfNeeded: raw.st_mtim.tv_sec), UInt32(raw.st_mtim.tv_nsec))
        // If a write could leave the real ctime as it is, a new one makes restic read the file, now and next time.
        let isTrusted: Bool = node.content.map { trustsTimes && $0.hasStamp } ?? true
        let (seconds, rest) = max(0, isTrusted ? node.status.stamp : takenAt).quotientAndRemainder(
            dividingBy: 1_000_000_000)
        (found.ctime, found.ctimensec) = (UInt64(seconds), UInt32(rest))
        return found
    }

    /// The value, or the list of all names if `name` is empty.
    private func extendedAttribute(of node: Node, _ wanted: fuse_getxattr_in, named name: ArraySlice<UInt8>) throws
        -> [UInt8]
    {
        var reader: ByteReader = ByteReader(rest: node.entry.attributes[...])
        var found: [UInt8]? = name.isEmpty ? [] : nil
        while !reader.rest.isEmpty {
            let (key, value): ([UInt8], [UInt8]) = (try reader.list(), try reader.list())
            if name.isEmpty { found? += key + [0] } else if key[...] == name { found = value }
        }
        guard let found else { throw Refusal(number: ENODATA) }
        if wanted.size == 0 { return Self.bytes(fuse_getxattr_out(size: UInt32(found.count), padding: 0)) }
        guard found.count <= wanted.size else { throw Refusal(number: ERANGE) }
        return found
    }

    private func content<Value: Sendable>(of node: Node, _ body: (OpenFile) throws -> Value) throws -> Value {
        guard let content = node.content else { throw Refusal(number: EINVAL) }
        do { return try content.read(body) } catch let error as DeltaError {
            let path: String = Validation.shown(String(decoding: node.path.dropFirst(tree.name.count), as: UTF8.self))
            let reason: Reason = Reason(
                error.reason.code, "\(path) changed before it was read: \(error.reason.message)",
                advice: error.reason.advice)
            loss.withLock { $0 = $0 ?? SnapshotMount.Loss(inodeNumber: content.inode.number, reason: reason) }
            throw error
        }
    }
}
