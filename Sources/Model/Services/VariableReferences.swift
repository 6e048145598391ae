// SPDX-License-Identifier: Apache-2.0

/// Replaces `$(NAME)` on the node, for variables whose values are known only there: addresses, host names and secrets.
public struct VariableReferences: Sendable {
    /// Linux starts no program with more.
    private static let bytesMax: Int = 6 << 20

    private var values: [[UInt8]: [UInt8]] = [:]

    /// - Parameters:
    ///   - names: only references to these are replaced.
    ///   - environment: lines `NAME=VALUE`.
    public init(_ names: [String], environment: [String]) {
        let wanted = Set(names.map { Array($0.utf8) })
        for line in wanted.isEmpty ? [] : environment {
            let name = Array(line.utf8.prefix { $0 != UInt8(ascii: "=") })
            if wanted.contains(name) { values[name] = Array(line.utf8.dropFirst(name.count + 1)) }
        }
    }

    /// Makes one pass, so a value that contains a reference stays as it is.
    /// - Returns: nil if the inserted values total more than 6 MiB.
    public func expand(_ texts: [String]) -> [String]? {
        var room = Self.bytesMax
        let expanded = texts.map { expand($0, room: &room) }
        return room < 0 ? nil : expanded
    }

    private func expand(_ text: String, room: inout Int) -> String {
        guard let longest = values.keys.map(\.count).max() else { return text }
        var result: [UInt8] = []
        var rest = Array(text.utf8)[...]
        while room >= 0, let byte = rest.first {
            if rest.starts(with: "$(".utf8), let end = rest.prefix(longest + 3).firstIndex(of: UInt8(ascii: ")")),
                let value = values[Array(rest[(rest.startIndex + 2)..<end])]
            {
                result += value
                room -= value.count
                rest = rest[(end + 1)...]
            } else {
                result.append(byte)
                rest = rest.dropFirst()
            }
        }
        return String(decoding: result, as: UTF8.self)
    }
}
