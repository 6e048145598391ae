// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console

/// Shell completion for `mllm`. Its commands are not in the parser's tree, so the scripts ask the program for candidates.
enum ManagerCompletion {
    /// The first argument of such a request. The others are the typed words, up to the one being completed.
    static let request: String = "__complete"

    /// Each script completes file names if the program has no candidates.
    static func script(_ shell: CompletionCommand.Shell) -> String {
        switch shell {
        case .bash:
            """
            _mllm() {
                mapfile -t COMPREPLY < <("${COMP_WORDS[0]}" \(request) "${COMP_WORDS[@]:1:COMP_CWORD}" 2>/dev/null)
            }
            complete -o default -F _mllm mllm
            """
        case .zsh:
            """
            #compdef mllm
            _mllm() {
                local -a found
                found=(${(f)"$("${words[1]}" \(request) "${(@)words[2,CURRENT]}" 2>/dev/null)"})
                if (( $#found )); then compadd -- $found; else _files; fi
            }
            if [[ $funcstack[1] == _mllm ]]; then _mllm "$@"; else compdef _mllm mllm; fi
            """
        case .fish:
            """
            function __mllm_candidates
                set -l words (commandline -opc)
                set -l current (commandline -ct)
                set -e words[1]
                set -l found (mllm \(request) $words "$current" 2>/dev/null)
                if set -q found[1]
                    printf '%s\\n' $found
                else
                    __fish_complete_path "$current"
                end
            end
            complete -c mllm -f -a '(__mllm_candidates)'
            """
        }
    }

    static func candidates(_ words: [String]) async -> [String] {
        let prefix: String = words.last ?? ""
        let found: [String] = await all(after: Array(words.dropLast()), isFlag: prefix.hasPrefix("-"))
        // Bash inserts a candidate without quoting it.
        return Set(found).filter { word in
            word.hasPrefix(prefix) && word.allSatisfy { $0.isLetter || $0.isNumber || "-_./:".contains($0) }
        }.sorted()
    }

    private static func all(after typed: [String], isFlag: Bool) async -> [String] {
        switch typed.last {
        case "-o", "--output": return ["table", "wide", "json", "yaml", "name"]
        case "--strategy": return ["rolling", "blue-green"]
        case "--context", "use-context": return await NameCompletion.names(words: ["context"])
        default: break
        }
        let path: [String] = ManagerName.parted(typed).rest.drop { $0 == "help" }.map { $0 }
        if path == ["completion"] { return ["bash", "zsh", "fish"] }
        var own: [String] = path
        if case .command(let words) = ManagerName.read(path, isForHelp: true) { own = words }
        let verb: (type: any ParsableCommand.Type, words: Int)? = UsageError.verb(own, root: Hivemind.self)
        let flags: VerbFlags? = verb.map { VerbFlags($0.type) }
        if isFlag {
            let extra: [String] = path.starts(with: ["notify", "set"]) ? ["--slack-webhook", "--webhook"] : []
            return ["--context", "--namespace", "--server", "--token", "--watch", "--help"] + extra
                + Array((flags?.takesValue ?? [:]).keys)
        }
        var next: [String] = ManagerName.phrases.filter { $0.theirs.count > path.count && $0.theirs.starts(with: path) }
            .map { $0.theirs[path.count] }
        guard verb != nil, next.isEmpty else {
            if path.isEmpty { next += Plugins(Terminal.current).all().map(\.name) }
            return next + UsageError.subcommands(of: own, root: Hivemind.self)
        }
        guard flags?.takesValue[typed.last ?? ""] != true, flags?.has("--file") != true || path[0] == "secrets",
            path[0] != "hf", !own.starts(with: ["model", "install"]), path[0] != "backup"
        else { return [] }
        if ["models", "runtime"].contains(path[0]) {
            let models: [ServedModelView] = await NameCompletion.items(
                ModelAPI.list.description, ServedModelView.self, words: typed)
            return models.map(\.name)
        }
        return await NameCompletion.names(words: own + typed)
    }
}
