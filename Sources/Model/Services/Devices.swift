// SPDX-License-Identifier: Apache-2.0

/// A device of a node that one task has at a time, as a CDI specification of the node tells of it.
public struct NodeDevice: Hashable, Codable, Sendable {
    /// `nvidia.com/gpu=0`
    public var name: String
    /// Further names of the same device, as `nvidia.com/gpu=GPU-4cf8db2d-…`; nil for none, never empty.
    public var aliases: [String]?
    /// What its maker calls it; nil where no file of the node says so.
    public var model: String?
    /// Its own memory; nil where no file of the node says so.
    public var memoryBytes: Int64?

    public init(name: String, aliases: [String]? = nil, model: String? = nil, memoryBytes: Int64? = nil) {
        self.name = name
        self.aliases = aliases
        self.model = model
        self.memoryBytes = memoryBytes
    }

    /// `nvidia.com/gpu`
    public var kind: String { String(name.prefix { $0 != "=" }) }
    /// `nvidia.com/gpu`, `amd.com/gpu`, `intel.com/gpu`
    public var isGPU: Bool { kind.hasSuffix("/gpu") }
    /// The name and its aliases.
    public var names: [String] { [name] + (aliases ?? []) }
}

/// In the order they are given out: numbers as numbers, before words.
extension NodeDevice: Comparable {
    public static func < (left: Self, right: Self) -> Bool {
        (left.kind, left.number, left.name) < (right.kind, right.number, right.name)
    }

    private var number: Int { Int(name.drop { $0 != "=" }.dropFirst()) ?? .max }
}

/// Devices of its node that a task has for itself: so many of a kind, certain ones, or, without either, all there are.
public struct DeviceReservation: Hashable, Codable, Sendable {
    /// Vendor and class as CDI has them: `nvidia.com/gpu`.
    public var kind: String
    /// Any that are free.
    public var count: Int?
    /// Just these: `0`, `GPU-4cf8db2d-…`.
    public var names: [String]?

    public init(kind: String, count: Int? = nil, names: [String]? = nil) {
        self.kind = kind
        self.count = count
        self.names = names
    }

    /// What people mean by a GPU where they do not say whose it is.
    public static let gpuKind = "nvidia.com/gpu"

    /// Of what Docker and Compose call a driver; also a kind itself. Nil for one that is not known.
    public static func kind(ofDriver driver: String?) -> String? {
        switch driver ?? "" {
        case "", "nvidia": gpuKind
        case "amd", "amd.com": "amd.com/gpu"
        case let other: isKind(other) ? other : nil
        }
    }

    /// `VENDOR/CLASS`, by the rules of CDI.
    public static func isKind(_ text: String) -> Bool {
        let parts = text.split(separator: "/", omittingEmptySubsequences: false)
        return parts.count == 2 && isWord(parts[0], with: "_-.") && isWord(parts[1], with: "_-.")
            && parts.allSatisfy { $0.first?.isLetter == true }
    }

    /// The last part of a device's name, by the rules of CDI.
    public static func isName(_ text: String) -> Bool { isWord(text[...], with: "_-.:") }

    private static func isWord(_ text: Substring, with others: String) -> Bool {
        func isPlain(_ character: Character) -> Bool {
            character.isASCII && (character.isLetter || character.isNumber)
        }
        guard let first = text.first, let last = text.last, text.utf8.count <= 100 else { return false }
        return isPlain(first) && isPlain(last) && text.allSatisfy { isPlain($0) || others.contains($0) }
    }
}

extension DeviceReservation: CustomStringConvertible {
    /// `2 of nvidia.com/gpu`, `all of nvidia.com/gpu`, `nvidia.com/gpu=0, nvidia.com/gpu=2`
    public var description: String {
        if let names { return names.map { "\(kind)=\($0)" }.joined(separator: ", ") }
        return "\(count.map(String.init) ?? "all") of \(kind)"
    }
}

extension Validation {
    public static let reservedKindsMax = 20
    public static let reservedDevicesMax = 500

    /// By kind, each once; nil for none.
    static func devices(
        _ reservations: [DeviceReservation]?, _ field: String, _ faults: inout SpecFaults
    ) -> [DeviceReservation]? {
        guard var reservations, !reservations.isEmpty else { return nil }
        if reservations.count > reservedKindsMax {
            faults.add(field, "has \(reservations.count) entries, more than \(reservedKindsMax)")
        }
        for index in reservations.indices {
            let reservation = reservations[index]
            if !DeviceReservation.isKind(reservation.kind) {
                faults.add(
                    field, "\(shown(reservation.kind)) is not a valid device kind",
                    hint: "use the CDI form VENDOR/CLASS, such as \(DeviceReservation.gpuKind)")
            }
            if let count = reservation.count, !(1...reservedDevicesMax).contains(count) {
                faults.add(
                    field, "device count \(count) is not between 1 and \(reservedDevicesMax)",
                    hint: "omit the entry to reserve no devices")
            }
            guard let names = reservation.names else { continue }
            if reservation.count != nil {
                faults.add(
                    field, "\(shown(reservation.kind)) has both device names and a count",
                    hint: "specify either names or a count")
            }
            if names.isEmpty || names.count > reservedDevicesMax {
                faults.add(field, "lists \(plural(names.count, "device")), but must list 1 to \(reservedDevicesMax)")
            }
            for name in names where !DeviceReservation.isName(name) {
                faults.add(
                    field, "\(shown(name)) is not a valid device name",
                    hint: "run `hivemind node info` to list the devices; the name of nvidia.com/gpu=0 is 0")
            }
            reservations[index].names = Set(names).sorted()
        }
        let kinds = reservations.map(\.kind)
        if Set(kinds).count < kinds.count {
            faults.add(field, "lists a device kind twice", hint: "merge the two entries")
        }
        return reservations.sorted { $0.kind < $1.kind }
    }
}
