// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import ArgumentParser
internal import DaemonVerbs
internal import Glibc
internal import Model

/// `mllm`: the program under the name of a model manager, with the words people know from there. Each stands for a verb of ours.
enum ManagerName {
    static let program = "mllm"

    /// What `--watch` is for a verb of ours.
    enum Watch: Hashable, Sendable {
        /// Its own, if it has one.
        case same
        /// It follows to the end by itself.
        case always
        case flag(String)
        case verb(String)
    }

    struct Phrase: Hashable, Sendable {
        var theirs: [String]
        var ours: [String]
        var watch: Watch

        init(_ theirs: String, _ ours: String, watch: Watch = .same) {
            self.theirs = ManagerName.words(theirs)
            self.ours = ManagerName.words(ours)
            self.watch = watch
        }
    }

    /// What a command line says in our words.
    enum Reading: Hashable, Sendable {
        case command([String])
        /// Printed, and done.
        case text(String)
        /// There is no such thing here.
        case refused(CLIError)
    }

    /// The longest one that a command line begins with counts; what none begins is ours already. A noun alone stands for all verbs
    /// that are called the same.
    static let phrases = [
        Phrase("models", "model"), Phrase("models list", "model status"), Phrase("models ls", "model status"),
        Phrase("models get", "model status"), Phrase("models info", "model status"),
        Phrase("models delete", "model undeploy"), Phrase("policy", "admission"),
        Phrase("policy get", "admission info"),
        Phrase("models describe", "app info"), Phrase("models history", "app history"),
        Phrase("models apply", "model apply", watch: .always),
        Phrase("models promote", "model promote", watch: .always),
        Phrase("models rollout", "rollout"), Phrase("models rollout status", "rollout status", watch: .always),
        Phrase("rollout status", "rollout status", watch: .always),
        Phrase("weights rsync", "model export"), Phrase("cleanup orphaned-weights", "model prune"),
        Phrase("notify set", "notify create"),
        Phrase("runtime scale", "app scale", watch: .always), Phrase("runtime exec", "exec"),
        Phrase("weights", "model"), Phrase("weights install", "model install", watch: .always),
        Phrase("weights verify", "model verify", watch: .always), Phrase("weights delete", "model uninstall"),
        Phrase("jobs", "job"), Phrase("jobs get", "job info", watch: .verb("job watch")),
        Phrase("jobs describe", "job info", watch: .verb("job watch")),
        Phrase("jobs watch", "job watch", watch: .always), Phrase("jobs retry", "job retry", watch: .always),
        Phrase("jobs logs", "job logs", watch: .flag("--follow")),
        Phrase("runtime", "model status"), Phrase("runtime status", "model status"),
        Phrase("runtime events", "events", watch: .always),
        Phrase("runtime logs", "logs", watch: .flag("--follow")), Phrase("runtime diagnose", "why"),
        Phrase("hf", "model"), Phrase("hf describe", "model info", watch: .always),
        Phrase("hf cache refresh", "model refresh"), Phrase("hf collections", "model collection ls"),
        Phrase("secrets", "secret"), Phrase("secrets get", "secret info"), Phrase("secrets describe", "secret info"),
        Phrase("backup", "cluster backup export"), Phrase("backup create", "cluster backup export"),
        Phrase("backup run", "cluster backup snapshot create"), Phrase("backup list", "cluster backup snapshot ls"),
        Phrase("backup ls", "cluster backup snapshot ls"), Phrase("backups list", "cluster backup snapshot ls"),
        Phrase("backup restore", "admin restore"),
        Phrase("config set-context", "context create"), Phrase("config use-context", "context use"),
        Phrase("config current-context", "context show"), Phrase("config view", "context ls"),
        Phrase("config get-contexts", "context ls"), Phrase("config delete-context", "context rm"),
    ]

    /// What else is done with backups elsewhere. A file would get that name.
    private static let foreignBackupVerbs: Set = [
        "cancel", "delete", "describe", "get", "info", "prune", "record", "remove", "rm", "schedule", "show", "status",
        "verify", "watch",
    ]

    /// - Parameter path: by which the program was called.
    static func isMeant(by path: String) -> Bool { path.split(separator: "/").last.map(String.init) == program }

    /// - Parameter isForHelp: the words name a verb, and nothing for it to work on.
    static func read(_ arguments: [String], isForHelp: Bool = false) -> Reading {
        let (options, given) = parted(arguments)
        guard let first = given.first else { return options.isEmpty ? .text(help) : .command(arguments) }
        if given == ["help"] || ["-h", "--help"].contains(first) { return .text(help) }
        if first == "help" {
            guard case .command(let words) = read(Array(given.dropFirst()), isForHelp: true) else { return .text(help) }
            return .command(["help"] + words)
        }
        if first == "backup", given.count > 1, foreignBackupVerbs.contains(given[1]) {
            return .refused(
                CLIError.usage(
                    "unknown command `backup \(given[1])`",
                    hint: "use `backup run`, `list`, `create FILE` or `restore FILE`; for a file with that name, "
                        + "use ./\(given[1])"))
        }
        if first == "cleanup", given.dropFirst().first != "orphaned-weights" {
            if given.contains("--help") || isForHelp {
                return .command(["model", "prune"] + (isForHelp ? [] : ["--help"]))
            }
            return .refused(
                .usage("specify what to clean up", hint: "use `\(program) cleanup orphaned-weights --dry-run`"))
        }
        guard let phrase = Self.phrase(of: given) else { return command(given, options, typed: given) }
        let rest: [String] = Array(given.dropFirst(phrase.theirs.count))
        // `why` wants a name; how all models are says their status.
        if phrase.ours == ["why"], !isForHelp, parted(rest).rest.isEmpty {
            return read(rest, of: Phrase("runtime diagnose", "model status"), options)
        }
        return isForHelp ? .command(phrase.ours + rest) : read(rest, of: phrase, options)
    }

