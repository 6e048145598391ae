// SPDX-License-Identifier: Apache-2.0
internal import Model

/// A group of callers: a namespace, a network, an app, or those of an exception.
struct Zone: Hashable, Sendable {
    static let everyone: Zone = Zone("everyone")

    /// It follows from the name, so that a change elsewhere leaves the zone's rules alone.
    let preferredNumber: UInt32
    let name: String

    init(_ name: String) {
        self.name = name
        preferredNumber = UInt32(StableHash.of(name.utf8) >> 33)
    }
}

/// Turns the zones of services into the numbered tables of the firewall. Pure.
struct ZoneNumbering {
    private var names: [UInt32: String] = [NetworkZones.everyone: Zone.everyone.name]
    private var doors: [NetworkZones.Door] = []
    private var members: [NetworkZones.Member] = []
    /// The zones that got no slot, and the zone that takes their members instead.
    private var merged: [UInt32: Set<UInt32>] = [:]

    mutating func join(_ zone: Zone, _ addresses: [IPv4Address], port: HostPort? = nil) {
        let number: UInt32 = number(of: zone)
        for address in addresses { members.append(NetworkZones.Member(address: address, zone: number, port: port)) }
    }

    mutating func accept(_ zones: [Zone], at addresses: [IPv4Address]) {
        var numbers: [UInt32] = zones.contains(.everyone) ? [NetworkZones.everyone] : zones.map { number(of: $0) }
        if numbers.count > NetworkZones.slots {
            let last: Int = NetworkZones.slots - 1
            let union: UInt32 = number(of: Zone("union \(numbers[last...])"))
            for number in numbers[last...] { merged[number, default: []].insert(union) }
            numbers[last...] = [union]
        }
        for address in addresses {
            for (slot, zone) in numbers.enumerated() {
                doors.append(NetworkZones.Door(address: address, slot: slot, zone: zone))
            }
        }
    }

    var zones: NetworkZones {
        var all: [NetworkZones.Member] = members
        for member in merged.isEmpty ? [] : members {
            for union in merged[member.zone] ?? [] {
                all.append(NetworkZones.Member(address: member.address, zone: union, port: member.port))
            }
        }
        all.sort()
        let distinct: [NetworkZones.Member] = all.indices.filter { $0 == 0 || all[$0] != all[$0 - 1] }.map { all[$0] }
        return NetworkZones(doors: doors.sorted(), members: distinct)
    }

    /// Users choose the names, so two zones with the same hash must still get different numbers.
    private mutating func number(of zone: Zone) -> UInt32 {
        var number: UInt32 = zone.preferredNumber
        while let name = names[number] {
            if name == zone.name { return number }
            number += 1
        }
        names[number] = zone.name
        return number
    }
}
