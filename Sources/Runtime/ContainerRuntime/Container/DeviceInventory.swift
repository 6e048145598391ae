// SPDX-License-Identifier: Apache-2.0
internal import FoundationEssentials
internal import Glibc
internal import Idioms
public import Model
internal import Synchronization
internal import Workers

/// The devices of this node that can be reserved: what its CDI specifications name, each piece of hardware once.
///
/// Vendors name one card several times, by number and by serial number, and all of them together as `all`. Names that stand for
/// the same device files are one device; those that stand for several others are none.
final class DeviceInventory: Sendable {
    /// Of its files, so that they are only read again when they have changed.
    private struct Stamp: Equatable {
        var path: String
        var inode: UInt64
        var size: Int64
        var seconds: Int
        var nanoseconds: Int
    }

    private struct Found {
        var device: NodeDevice
        /// Device files of the node.
        var paths: Set<String>
    }

    private let directories: [String]
    /// Before every path that a specification names, and before /proc and /sys: another one in tests.
    private let root: String
    /// Of NVIDIA's cards, by the number of the device file.
    private let cardMemory: @Sendable () -> [Int: Int64]
    private let known = Mutex<(stamps: [Stamp], found: [Found])>(([], []))

    init(
        _ directories: [String], root: String = "",
        cardMemory: @escaping @Sendable () -> [Int: Int64] = { CardMemory.read() }
    ) {
        self.directories = directories
        self.root = root
        self.cardMemory = cardMemory
    }

    /// Blocks while files are read. A device whose files are not there is left out: no container could have it.
    func read() -> [NodeDevice] {
        look().filter { $0.paths.allSatisfy { access(root + $0, F_OK) == 0 } }.map(\.device)
    }

    /// Why containers cannot have cards of NVIDIA that this node has; nil when they can. A container needs the files of the driver,
    /// too, and only a specification says which.
    func unnamedCards() -> Reason? {
        var named: Set<String> = []
        for found in look() { named.formUnion(found.paths) }
        let hidden = models().filter { !named.contains("/dev/nvidia\($0.key)") }.sorted(on: \.key)
        guard !hidden.isEmpty else { return nil }
        let names = hidden.map { $0.value }.joined(separator: ", ")
        return Reason(
            .deviceShort,
            "containers cannot use \(names): no CDI specification lists \(hidden.count == 1 ? "it" : "them")",
            hint: "generate a specification on that node: nvidia-ctk cdi generate --output=/etc/cdi/nvidia.yaml")
    }

    private func look() -> [Found] {
        let stamps = directories.flatMap(stamps)
        return known.withLock { known in
            if known.stamps != stamps { known = (stamps, find()) }
            return known.found
        }
    }

    private func stamps(in directory: String) -> [Stamp] {
        NamedDevices.paths(in: directory).compactMap { path in
            var info = stat()
            guard stat(path, &info) == 0 else { return nil }
            return Stamp(
                path: path, inode: UInt64(info.st_ino), size: Int64(info.st_size), seconds: info.st_mtim.tv_sec,
                nanoseconds: info.st_mtim.tv_nsec)
        }
    }

    private func find() -> [Found] {
        struct Entry {
            var name: String
            /// Where each is in the container, and on the node.
            var files: Set<[String]>
            /// Numbers before words, short words before long ones.
            var rank: (Int, Int, String) {
                let word = name.drop { $0 != "=" }.dropFirst()
                return (Int(word) ?? .max, word.utf8.count, name)
            }
        }
        let entries = NamedDevices.Catalogue(directories).found.map { name, found in
            Entry(
                name: name,
                files: Set((found.device.containerEdits?.deviceNodes ?? []).map { [$0.path, $0.hostPath ?? $0.path] }))
        }.sorted { $0.rank < $1.rank }
        let models = models()
        let memories = models.isEmpty ? [:] : cardMemory()
        var all: [Found] = []
        for (_, mine) in Dictionary(grouping: entries, by: { $0.name.prefix { $0 != "=" } }) {
            var devices: [Entry] = []
            var aliases: [Set<[String]>: [String]] = [:]
            for entry in mine {
                let isGroup =
                    mine.count > 1 && entry.name.hasSuffix("=all")
                    || mine.contains { !$0.files.isEmpty && $0.files.isStrictSubset(of: entry.files) }
                if isGroup { continue }
                if !entry.files.isEmpty, devices.contains(where: { $0.files == entry.files }) {
                    aliases[entry.files, default: []].append(entry.name)
                } else {
                    devices.append(entry)
                }
            }
            all += devices.map { entry in
                let paths = Set(entry.files.compactMap(\.last))
                let (model, memory) = facts(of: paths, models, memories)
                return Found(
                    device: NodeDevice(
                        name: entry.name, aliases: aliases[entry.files], model: model, memoryBytes: memory),
                    paths: paths)
            }
        }
        return all.sorted { $0.device < $1.device }
    }

    // MARK: - What the kernel tells of them

    /// NVIDIA's driver tells the model of a card, AMD's the model of some and the memory of all.
    private func facts(
        of paths: Set<String>, _ models: [Int: String], _ memories: [Int: Int64]
    ) -> (model: String?, memoryBytes: Int64?) {
        for path in paths.sorted() {
            if let number = Int(path.trimmingPrefix("/dev/nvidia")), let model = models[number] {
                // A part of a card has a part of its memory.
                let isPart = paths.contains { $0.hasPrefix("/dev/nvidia-caps/") }
                return (model, isPart ? nil : memories[number])
            }
            guard path.hasPrefix("/dev/dri/render") else { continue }
            let device = "\(root)/sys/class/drm/\(path.dropFirst("/dev/dri/".count))/device"
            if let memory = line("\(device)/mem_info_vram_total").flatMap({ Int64($0) }) {
                return (line("\(device)/product_name"), memory)
            }
        }
        return (nil, nil)
    }

    /// By the number of the device file.
    private func models() -> [Int: String] {
        let directory = "\(root)/proc/driver/nvidia/gpus"
        var models: [Int: String] = [:]
        for card in directoryEntries(directory) {
            guard let data = fileContents("\(directory)/\(card)/information") else { continue }
            let fields = String(utf8: data).split(separator: "\n").map { line in
                line.split(separator: ":", maxSplits: 1).map { $0.trimmed }
            }
            func field(_ name: String) -> String? { fields.first { $0.count == 2 && $0[0] == name }?[1] }
            if let number = field("Device Minor").flatMap({ Int($0) }) { models[number] = field("Model") }
        }
        return models
    }

    /// The first line of a file; nil where there is none, or nothing in it.
    private func line(_ path: String) -> String? {
        guard let data = fileContents(path) else { return nil }
        let line = String(utf8: data).split(separator: "\n").first?.trimmed
        return line?.isEmpty == false ? line : nil
    }
}

extension Substring {
    fileprivate var trimmed: String {
        var rest = drop(while: \.isWhitespace)
        while rest.last?.isWhitespace == true { rest.removeLast() }
        return String(rest)
    }
}

extension ContainerdRuntime {
    /// Devices of this node that one task has at a time, in the order they are given out.
    public func devices() async -> [NodeDevice] { await Blocking.run { [inventory] in inventory.read() } }

    /// Why containers cannot have cards that this node has; nil when they can.
    public func hiddenDevices() async -> Reason? { await Blocking.run { [inventory] in inventory.unnamedCards() } }
}
