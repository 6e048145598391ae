// SPDX-License-Identifier: Apache-2.0
internal import Model

/// A machine that `ssh` logs in to: `[ssh://][user@]host[:port][/socket]`.
package struct SSHDestination: Hashable, Sendable, CustomStringConvertible {
    package let user: String?
    /// A name, an alias of the user's SSH configuration, or an address without brackets.
    package let host: String
    package let port: UInt16?
    /// The daemon's socket on that machine. Nil uses the machine's own settings.
    package let socket: String?

    package init(_ text: String) throws(CLIError) {
        let invalid: CLIError = .usage(
            "invalid SSH destination \(Validation.shown(text))",
            hint: "use user@host, user@host:port or ssh://user@host:port")
        var rest: Substring = text.hasPrefix("ssh://") ? text.dropFirst(6) : text[...]
        let path: Substring = rest.drop { $0 != "/" }
        rest = rest.dropLast(path.count)
        socket = path.count > 1 ? String(path) : nil
        let at: String.Index? = rest.lastIndex(of: "@")
        user = at.map { String(rest[..<$0]) }
        if let at { rest = rest[at...].dropFirst() }
        var suffix: Substring = ""
        if rest.hasPrefix("["), let end = rest.firstIndex(of: "]") {
            host = String(rest[..<end].dropFirst())
            suffix = rest[end...].dropFirst()
        } else if IPv6Address(String(rest)) != nil {
            host = String(rest)
        } else {
            host = String(rest.prefix { $0 != ":" })
            suffix = rest.drop { $0 != ":" }
        }
        let number: UInt16? = suffix.hasPrefix(":") ? UInt16(suffix.dropFirst()) : nil
        port = number
        // `ssh` passes the user and the host to the shell of a ProxyCommand.
        guard text.utf8.count <= 512, suffix.isEmpty || (number ?? 0) > 0, Self.isPlain(host, or: ":"),
            Self.isPlain(user ?? "root", or: "@"), Self.isPlain(socket ?? "/", or: "/")
        else { throw invalid }
    }

    private static func isPlain(_ text: String, or extra: Character) -> Bool {
        !text.isEmpty && !text.hasPrefix("-")
            && text.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || $0 == extra || "._-+".contains($0)) }
    }

    package var description: String {
        let login: String = user.map { "\($0)@" } ?? ""
        let name: String = host.contains(":") ? "[\(host)]" : host
        let suffix: String = port.map { ":\($0)" } ?? ""
        return login + name + suffix + (socket ?? "")
    }

    /// For hints: the arguments with which a person runs `ssh`.
    package var typed: String {
        let option: String = port.map { "-p \($0) " } ?? ""
        return option + (user.map { "\($0)@" } ?? "") + host
    }

    var arguments: [String] {
        let login: [String] = user.map { ["-l", $0] } ?? []
        let option: [String] = port.map { ["-p", "\($0)"] } ?? []
        return login + option + ["--", host]
    }
}
