// SPDX-License-Identifier: Apache-2.0
internal import Model

/// One spelling for the paths of requests and of routes. Pure.
///
/// An app may take `//docs`, `/%64ocs` and `/docs;x` for `/docs`, so its route must, too. Both sides are decoded. What would end a
/// path, or a word of a map, gets a stand-in of the same length: bytes that no UTF-8 has, and `^` for a `%` that begins no escape.
enum ProxyPath {
    private static let slash: UInt8 = UInt8(ascii: "/")
    private static let percent: UInt8 = UInt8(ascii: "%")

    /// The condition for a path that `lines(for:)` would leave as it is. Such a request skips those rules.
    static let isNormal: String = "{ path -m beg / } !{ path -m sub % ; // /. }"

    /// Leave the path in `txn.path`; the request itself stays as it came. Most have neither `%` nor `;`, and skip what is for these.
    /// - Parameter places: as `place(of:)` gives them.
    static func lines(for places: [WebAddress]) -> [String] {
        // Where a route has a `;` in its path, that tells routes apart.
        let literal: Set<String> = Set(places.filter { $0.path.utf8.contains(UInt8(ascii: ";")) }.map { $0.domain })
        var lines: [String] = []
        for domain in literal.sorted() {
            let test: String = domain.hasPrefix("*") ? "end -- \(domain.dropFirst())" : "str -- \(domain)"
            lines.append("    acl keeps_parameters var(txn.host) -m \(test)")
        }
        let exception: String = literal.isEmpty ? "" : " !keeps_parameters"
        // Twice, since a match may take the next `%` with it.
        let stray: String = #"regsub("%([^0-9a-f]|[0-9a-f][^0-9a-f]|[0-9a-f]?$)","^\1",gi)"#
        let rest: [String] = [
            "    acl has_parameters path -m sub ;",
            "    acl has_escapes path -m sub %",
            "    http-request set-var(txn.uri) pathq",
            // Servers do not agree on where such a path leads.
            "    http-request deny deny_status 400 if has_parameters { path -m reg -i '(/|%2f)([.]|%2e){2}(;|/|%2f|$)' }",
            #"    http-request set-path '%[path,regsub(";[^/]*",,g)]' if has_parameters\#(exception)"#,
            "    http-request set-path '%[path,\(stray),\(stray)]' if has_escapes !{ path,url_dec -m found }",
            #"    http-request set-path '%[path,regsub(%20,%FF,g),regsub(%3f,%FE,gi),regsub("%([01].|7f)",%FD,gi),url_dec]' if has_escapes"#,
            "    http-request normalize-uri path-merge-slashes",
            "    http-request normalize-uri path-strip-dot",
            "    http-request set-var(txn.detour) path if { path -m sub /.. }",
            "    http-request normalize-uri path-strip-dotdot full",
            "    http-request set-var(txn.path) path",
            "    http-request set-pathq %[var(txn.uri)]",
        ]
        return lines + rest
    }

    /// Refuse a path that `..` leads from one route to another: an app that takes `/admin/..%2Fx` as it is written would answer
    /// for `/admin`, past the guards of that route. To stand behind the lines that find `txn.backend`.
    /// - Parameter directory: of the maps.
    static func refusingDetours(directory: String) -> [String] {
        let isOpen: String = "if is_detour !{ var(txn.left) -m found }"
        return [
            "    acl is_detour var(txn.detour) -m found",
            "    http-request set-var(txn.left) var(txn.host),concat(,txn.detour,/),map_beg(\(directory)/exact.map) if is_detour",
            "    http-request set-var(txn.left) var(txn.host),regsub(^[^.]+,*),concat(,txn.detour,/),map_beg(\(directory)/wildcard.map) \(isOpen)",
            "    http-request deny deny_status 400 if is_detour { var(txn.left) -m found } !{ var(txn.left),strcmp(txn.backend) eq 0 }",
        ]
    }

    /// Domain and path of a route, the same for all spellings of the path.
    static func place(of route: WebAddress) -> WebAddress {
        guard route.path.utf8.contains(percent) else { return route.match == nil ? route : route.matching(nil) }
        var path: String = ""
        for segment in key(route.path).split(separator: slash) {
            path += "/"
            for byte in segment {
                let isPlain: Bool = isUnreserved(byte) || ".!$&'()*+,;=:@".utf8.contains(byte)
                path += isPlain ? String(UnicodeScalar(byte)) : "%\(digit(byte >> 4))\(digit(byte & 15))"
            }
        }
        return WebAddress(domain: route.domain, path: path.isEmpty ? "/" : path)
    }

    /// What `lines(for:)` makes of the escapes of a text: never a space or the end of a line.
    static func key(_ text: String) -> [UInt8] {
        decoded(text, stray: UInt8(ascii: "^")).map { (byte: UInt8) -> UInt8 in
            if byte == 0x20 { return 0xFF }
            if byte == UInt8(ascii: "?") { return 0xFE }
            return byte < 0x20 || byte == 0x7F ? 0xFD : byte
        }
    }

    /// Take the path of a route from its requests, however they spell it. One that came by a detour, as `/x/../api`, is refused.
    static func stripping(_ path: String) -> [String] {
        var pattern: String = "^"
        for segment in decoded(path, stray: percent).split(separator: slash) {
            pattern += "(/|%2f)+"
            for byte in segment {
                // Which other letter it is was looked at when the route was chosen.
                let other: String = byte == percent ? "%" : "[^/%]"
                let plain: String = isUnreserved(byte) ? String(UnicodeScalar(byte)) : other
                pattern += "(%\(digit(byte >> 4))\(digit(byte & 15))|\(plain))"
            }
            pattern += "(;[^/]*)?"
        }
        pattern += "(/|$)"
        return [
            "    http-request deny deny_status 400 unless { path -m reg -i '\(pattern)' }",
            "    http-request set-path '%[path,regsub(\"\(pattern)\",/,i)]'",
            "    http-request del-header X_Forwarded_Prefix",
            "    http-request set-header X-Forwarded-Prefix \(ProxyConfiguration.quoted(path))",
        ]
    }

    /// - Parameter stray: for a `%` that begins no escape.
    private static func decoded(_ text: String, stray: UInt8) -> [UInt8] {
        let bytes: [UInt8] = Array(text.utf8)
        var result: [UInt8] = []
        var index: Int = 0
        while index < bytes.count {
            if bytes[index] == percent, index + 2 < bytes.count,
                let high = Character(UnicodeScalar(bytes[index + 1])).hexDigitValue,
                let low = Character(UnicodeScalar(bytes[index + 2])).hexDigitValue
            {
                result.append(UInt8(high * 16 + low))
                index += 3
            } else {
                result.append(bytes[index] == percent ? stray : bytes[index])
                index += 1
            }
        }
        return result
    }

    private static func digit(_ value: UInt8) -> String { String(value, radix: 16, uppercase: true) }

    private static func isUnreserved(_ byte: UInt8) -> Bool {
        let character: Character = Character(UnicodeScalar(byte))
        return byte < 0x80 && (character.isLetter || character.isNumber || "-_~".utf8.contains(byte))
    }
}
