// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import Console
internal import Model

/// What may be shown of a context.
struct ContextView: Encodable {
    var name: String
    var isCurrent: Bool
    var addresses: [String]
    var digest: String
    var token: String?
    var namespace: String?

    init(_ context: Context, _ list: SavedContexts, _ terminal: Terminal) {
        (name, addresses, digest) = (context.name, context.shownAddresses, context.digest)
        namespace = context.namespace
        isCurrent = list.active(terminal) == context.name
        token = context.token.flatMap { APIToken($0)?.id }
    }

    private enum CodingKeys: String, CodingKey {
        case name
        case isCurrent = "current"
        case addresses
        case digest = "authorityDigest"
        case token = "tokenId"
        case namespace
    }
}

extension Context {
    var shownAddresses: [String] { sshDestination == nil ? addresses : sshDestinations.map { "ssh://\($0)" } }
}

extension SavedContexts {
    /// The name of the context that commands use now.
    func active(_ terminal: Terminal) -> String {
        Target.override(in: terminal.environment)?.context ?? current ?? Context.local
    }

    /// Warns if an environment variable keeps commands from using the saved current context.
    /// - Parameter isChosen: the user has just chosen it, so the warning is also for `local` and another socket.
    func warnOfOverride(_ terminal: Terminal, isChosen: Bool = false) {
        guard let (variable, context) = Target.override(in: terminal.environment) else { return }
        let saved: String = current ?? Context.local, value: String = terminal.environment(variable) ?? ""
        let isOtherSocket: Bool = variable == "HIVEMIND_SOCKET" && value != Target.defaultSocket
        guard context != saved && (isChosen || current != nil) || isChosen && isOtherSocket else { return }
        terminal.note(
            "warning: \(variable) is set to `\(value.printable)` and overrides the context `\(saved)`; "
                + "to use that context, run `unset \(variable)`")
    }
}
