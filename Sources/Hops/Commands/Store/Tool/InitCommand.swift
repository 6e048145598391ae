// SPDX-License-Identifier: Apache-2.0
public import ArgumentParser
internal import HopsFiles
internal import HopsModel
internal import HopsTerminal

/// Generic over the root command, so that the skill lists the commands that this program really has.
public struct InitCommand<Root: ParsableCommand>: ParsableCommand {
    public static var configuration: CommandConfiguration {
        CommandConfiguration(
            commandName: "init", abstract: "Set up Claude Code to use hops in the current directory.",
            discussion: "It writes \(skillPath), and asks before it allows hops commands in \(settingsPath).")
    }
    @Flag(name: [.long, .short], help: "Allow hops commands without asking.") var yes = false
    @Flag(help: "Replace a skill file that has other content.") var force = false
    @OptionGroup var global: GlobalOptions

    public init() {}

    public func run() throws {
        // Where `hops` is another program, the permission must not go to that one.
        let program = CommandLine.arguments[0].hasSuffix("hivemind-hops") ? "hivemind-hops" : "hops"
        let rule = "Bash(\(program) *)"
        let settings = try Self.settings(allowing: rule)
        let skill = skillText(program: program, root: Root.self)
        let existing = Files.exists(skillPath) ? try Files.text(skillPath) : nil
        var result = Outcome(skill: skillPath, skillStatus: existing == skill ? "unchanged" : "kept", permission: rule)
        if existing != skill, existing == nil || force {
            try Files.ensureDirectory(Files.parent(skillPath))
            try Files.write(skillPath) { try $0.write(skill) }
            result.skillStatus = "written"
            try global.output.remark("Wrote \(skillPath)")
        } else if existing == skill {
            try global.output.remark("\(skillPath) is up to date")
        } else {
            Output.warn("\(skillPath) has other content and was kept; add --force to replace it")
        }
        if let settings {
            guard
                try yes
                    || Output.confirm(
                        "Let Claude Code run every \(program) command, including deletes, without asking?")
            else {
                result.permissionStatus = "skipped"
                return try global.output.done(result, "Did not allow \(rule); `\(program) init --yes` allows it")
            }
            try Files.write(settingsPath) { try $0.write(settings.indentedJSON + "\n") }
            result.permissionStatus = "added"
        }
        try global.output.done(result, "\(settingsPath) \(settings == nil ? "already" : "now") allows \(rule)")
    }

    /// The user's settings with the rule added, or nil if they have it.
    private static func settings(allowing rule: String) throws -> Value? {
        func invalid(_ reason: String) -> HopsError {
            HopsError(.invalid, "cannot change \(settingsPath): \(reason)", hint: "correct or remove the file")
        }
        func adding(to value: Value?, at keys: ArraySlice<String>, named name: String) throws -> Value? {
            guard let key = keys.first else {
                guard let rules = (value ?? .list([])).list else { throw invalid("\(name) is not a list") }
                return rules.contains(.text(rule)) ? nil : .list(rules + [.text(rule)])
            }
            guard var members = (value ?? .object([])).members else { throw invalid("\(name) is not an object") }
            let index = members.lastIndex { $0.name == key }
            guard let changed = try adding(to: index.map { members[$0].value }, at: keys.dropFirst(), named: "`\(key)`")
            else { return nil }
            if let index { members[index].value = changed } else { members.append(Value.Member(key, changed)) }
            return .object(members)
        }
        let text = Files.exists(settingsPath) ? try Files.userText(settingsPath) : ""
        let document: Value?
        do { document = text.trimmed.isEmpty ? nil : try Value(json: text) } catch { throw invalid(error.message) }
        return try adding(to: document, at: ["permissions", "allow"], named: "its content")
    }
}

private let skillPath = ".claude/skills/hops/SKILL.md"
private let settingsPath = ".claude/settings.local.json"

private struct Outcome: Encodable {
    var skill: String
    var skillStatus: String
    var permission: String
    var permissionStatus = "unchanged"
}
