// SPDX-License-Identifier: Apache-2.0
internal import FoundationEssentials
internal import Glibc
internal import Model
internal import Programs

/// What is known of a volume, in `volume.json` next to its data. A volume without it was not finished.
struct VolumeRecord: Codable, Equatable {
    static let fileName = "volume.json"
    private static let bytesMax = 4096

    var created: Timestamp
    var seeded: Bool
    var label: DataLabel?
    /// Where the data was last seen with its label.
    var place: DataPlace?
    /// Set while staged files take the place of the data.
    var pending: Pending?

    /// A record and a directory cannot change in one step. So this label counts once the staged directory is `data`.
    struct Pending: Codable, Equatable {
        var label: DataLabel
        var inode: UInt64
    }

    /// The label of the files at `present`; nil if they are not the ones that were labelled.
    func label(at present: DataPlace) -> DataLabel? {
        if let pending, pending.inode == present.inode, !present.isMount { return pending.label }
        return place?.isGone(at: present) == true ? nil : label
    }

    static func now(seeded: Bool) -> Self {
        var time = timespec()
        clock_gettime(CLOCK_REALTIME, &time)
        let milliseconds = Int64(time.tv_sec) * 1000 + Int64(time.tv_nsec) / 1_000_000
        return Self(created: Timestamp(milliseconds: milliseconds), seeded: seeded)
    }

    /// Nil when there is none.
    static func read(in volume: borrowing Directory) throws(VolumeError) -> Self? {
        let path = "\(volume.path)/\(fileName)"
        let file = openat(volume.raw, fileName, O_RDONLY | O_NOFOLLOW | O_CLOEXEC | O_NONBLOCK)
        guard file >= 0 else {
            if errno == ENOENT { return nil }
            throw .system("open", path, errno: errno)
        }
        defer { close(file) }
        var bytes = [UInt8](repeating: 0, count: bytesMax)
        let count = Glibc.read(file, &bytes, bytes.count)
        guard count >= 0 else { throw .system("read", path, errno: errno) }
        do { return try JSON.decode(Self.self, from: Data(bytes.prefix(count))) } catch {
            throw VolumeError(
                .volumeFailed, "`\(path)` is corrupt: \(error)",
                hint: "delete this file, then run `hivemind volume info` for the volume; its files stay",
                path: path)
        }
    }

    /// All or nothing, on the disk when it returns.
    func write(in volume: borrowing Directory) throws(VolumeError) {
        let path = "\(volume.path)/\(Self.fileName).new"
        let bytes: [UInt8]
        do { bytes = Array(try JSON.encode(self)) } catch {
            throw VolumeError(.volumeFailed, "cannot encode `\(path)`: \(error)")
        }
        do { try replaceFile(Self.fileName, with: bytes, in: volume.raw) } catch {
            throw .system(error.verb, path, errno: error.number)
        }
    }
}
