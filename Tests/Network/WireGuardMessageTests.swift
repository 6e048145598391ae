// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Testing

@testable import ContainerNetwork

/// Keys of RFC 7748, section 6.1.
enum TestKeys {
    static let pairs = [
        (
            "77076d0a7318a57d3c16c17251b26645df4c2f92ebc0992ac177fba51db92c2a",
            "8520f0098930a754748b7ddcb43ef75a0dbf3a0d26381af4eba4a98eaa9b4e6a"
        ),
        (
            "5dab087e624a8a4b79e17f8b83800ee66f3bb1292618b6fd1c2f8b27ff88e0eb",
            "de9edb7d7b7dc1b4d35b61c2ece435373f8343c85b78674dadfc7e146f882b4f"
        ),
    ]

    static func encryption(_ number: Int, port: UInt16 = StandardPorts.encrypted) throws -> OverlayEncryption {
        let secret = try #require(Hexadecimal.bytes(pairs[number].0))
        let key = try #require(Hexadecimal.bytes(pairs[number].1).flatMap { TrafficKey(bytes: $0) })
        return OverlayEncryption(privateKey: SecretBytes(secret), end: EncryptedEnd(key: key, port: port))
    }
}

/// Against bytes that were written down from <linux/wireguard.h> and <linux/netlink.h>, for a machine that has the lowest byte
/// first.
@Suite struct `Messages for WireGuard` {
    typealias Device = WireGuardDevice

    /// `hm.wg` with its zero, as `WGDEVICE_A_IFNAME`: 10 bytes, and 2 to fill up.
    private static let name: [UInt8] = [10, 0, 2, 0, 0x68, 0x6d, 0x2e, 0x77, 0x67, 0, 0, 0]
    private static let key = [UInt8](repeating: 7, count: 32)
    /// `WGALLOWEDIP_A_FAMILY`, `_IPADDR` and `_CIDR_MASK` of 10.210.2.0/32.
    private static let allowed: [UInt8] = [
        6, 0, 1, 0, 2, 0, 0, 0, 8, 0, 2, 0, 10, 210, 2, 0, 5, 0, 3, 0, 32, 0, 0, 0,
    ]

    private func bytes(_ parts: [UInt8]...) -> [UInt8] { Array(parts.joined()) }

    private func peer(_ last: UInt32, allowed: UInt32) -> Device.Peer {
        Device.Peer(
            endpoint: Device.Endpoint(address: IPv4Address(value: 0xC000_0200 | last), port: 4486),
            allowed: [IPv4Subnet(IPv4Address(value: 0x0AD2_0000 | allowed << 8), prefix: 32)])
    }

    private func key(_ byte: UInt8) throws -> TrafficKey {
        try #require(TrafficKey(bytes: [UInt8](repeating: byte, count: 32)))
    }

    @Test func `a link is asked for by its name`() {
        // WG_CMD_GET_DEVICE of version 1.
        expectEqual(WireGuardMessage.get("hm.wg"), bytes([0, 1, 0, 0], Self.name))
    }

    @Test func `a link is given its key and port`() throws {
        let encryption = OverlayEncryption(privateKey: SecretBytes(Self.key), end: try TestKeys.encryption(0).end)
        // WG_CMD_SET_DEVICE, WGDEVICE_A_PRIVATE_KEY, WGDEVICE_A_LISTEN_PORT.
        let expected = bytes(
            [1, 1, 0, 0], Self.name, [36, 0, 3, 0], Self.key, [6, 0, 6, 0, 0x86, 0x11, 0, 0])
        expectEqual(WireGuardMessage.set("hm.wg", encryption), expected)
    }

    @Test func `peers come with where they are and what is theirs, or go`() throws {
        let added = Device.Change(key: try key(7), peer: peer(2, allowed: 2))
        let expected = bytes(
            [1, 1, 0, 0], Self.name,
            // WGDEVICE_A_PEERS and one peer in it, both nested.
            [104, 0, 8, 0x80, 100, 0, 0, 0x80],
            // WGPEER_A_PUBLIC_KEY; WGPEER_A_FLAGS with WGPEER_F_REPLACE_ALLOWEDIPS.
            [36, 0, 1, 0], Self.key, [8, 0, 3, 0, 2, 0, 0, 0],
            // WGPEER_A_ENDPOINT: AF_INET, port and address in the order of the network, eight zeros.
            [20, 0, 4, 0, 2, 0, 0x11, 0x86, 192, 0, 2, 2, 0, 0, 0, 0, 0, 0, 0, 0],
            // WGPEER_A_ALLOWEDIPS and one in it.
            [32, 0, 9, 0x80, 28, 0, 0, 0x80], Self.allowed)
        expectEqual(WireGuardMessage.set("hm.wg", [added]), [expected])

        let removed = bytes(
            [1, 1, 0, 0], Self.name, [52, 0, 8, 0x80, 48, 0, 0, 0x80],
            // WGPEER_F_REMOVE_ME.
            [36, 0, 1, 0], Self.key, [8, 0, 3, 0, 1, 0, 0, 0])
        expectEqual(WireGuardMessage.set("hm.wg", [Device.Change(key: try key(7), peer: nil)]), [removed])
    }

