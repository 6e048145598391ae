// SPDX-License-Identifier: Apache-2.0
internal import Parse

/// `stop -t 5 web`: how long containers are to get for their end, which here is a matter of their service. Pure.
struct EndTime: Hashable, Sendable {
    private static let verbs: Set = [
        ["stop"], ["app", "stop"], ["restart"], ["app", "restart"], ["up"], ["down"],
    ]

    /// The command line without it.
    private(set) var words: [String]
    /// Nil where nothing is said of it.
    private(set) var seconds: Int?

    /// - Parameter verbWords: how many of the words name the verb.
    init(_ command: [String], verbWords: Int?) {
        words = command
        let verb = Array(command.prefix(verbWords ?? 0))
        guard Self.verbs.contains(verb), let name = verb.last else { return }
        let found = ComposeFlags.read(command.dropFirst(verb.count), of: name)
        guard let seconds = found.seconds else { return }
        words = verb + found.words
        self.seconds = seconds
    }

    var remark: String? {
        seconds.map { seconds in
            "note: the timeout of \(seconds) s is ignored; containers use their service's stop timeout, which "
                + "`hivemind app update NAME --stop-timeout \(seconds)s` changes"
        }
    }
}
