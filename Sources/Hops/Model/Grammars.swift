// SPDX-License-Identifier: Apache-2.0
internal import BaseText

/// `NAME[:VERSION]`. It is also the request of operations on one object.
public struct Reference: Codable, Hashable, Sendable, CustomStringConvertible {
    public var name: String
    public var version: Int?

    public init(_ name: String, version: Int? = nil) {
        self.name = name
        self.version = version
    }

    public init(parsing text: String) throws(HopsError) {
        let parts = text.splitOutsideBrackets(at: ":")
        self.init(try Name.normalized(parts[0], of: "feature group"), version: parts.count == 2 ? Int(parts[1]) : nil)
        guard parts.count == 1 || version != nil else {
            throw HopsError(.invalid, "invalid reference `\(text)`", hint: "write NAME or NAME:VERSION")
        }
        if let version { try Name.checkVersion(version) }
    }

    public var description: String { version.map { "\(name):\($0)" } ?? name }
}

/// A request that names one object, with or without its version.
public protocol RecordRequest: Codable, Sendable {
    var name: String { get }
    var version: Int? { get }
}

extension RecordRequest {
    public var reference: Reference { Reference(name, version: version) }
}

/// `FG[:VERSION] INNER|LEFT|RIGHT|FULL COLUMN[=RIGHT_COLUMN] [PREFIX]`
public struct JoinSpec: Codable, Hashable, Sendable {
    public enum Kind: String, Codable, CaseIterable, Sendable {
        case inner = "INNER"
        case left = "LEFT"
        case right = "RIGHT"
        case full = "FULL"
    }

    public var group: Reference
    public var kind: Kind
    public var leftColumn: String
    public var rightColumn: String
    public var prefix: String?

    public init(parsing text: String) throws(HopsError) {
        let tight = text.splitOutsideBrackets(at: "=").joined(separator: "=")
        let words = tight.replacingBytes("\t", with: " ").splitBytes(at: " ")
        guard (3...4).contains(words.count), let kind = Kind(rawValue: words[1].uppercased()),
            case let columns = words[2].splitOutsideBrackets(at: "="), columns.count <= 2
        else {
            throw HopsError(
                .invalid, "invalid join `\(text)`",
                hint: "write \"GROUP[:VERSION] INNER|LEFT|RIGHT|FULL COLUMN[=RIGHT_COLUMN] [PREFIX]\"")
        }
        self.kind = kind
        group = try Reference(parsing: words[0])
        leftColumn = try Name.normalized(columns[0], of: "column")
        rightColumn = try Name.normalized(columns[columns.count - 1], of: "column")
        prefix = words.count == 4 ? try Name.normalized(words[3], of: "prefix") : nil
    }
}

extension Feature {
    /// Parses `name[:type],...`. The default type is `string`.
    public static func list(parsing texts: [String]) throws(HopsError) -> [Feature] {
        var features: [Feature] = []
        for item in texts.flatMap({ $0.splitOutsideBrackets(at: ",") }) {
            let (name, type) = item.cut(at: ":")
            let parsed = try FeatureType(parsing: type ?? "string")
            features.append(Feature(try Name.normalized(name, of: "feature"), parsed))
        }
        return features
    }
}

extension Embedding {
    /// Parses `name:dimension[:metric]`.
    public init(parsing text: String) throws(HopsError) {
        let parts = text.splitOutsideBrackets(at: ":")
        let metricName = parts.count == 3 ? parts[2].lowercased() : "l2"
        guard (2...3).contains(parts.count), let dimension = Int(parts[1]),
            let metric = metricName == "l2" ? .l2 : Metric(rawValue: metricName)
        else {
            throw HopsError(
                .invalid, "invalid embedding `\(text)`", hint: "write NAME:DIMENSION[:l2|cosine|dot_product]")
        }
        self.init(
            name: try Name.normalized(parts[0], of: "feature"), dimension: dimension, similarityFunctionType: metric)
    }
}

extension Value {
    /// Parses `KEY=VALUE[,KEY=VALUE...]` or a JSON object.
    ///
    /// A comma starts another key only if `NAME=` follows it, so a value may contain commas.
    public init(entry text: String) throws {
        if text.hasBytePrefix("{") {
            self = try Value(json: text)
            return
        }
        var pairs: [(name: String, value: String)] = []
        for part in text.splitBytes(at: ",", omittingEmpty: false) {
            if case (let key, let value?) = part.cut(at: "="), let name = try? Name.normalized(key, of: "key") {
                pairs.append((name, value))
            } else {
                guard !pairs.isEmpty else { break }
                pairs[pairs.count - 1].value += "," + part
            }
        }
        guard !pairs.isEmpty else {
            throw HopsError(.invalid, "invalid entry `\(text)`", hint: "write KEY=VALUE, or a=1,b=2 for several keys")
        }
        self = .object(pairs.map { Member($0.name, .text($0.value)) })
    }
}

/// Parses a duration such as `90s`, `15m`, `1h30m`, `7d` or `2w`. A bare number is seconds.
public func parseSeconds(_ text: String) throws(HopsError) -> Int64 {
    let units: [UInt8: Int64] = [115: 1, 109: 60, 104: 3600, 100: 86400, 119: 604_800]
    var rest = Array((Int64(text) == nil ? text : text + "s").utf8)[...]
    var total: Int64 = 0
    repeat {
        let digits = rest.prefix { $0.isDigit }
        rest = rest.dropFirst(digits.count)
        guard let count = UInt32(String(decoding: digits, as: UTF8.self)),
            let unit = rest.popFirst().flatMap({ units[$0] }),
            total < 1 << 40
        else { throw HopsError(.invalid, "invalid duration `\(text)`", hint: "write it as 90s, 15m, 2h or 7d") }
        total += Int64(count) * unit
    } while !rest.isEmpty
    return total
}
