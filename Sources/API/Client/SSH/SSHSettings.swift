// SPDX-License-Identifier: Apache-2.0
package import Model
internal import Programs

/// The user's SSH settings for a destination, which may be an alias.
package struct SSHSettings: Sendable {
    /// The `code` of the error for a host that is not in known_hosts.
    package static let unknownHostKey: String = "unknown_host_key"

    private let destination: SSHDestination
    private var values: [String: String] = [:]

    /// Blocks for a moment, and connects to nothing.
    package init(_ destination: SSHDestination) {
        self.destination = destination
        let command: [String] =
            Laptop.current?.sshCommand(to: destination, mode: "settings") ?? ["ssh", "-G"] + destination.arguments
        for line in Self.lines(command[0], Array(command.dropFirst())) {
            let words: [Substring] = line.split(separator: " ", maxSplits: 1)
            if words.count == 2 { values[String(words[0])] = String(words[1]) }
        }
    }

    var user: String? { values["user"] }
    package var port: UInt16 { values["port"].flatMap { UInt16($0) } ?? destination.port ?? 22 }

    /// The address that `ssh` connects to. Blocks for a DNS lookup.
    package func resolveAddress() -> IPv4Address? {
        let host: String = values["hostname"] ?? destination.host
        if let address = IPv4Address(host) { return address }
        // A jump host resolves the name itself, and may get another answer.
        guard values["proxyjump"] == nil, values["proxycommand"] == nil else { return nil }
        let answers: [Substring] = Self.lines("getent", ["ahostsv4", "--", host])
        return answers.first.flatMap { IPv4Address($0.prefix { !$0.isWhitespace }) }
    }

    /// The command with which `ssh` adds an unknown host key to known_hosts. Nil unless the user has configured
    /// `accept-new`, or can be asked. No such command accepts a key that has changed.
    package func commandToAddHostKey(canAsk: Bool) -> [String]? {
        let policy: String? = values["stricthostkeychecking"]
        // The launcher has already let `ssh` ask.
        guard Laptop.current == nil, policy == "accept-new" || (canAsk && policy != "true") else { return nil }
        let choice: String = policy == "accept-new" ? "BatchMode=yes" : "StrictHostKeyChecking=ask"
        let options: [String] = [
            choice, "NumberOfPasswordPrompts=0", "ConnectTimeout=20", "ServerAliveInterval=10", "RemoteCommand=none",
            "ClearAllForwardings=yes",
        ]
        return ["ssh", "-nT"] + options.flatMap { ["-o", $0] } + destination.arguments + ["true"]
    }

    /// Empty if the program fails. The login that follows reports a broken `ssh`.
    private static func lines(_ program: String, _ arguments: [String]) -> [Substring] {
        let start: ProgramStart = ProgramStart(program, arguments, environment: nil)
        guard let outcome = try? start.run(bytesMax: 1 << 16, within: .seconds(10)), outcome.status == 0 else {
            return []
        }
        return outcome.text.split(whereSeparator: \.isNewline)
    }
}
