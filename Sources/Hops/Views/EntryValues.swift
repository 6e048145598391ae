// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import HopsModel
internal import HopsStorage

extension Field {
    /// A value of an entry, in the form in which the offline store returns it.
    /// - Parameter isKey: a key must not be null. It may be out of the type's range, and then matches no row.
    func entryValue(_ given: Value, isKey: Bool) throws(HopsError) -> Value {
        guard let value = type.entryValue(given, isKey: isKey), !isKey || !value.isNull else {
            let fault = type.roundingFault(in: given.plainText.trimmed)
            let reason = fault?.reason ?? "is not a valid \(type)"
            throw HopsError(
                .invalid, "`\(given.plainText.prefix(200))` \(reason) for \(isKey ? "the key " : "")`\(name)`",
                hint: fault?.hint)
        }
        return value
    }
}

extension Value {
    /// Whether it has a time of day with digits below a microsecond, which `entryValue` drops.
    var hasNanoseconds: Bool {
        guard case .text(let text) = self else {
            return (list ?? members?.map(\.value) ?? []).contains(where: \.hasNanoseconds)
        }
        let parts = text.splitBytes(at: ".")
        return zip(parts, parts.dropFirst()).contains { before, after in
            let end = Array(before.utf8.suffix(4))
            let digits = after.utf8.prefix { (48...57).contains($0) }
            return end.count == 4 && end[0] != 34 && end[1] == 58 && digits.dropFirst(6).contains { $0 != 48 }
        }
    }
}

extension FeatureType {
    /// As in an insert, a float or a double must not overflow, and an integer must keep its digits.
    fileprivate func roundingFault(in text: String) -> (reason: String, hint: String?)? {
        guard self == .float || self == .double, abs(Double(text) ?? 0) >= 0x1p24 else { return nil }
        return fault(inNumber: text)
    }

    /// Nil if the value is not of this type, or if it would have to be rounded to be.
    fileprivate func entryValue(_ given: Value, isKey: Bool) -> Value? {
        let isText = self == .string || self == .binary
        if given.isNull || (!isText && given == .text("")) { return .null }
        if isNested {
            // The command line gives JSON as text.
            guard case .text(let json) = given else { return nestedValue(given) }
            return (try? Value(json: json)).flatMap(nestedValue)
        }
        guard given.list == nil, given.members == nil,
            let text = keyText(isText ? given : .text(given.plainText.trimmed))
        else { return nil }
        switch self {
        case .string: return .text(text)
        case .binary: return .text(Self.binaryText(text))
        case .boolean: return .bool(text == "true")
        case .date, .timestamp:
            let time = Timestamp(microseconds: Int64(text) ?? 0)
            guard self == .date else { return .text(time.engineText) }
            if time.microseconds % 86_400_000_000 == 0 { return .text(String(time.engineText.prefix(10))) }
            return isKey ? .text(time.engineText) : nil
        case .decimal(let precision, let scale):
            let (whole, fraction) = (text.prefix { $0 != "." }, text.drop { $0 != "." }.dropFirst())
            guard fraction.count <= scale, whole.drop(while: "-0".contains).count <= precision - scale else {
                return isKey ? .number(text) : nil
            }
            let padding = String(repeating: "0", count: scale - fraction.count)
            return .number(scale == 0 ? text : "\(whole).\(fraction)\(padding)")
        case .tinyint: return isKey || Int8(text) != nil ? .number(text) : nil
        case .smallint: return isKey || Int16(text) != nil ? .number(text) : nil
        case .int: return isKey || Int32(text) != nil ? .number(text) : nil
        default:
            guard roundingFault(in: given.plainText.trimmed) == nil else { return nil }
            return canonical(Double(text)?.isFinite == true ? .number(text) : .text(text))
        }
    }

    private func nestedValue(_ given: Value) -> Value? {
        switch (self, given) {
        case (.array(let element), .list(let items)):
            let values = items.compactMap { element.entryValue($0, isKey: false) }
            return values.count == items.count ? .list(values) : nil
        case (.structure(let fields), .object(let members)):
            let values = fields.compactMap { $0.type.entryValue(given[$0.name] ?? .null, isKey: false) }
            let isKnown = members.allSatisfy { member in fields.contains { $0.name == member.name } }
            return isKnown && values.count == fields.count ? fields.object(values) : nil
        default: return given.isNull ? .null : nil
        }
    }

    /// DuckDB writes quotes, backslashes and all but printable ASCII as `\xFF`, and no other byte.
    private static func binaryText(_ text: String) -> String {
        var (rest, result) = (Array(text.utf8)[...], "")
        while var byte = rest.popFirst() {
            if byte == 92, rest.count >= 3, rest.first == 120,
                let escaped = UInt8(String(decoding: rest.dropFirst().prefix(2), as: UTF8.self), radix: 16)
            {
                (byte, rest) = (escaped, rest.dropFirst(3))
            }
            let isPlain = (32...126).contains(byte) && !"\\'\"".utf8.contains(byte)
            let hex = (byte < 16 ? "0" : "") + String(byte, radix: 16, uppercase: true)
            result += isPlain ? String(Unicode.Scalar(byte)) : "\\x" + hex
        }
        return result
    }
}
