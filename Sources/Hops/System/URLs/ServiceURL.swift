// SPDX-License-Identifier: Apache-2.0
internal import BaseText
public import HopsModel

/// `SCHEME://[USER[:PASSWORD]@]HOST[:PORT][/PATH][?NAME=VALUE&...]`, with percent escapes decoded.
public struct ServiceURL: Sendable {
    public var scheme: String
    public var user: String?
    public var password: String?
    /// An IPv6 address has no brackets here.
    public var host: String
    public var port: UInt16?
    /// Without the leading slash.
    public var path: String
    public var parameters: [(name: String, value: String)]

    /// Errors never quote the text, because it can contain a password.
    /// - Parameter noun: what the URL is, for error messages.
    public init(parsing text: String, of noun: String) throws(HopsError) {
        func invalid(_ reason: String) -> HopsError {
            HopsError(
                .invalid, "invalid \(noun): \(reason)",
                hint: "write SCHEME://HOST[:PORT], and percent-encode special characters in a password")
        }
        let (name, remainder) = text.trimmed.cut(at: ":")
        guard let remainder, remainder.hasBytePrefix("//") else { throw invalid("it does not start with SCHEME://") }
        let (location, query) = String(decoding: remainder.utf8.dropFirst(2), as: UTF8.self).cut(at: "?")
        let (origin, rawPath) = location.cut(at: "/")
        guard rawPath?.containsBytes("@") != true else { throw invalid("its path contains `@`") }
        var pieces = origin.splitBytes(at: "@", omittingEmpty: false)
        let address = pieces.removeLast()
        let login = pieces.joined(separator: "@").cut(at: ":")
        var (rawHost, rawPort) = address.cut(at: ":")
        if address.hasBytePrefix("["), case (let inside, let after?) = String(address.dropFirst()).cut(at: "]") {
            (rawHost, rawPort) = (
                inside, after.isEmpty ? nil : after.hasBytePrefix(":") ? after.cut(at: ":").tail : ""
            )
        }
        guard !rawHost.isEmpty, rawHost.utf8.allSatisfy({ $0.isUnreservedInURL || $0 == UInt8(ascii: ":") }) else {
            throw invalid("it needs exactly one host name or IP address")
        }
        port = rawPort.flatMap { UInt16($0) }
        guard rawPort == nil || (port ?? 0) > 0 else { throw invalid("its port is not a number from 1 to 65535") }
        (scheme, host, path) = (name.lowercased(), rawHost, (rawPath ?? "").percentDecoded)
        (user, password) = (login.head.isEmpty ? nil : login.head.percentDecoded, login.tail?.percentDecoded)
        parameters = (query ?? "").splitBytes(at: "&").map { $0.cut(at: "=") }.map {
            ($0.head.percentDecoded, ($0.tail ?? "").percentDecoded)
        }
    }

    /// `HOST[:PORT]`
    public static func address(host: String, port: UInt16?) -> String {
        (host.containsBytes(":") ? "[\(host)]" : host) + (port.map { ":\($0)" } ?? "")
    }
}

extension String {
    /// Escapes every byte except letters, digits and `-._~`.
    public var percentEncoded: String {
        utf8.map {
            $0.isUnreservedInURL
                ? String(Unicode.Scalar($0)) : ($0 < 16 ? "%0" : "%") + String($0, radix: 16, uppercase: true)
        }.joined()
    }

    /// A `%` without two hexadecimal digits stays as it is.
    public var percentDecoded: String {
        var (rest, bytes) = (Array(utf8)[...], [UInt8]())
        while let byte = rest.popFirst() {
            let digits = rest.prefix(2).compactMap { Character(Unicode.Scalar($0)).hexDigitValue }
            let isEscape = byte == UInt8(ascii: "%") && digits.count == 2
            bytes.append(isEscape ? UInt8(digits[0] * 16 + digits[1]) : byte)
            if isEscape { rest.removeFirst(2) }
        }
        return String(decoding: bytes, as: UTF8.self)
    }
}

extension UInt8 {
    fileprivate var isUnreservedInURL: Bool {
        (97...122).contains(self | 32) || (48...57).contains(self) || "-._~".utf8.contains(self)
    }
}
