// SPDX-License-Identifier: Apache-2.0
internal import Archive
internal import DockerReading
internal import Idioms
internal import Model

/// Gives all members of an uncompressed tar stream one owner, for `docker cp -a`. The stream must have passed `TarReader.survey`.
///
/// It adds a pax header directly before each member, which overrides the member's own header and its earlier pax headers.
struct OwnerRewriter: Sendable {
    private let header: [UInt8]
    private var held: [UInt8] = []
    private var more: TarExtension = TarExtension()
    /// The remaining content of the current member, with its padding.
    private var contentBytes: Int64 = 0
    /// In GNU's old sparse format, blocks of the map may follow the header. The size does not include them.
    private var expectsSparseMap: Bool = false

    /// - Parameter user: `USER[:GROUP]`, as names or numbers.
    init(user: String, passwd: String, groups: String) throws {
        func entry(_ name: String, in file: String) -> [Substring]? {
            let rows: [[Substring]] = file.split(separator: "\n").map {
                $0.parts(between: ":")
            }
            return rows.first { $0.count >= 4 && ($0[0] == name || $0[2] == name) }
        }
        let (name, suffix): (String, String?) = user.halves(at: ":")
        let group: String = suffix ?? ""
        let account: [Substring]? = entry(name, in: passwd)
        let userText: Substring = name.isEmpty ? "0" : account?[2] ?? name[...]
        let groupText: Substring? = group.isEmpty ? account?[3] : entry(group, in: groups)?[2] ?? group[...]
        guard let uid = UInt32(userText), let gid = UInt32(groupText ?? "0") else {
            throw DockerError(
                400, "the container's /etc/passwd or /etc/group lacks \(Validation.shown(user)); copy without -a")
        }
        header = Self.paxHeader("18 uid=\(Self.padded("\(uid)", 10))\n18 gid=\(Self.padded("\(gid)", 10))\n")
    }

    /// - Parameter bytes: the next part of the stream, cut anywhere.
    mutating func rewrite(_ bytes: [UInt8]) throws -> [UInt8] {
        var output: [UInt8] = []
        var rest: ArraySlice<UInt8> = (held + bytes)[...]
        while rest.count >= TarBlock.byteCount {
            var count: Int = TarBlock.byteCount
            if expectsSparseMap {
                expectsSparseMap = rest[rest.startIndex + 504] != 0
            } else if contentBytes > 0 {
                count = min(Int(contentBytes), rest.count - rest.count % TarBlock.byteCount)
                contentBytes -= Int64(count)
            } else if let block = try TarBlock(Array(rest.prefix(count))) {
                let size: Int64 = block.contentSize(more)
                if block.isExtension {
                    count += Int(size) + TarBlock.padding(size)
                    guard rest.count >= count else { break }
                    try more.take(block, content: Array(rest.dropFirst(TarBlock.byteCount).prefix(Int(size))))
                } else {
                    output += header
                    (contentBytes, more) = (size + Int64(TarBlock.padding(size)), TarExtension())
                    expectsSparseMap = block.type == UInt8(ascii: "S") && rest[rest.startIndex + 482] != 0
                }
            } else {
                // No header follows the end marker.
                contentBytes = .max
            }
            output += rest.prefix(count)
            rest = rest.dropFirst(count)
        }
        held = Array(rest)
        return output
    }

    private static func paxHeader(_ records: String) -> [UInt8] {
        var bytes: [UInt8] = [UInt8](repeating: 0, count: 2 * TarBlock.byteCount)
        func put(_ text: String, at offset: Int) {
            bytes.replaceSubrange(offset..<offset + text.utf8.count, with: text.utf8)
        }
        put("PaxHeaders/owner", at: 0)
        put(padded(String(records.utf8.count, radix: 8), 11), at: 124)
        put("x", at: 156)
        // The checksum counts its own field as eight spaces.
        let sum: Int = bytes.reduce(8 * 32) { $0 + Int($1) }
        put(padded(String(sum, radix: 8), 7), at: 148)
        put(records, at: TarBlock.byteCount)
        return bytes
    }

    private static func padded(_ digits: String, _ count: Int) -> String {
        String(repeating: "0", count: count - digits.count) + digits
    }
}