    static func phrase(of words: [String]) -> Phrase? {
        phrases.filter { words.starts(with: $0.theirs) }.max { $0.theirs.count < $1.theirs.count }
    }

    private static func read(_ rest: [String], of phrase: Phrase, _ options: [String]) -> Reading {
        var ours = phrase.ours
        var rest = rest
        var options = options
        // What `backup run` makes has another form than what `backup create` writes.
        if ours == ["admin", "restore"], rest.contains(where: isSnapshot) {
            ours = ["cluster", "backup", "snapshot", "restore"]
        }
        // Without a revision, an id that has no owner would be the name of an installed model.
        if phrase.theirs == ["hf", "describe"], let id = parted(rest).rest.first, !id.contains("/"),
            !rest.contains(where: { $0.hasPrefix("--revision") })
        {
            options += ["--revision", "main"]
        }
        // As in kubectl, an existing context keeps the settings that are not given.
        let flags: Set<Substring> = Set((options + rest).map { $0.prefix { $0 != "=" } })
        if ours == ["context", "create"], flags.isDisjoint(with: ["--server", "--address", "--ssh", "--help", "-h"]) {
            ours = ["context", "set"]
        }
        // With a target, the backup includes the data, and the daemon restores it.
        if phrase.theirs == ["backup", "run"], flags.contains("--to") { ours = ["cluster", "backup"] }
        if phrase.theirs == ["backup", "restore"], flags.contains("--from") { ours = ["cluster", "restore"] }
        if phrase.theirs == ["weights", "rsync"] { options.append("--unpack") }
        if phrase.theirs == ["hf", "cache", "refresh"], !rest.contains(where: { $0.contains("/") && !$0.contains(":") })
        {
            options.append("--top")
        }
        // What comes after `--` is somebody else's.
        let end = rest.firstIndex(of: "--") ?? rest.endIndex
        let isWatched = options.contains("--watch") || rest[..<end].contains("--watch")
        if isWatched, phrase.watch != .same {
            options.removeAll { $0 == "--watch" }
            rest = rest[..<end].filter { $0 != "--watch" } + rest[end...]
            switch phrase.watch {
            case .same, .always: break
            case .flag(let flag): options.append(flag)
            case .verb(let verb): ours = words(verb)
            }
        }
        return command(ours + rest, options, typed: phrase.theirs)
    }

    /// A backup may be called like one, too: what is in the file decides, where it can be read.
    private static func isSnapshot(_ path: String) -> Bool {
        guard path.hasSuffix(".sqlite") else { return false }
        guard let file = fopen(path, "r") else { return true }
        defer { fclose(file) }
        let mark = Array("SQLite format 3".utf8)
        var head = [UInt8](repeating: 0, count: mark.count)
        return fread(&head, 1, head.count, file) < head.count || head == mark
    }

    private static func command(_ words: [String], _ options: [String], typed: [String]) -> Reading {
        guard let verb = UsageError.verb(words, root: Hivemind.self) else { return .command(options + words) }
        let head: [String] = Array(words.prefix(verb.words))
        let rest: [String] = options + words.dropFirst(verb.words)
        do { return .command(head + (try ManagerArguments.adapted(rest, of: verb.type, head, typed: typed))) } catch {
            return .refused(error)
        }
    }

    static func words(_ text: String) -> [String] { text.split(separator: " ").map(String.init) }
}

// MARK: - Flags before the verb

extension ManagerName {
    /// Those that all verbs have there, with how many words they take.
    private static let common = [
        "--context": 2, "--socket": 2, "--namespace": 2, "-n": 2, "--output": 2, "-o": 2, "--watch": 1,
        "--server": 2, "--token": 2, "--ca-file": 2, "--ca": 2, "--ca-digest": 2,
    ]

    /// `-o json models --context prod list` without them, and what they were.
    static func parted(_ arguments: [String]) -> (options: [String], rest: [String]) {
        var options: [String] = []
        var words: [String] = []
        var rest = arguments[...]
        // Behind noun and verb they are where they belong.
        while words.count < 2, let word = rest.first {
            let name = String(word.prefix { $0 != "=" })
            if let most = common[name] {
                let count = name == word ? most : 1
                guard rest.count >= count else { break }
                options += rest.prefix(count)
                rest = rest.dropFirst(count)
            } else {
                guard !word.hasPrefix("-") else { break }
                words.append(word)
                rest = rest.dropFirst()
            }
        }
        return (options, words + rest)
    }
}

// MARK: - Help

extension ManagerName {
    static let backupForms: String = """
        `backup run --to TARGET` and `backup restore --from TARGET` include the data.
        For their options, add --help after the target.
        """

    static var help: String {
        let lines = phrases.map { phrase in
            let (theirs, ours) = (phrase.theirs.joined(separator: " "), phrase.ours.joined(separator: " "))
            let more: String = phrase.theirs.count == 1 ? " …" : ""
            return RootHelp.label("\(program) \(theirs)", width: 34) + "hivemind \(ours)\(more)"
        }
        return """
            \(program) is an alias of hivemind. Commands that are not listed here have the same name in both.

            \(lines.joined(separator: "\n"))

            \(backupForms)
            Also: status, login, completion, plugin, audit, notify. Any other command runs the plugin \(program)-NAME.
            Global flags: --context, --namespace, --server, --token, --watch, -o table|json|yaml|jsonpath=TEMPLATE.

            See '\(program) help models install' for help on one command, and 'hivemind help' for all commands.
            """
    }
}
