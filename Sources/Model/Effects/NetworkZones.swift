// SPDX-License-Identifier: Apache-2.0

/// Groups of containers, such as a namespace or a network, and the containers that accept each group.
///
/// The size is linear in the number of containers, however many of them may call each other.
public struct NetworkZones: Hashable, Codable, Sendable {
    /// A container accepts the members of a zone.
    public struct Door: Hashable, Comparable, Codable, Sendable {
        public var address: IPv4Address
        /// Counts the container's doors from 0.
        public var slot: Int
        public var zone: UInt32

        public init(address: IPv4Address, slot: Int, zone: UInt32) {
            (self.address, self.slot, self.zone) = (address, slot, zone)
        }

        public static func < (left: Self, right: Self) -> Bool {
            (left.address.value, left.slot, left.zone) < (right.address.value, right.slot, right.zone)
        }
    }

    public struct Member: Hashable, Comparable, Codable, Sendable {
        public var address: IPv4Address
        public var zone: UInt32
        /// The only port that it may call; nil for all.
        public var port: HostPort?

        public init(address: IPv4Address, zone: UInt32, port: HostPort? = nil) {
            (self.address, self.zone, self.port) = (address, zone, port)
        }

        public static func < (left: Self, right: Self) -> Bool {
            if left.address != right.address { return left.address < right.address }
            if left.zone != right.zone { return left.zone < right.zone }
            guard let other = right.port else { return false }
            return left.port.map { $0 < other } ?? true
        }
    }

    /// The firewall has rules for this many doors of a container.
    public static let slots: Int = 4
    /// The zone that needs no members. It is a container's only door.
    public static let everyone: UInt32 = 0

    /// Sorted. A container without doors accepts only what its `NetworkGuard` allows, so an unknown one accepts no container.
    public var doors: [Door]
    /// Sorted, each once.
    public var members: [Member]

    public init(doors: [Door] = [], members: [Member] = []) {
        (self.doors, self.members) = (doors, members)
    }

    public func admits(_ caller: IPv4Address, to callee: IPv4Address, port: HostPort) -> Bool {
        let zones: [UInt32] = doors.filter { $0.address == callee }.map(\.zone)
        return zones == [Self.everyone]
            || members.contains { $0.address == caller && zones.contains($0.zone) && ($0.port ?? port) == port }
    }
}