    @Test func `many peers are spread over messages that fit a page`() throws {
        var wanted: [TrafficKey: Device.Peer] = [:]
        for number in UInt8(0)..<60 {
            let one = try key(number)
            wanted[one] = peer(UInt32(number), allowed: UInt32(number))
        }
        let messages = WireGuardMessage.set("hm.wg", Device().changes(to: wanted))
        expectEqual(messages.count, 3)
        #expect(messages.allSatisfy { $0.count < 3_000 })
        // The kernel tells of peers in the same way.
        expectEqual(Device(messages).peers, wanted)
        expectEqual(WireGuardMessage.set("hm.wg", []), [])
    }

    @Test func `a link is read from an answer of several messages`() throws {
        let first = bytes(
            // WGDEVICE_A_PUBLIC_KEY, WGDEVICE_A_LISTEN_PORT.
            [0, 1, 0, 0], Self.name, [36, 0, 4, 0], Self.key, [6, 0, 6, 0, 0x86, 0x11, 0, 0],
            [96, 0, 8, 0x80, 92, 0, 0, 0x80, 36, 0, 1, 0], Self.key,
            // WGPEER_A_LAST_HANDSHAKE_TIME: 1 s and 500,000,000 ns after 1970.
            [20, 0, 6, 0, 1, 0, 0, 0, 0, 0, 0, 0, 0, 0x65, 0xcd, 0x1d, 0, 0, 0, 0],
            [32, 0, 9, 0x80, 28, 0, 0, 0x80], Self.allowed)
        let (device, seven) = (Device([first]), try key(7))
        let found = try #require(device.peers[seven])
        expectEqual(device.key, seven)
        expectEqual(device.port, 4486)
        expectEqual(found.lastHandshake, Timestamp(milliseconds: 1_500))
        expectEqual(found.endpoint, nil)
        expectEqual(found.allowed, [IPv4Subnet(IPv4Address(value: 0x0AD2_0200), prefix: 32)])

        // The same peer goes on, with a range of IPv6 that somebody else allowed to it.
        let next = bytes(
            [0, 1, 0, 0], Self.name, [88, 0, 8, 0x80, 84, 0, 0, 0x80, 36, 0, 1, 0], Self.key,
            [44, 0, 9, 0x80, 40, 0, 0, 0x80, 6, 0, 1, 0, 10, 0, 0, 0, 20, 0, 2, 0], [UInt8](repeating: 1, count: 16),
            [5, 0, 3, 0, 128, 0, 0, 0])
        let whole = try #require(Device([first, next]).peers[seven])
        expectEqual(whole.allowed.count, 2)
        expectEqual(whole.lastHandshake, found.lastHandshake)
        // What is cut off is not read, and nothing traps.
        for count in 0..<first.count { #expect(Device([Array(first[..<count])]).peers.count < 2) }
    }

    @Test func `only what differs is changed, and who goes goes first`() throws {
        let keys = try (UInt8(0)..<4).map { try key($0) }
        let (a, b) = (peer(1, allowed: 1), peer(2, allowed: 2))
        var seen = a
        seen.lastHandshake = Timestamp(milliseconds: 5)
        let device = Device(peers: [keys[0]: seen, keys[1]: b, keys[3]: b])
        expectEqual(device.changes(to: [keys[0]: a, keys[1]: b, keys[3]: b]), [])
        var moved = a
        moved.endpoint?.port = 1
        let changes = device.changes(to: [keys[0]: moved, keys[1]: b, keys[2]: b])
        expectEqual(changes.map(\.key), [keys[3], keys[0], keys[2]])
        expectEqual(changes.map(\.peer), [nil, moved, b])
    }
}
