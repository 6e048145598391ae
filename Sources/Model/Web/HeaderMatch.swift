// SPDX-License-Identifier: Apache-2.0

/// The headers by which a route knows its requests from others for the same domain and path: all of them must fit.
///
/// As text it is a part of the route's name, `x-canary=always&x-team=*`. It has neither spaces nor slashes: what a value has of them is
/// percent-encoded.
public struct HeaderMatch: Hashable, Sendable, CustomStringConvertible {
    public enum Value: Hashable, Sendable {
        /// The header is there, whatever it says.
        case any
        case exactly(String)
        case beginning(String)
        case ending(String)
        case containing(String)
    }

    public struct Field: Hashable, Sendable, CustomStringConvertible {
        /// In lower case: for names of headers that is the same.
        public let name: String
        public let value: Value

        public var description: String {
            switch value {
            case .any: name
            case .exactly(let text): "\(name)=\(percentEncoded(text))"
            case .beginning(let text): "\(name)=\(percentEncoded(text))*"
            case .ending(let text): "\(name)=*\(percentEncoded(text))"
            case .containing(let text): "\(name)=*\(percentEncoded(text))*"
            }
        }
    }

    public static let fieldsMax = 5
    private static let valueBytesMax = 200
    private static let advice =
        "use a form such as `X-Canary: always`; `*` at the start or end of the value matches any text"

    /// By name, each once; not empty.
    public let fields: [Field]

    public var description: String { fields.map(\.description).joined(separator: "&") }

    /// - Parameter headers: names with what they are to say. `*` at its beginning or end stands for anything, an empty one for whatever
    ///   the header says.
    /// - Throws: `invalidName`.
    public init(_ headers: [(name: String, pattern: String)]) throws(Problem) {
        var fields: [Field] = []
        for (name, pattern) in headers { fields.append(try Self.field(name, Self.trimmed(pattern)) { String($0) }) }
        self.fields = try Self.sorted(fields)
    }

    /// - Parameter text: as `description` gives it; what need not be encoded may be.
    /// - Throws: `invalidName`.
    public init(_ text: String) throws(Problem) {
        var fields: [Field] = []
        for part in text.split(separator: "&", omittingEmptySubsequences: false) {
            let halves = part.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
            fields.append(try Self.field(String(halves[0]), halves.count == 2 ? halves[1] : "", percentDecoded))
        }
        self.fields = try Self.sorted(fields)
    }

    private static func sorted(_ fields: [Field]) throws(Problem) -> [Field] {
        guard (1...fieldsMax).contains(fields.count) else {
            throw Problem(
                .invalidName, "a route can match 1 to \(fieldsMax) headers, not \(fields.count)", hint: advice)
        }
        let sorted = fields.sorted { $0.name < $1.name }
        for (one, next) in zip(sorted, sorted.dropFirst()) where one.name == next.name {
            throw Problem(.invalidName, "header `\(one.name)` is listed twice", hint: "list each header once")
        }
        return sorted
    }

    /// - Parameter decode: reads what stands between the signs for anything; nil for what is no text.
    private static func field(
        _ name: String, _ pattern: Substring, _ decode: (Substring) -> String?
    ) throws(Problem) -> Field {
        let lower = name.lowercased()
        let isName = lower.utf8.allSatisfy { byte in
            (UInt8(ascii: "a")...UInt8(ascii: "z")).contains(byte)
                || (UInt8(ascii: "0")...UInt8(ascii: "9")).contains(byte)
                || byte == UInt8(ascii: "-") || byte == UInt8(ascii: "_")
        }
        guard isName, (1...100).contains(lower.utf8.count) else {
            throw Problem(.invalidName, "invalid header name \(Validation.shown(name))", hint: advice)
        }
        var rest = pattern
        let isOpenBefore = rest.hasPrefix("*")
        if isOpenBefore { rest = rest.dropFirst() }
        let isOpenAfter = rest.hasSuffix("*")
        if isOpenAfter { rest = rest.dropLast() }
        guard let text = decode(rest), text.utf8.count <= valueBytesMax,
            !text.unicodeScalars.contains(where: Validation.isControl)
        else {
            throw Problem(
                .invalidName,
                "the value of header `\(lower)` must be one line of text with at most \(valueBytesMax) bytes",
                hint: advice)
        }
        let value: Value =
            switch (text.isEmpty, isOpenBefore, isOpenAfter) {
            case (true, _, _): .any
            case (false, false, false): .exactly(text)
            case (false, false, true): .beginning(text)
            case (false, true, false): .ending(text)
            case (false, true, true): .containing(text)
            }
        return Field(name: lower, value: value)
    }

    /// Spaces around it are no part of what a header says.
    private static func trimmed(_ text: String) -> Substring {
        var rest = text[...]
        while rest.first == " " { rest = rest.dropFirst() }
        while rest.last == " " { rest = rest.dropLast() }
        return rest
    }
}

extension HeaderMatch {
    /// Headers of a request that fits.
    public var sample: [String: String] {
        var sample: [String: String] = [:]
        for field in fields {
            switch field.value {
            case .any: sample[field.name] = "1"
            case .exactly(let text), .beginning(let text), .ending(let text), .containing(let text):
                sample[field.name] = text
            }
        }
        return sample
    }

    /// Of two routes that both fit, the one that says more takes the request. For any two the answer is the same everywhere.
    public func isTried(before other: HeaderMatch) -> Bool {
        let (own, others) = (weight, other.weight)
        return own == others ? description < other.description : own > others
    }

    private var weight: Int {
        fields.reduce(0) { sum, field in
            switch field.value {
            case .any: sum + 10
            case .exactly: sum + 12
            case .beginning, .ending, .containing: sum + 11
            }
        }
    }
}
