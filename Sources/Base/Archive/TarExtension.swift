// SPDX-License-Identifier: Apache-2.0

/// The pax records and GNU long names that apply to the next member of a tar archive. Use a new one for each member.
public struct TarExtension: Sendable {
    static let blockBytesMax: Int64 = 1 << 20
    /// A member needs at most one pax header, one long name and one long link target.
    private static let totalBytesMax = 3 * blockBytesMax

    private(set) var fields: [String: [UInt8]] = [:]
    private(set) var size: Int64?
    /// Extended attributes by name. Their names are bytes, which the keys of `fields` cannot hold.
    private(set) var attributes: [[UInt8]: FileAttribute] = [:]
    /// Offsets and lengths in GNU tar's sparse format 0.0, which repeats its keys.
    private(set) var sparseNumbers: [[UInt8]] = []
    private var totalBytes: Int64 = 0

    public init() {}

    /// Adds the content of a block whose `isExtension` is true. Global pax headers are ignored.
    public mutating func take(_ block: TarBlock, content: [UInt8]) throws(TarFault) {
        guard block.type != UInt8(ascii: "g") else { return }
        totalBytes += Int64(content.count)
        guard totalBytes <= Self.totalBytesMax else { throw .extensionTooLarge(totalBytes) }
        switch block.type {
        case UInt8(ascii: "L"): fields["path"] = Array(content.prefix { $0 != 0 })
        case UInt8(ascii: "K"): fields["linkpath"] = Array(content.prefix { $0 != 0 })
        default: for record in try Self.records(content) { add(record.key, record.value) }
        }
        guard let text = fields["size"].map({ String(decoding: $0, as: UTF8.self) }) else { return }
        guard let number = Int64(text), (0...TarBlock.sizeMax).contains(number) else { throw .invalidPaxSize(text) }
        size = number
    }

    private mutating func add(_ key: [UInt8], _ value: [UInt8]) {
        let text = String(decoding: key, as: UTF8.self)
        if let attribute = FileAttribute(key: key, value: value) {
            attributes[attribute.name] = attribute
        } else if text == "GNU.sparse.offset" || text == "GNU.sparse.numbytes" {
            sparseNumbers.append(value)
        } else {
            fields[text] = value
        }
    }

    /// The value of a pax record. GNU long names appear as `path` and `linkpath`.
    public subscript(key: String) -> [UInt8]? { fields[key] }

    /// Each record is `<length> <key>=<value>\n`, and the length includes its own digits.
    private static func records(_ bytes: [UInt8]) throws(TarFault) -> [(key: [UInt8], value: [UInt8])] {
        var records: [(key: [UInt8], value: [UInt8])] = []
        var rest = bytes[...]
        while !rest.isEmpty {
            guard let space = rest.firstIndex(of: 32),
                let length = Int(String(decoding: rest[..<space], as: UTF8.self)),
                length > space - rest.startIndex + 1, length <= rest.count, rest[rest.startIndex + length - 1] == 10
            else { throw .damagedPax }
            let record = rest[(space + 1)..<(rest.startIndex + length - 1)]
            guard let equals = record.firstIndex(of: UInt8(ascii: "=")) else { throw .damagedPax }
            records.append((Array(record[..<equals]), Array(record[(equals + 1)...])))
            rest = rest.dropFirst(length)
        }
        return records
    }
}
