// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import BaseText
internal import Compose
internal import Model
internal import Parse

/// A map below `x-hivemind` with a fixed set of keys. Each fault has the line of its key.
struct ExtensionEntry {
    struct Fault: Error {
        var message: String
        var place: Place
    }

    let value: Value

    init(_ value: Value, keys: [String]) throws {
        self.value = value
        guard let map = value.map else {
            throw Fault(message: "expected a map; \(Self.advice(for: "", keys))", place: value.place)
        }
        for (key, member) in map.entries where !keys.contains(key) && !key.hasPrefix("x-") {
            throw Fault(
                message: "unknown key \(Validation.shown(key)); \(Self.advice(for: key, keys))", place: member.place)
        }
    }

    /// The names that Kubernetes and other tools use for the same settings.
    private static let synonyms: [String: String] = [
        "cron": "schedule", "crons": "schedules", "jobs": "schedules", "timezone": "zone", "time_zone": "zone",
        "timeout": "deadline", "env": "environment", "target": "to", "destination": "to", "retention": "keep",
        "interval": "every", "min_replicas": "min", "max_replicas": "max",
    ]

    static func advice(for key: String, _ keys: [String]) -> String {
        let nearest: String? = key.isEmpty ? nil : Suggestion.nearest(to: synonyms[key] ?? key, among: keys)
        return nearest.map { "did you mean `\($0)`?" }
            ?? "valid keys are \(keys.quotedList)"
    }

    /// The message of any error that reading or validating an entry throws.
    static func message(of error: any Error) -> String {
        let parts: [String?] =
            switch error {
            case let fault as Fault: [fault.message]
            case let problem as Problem: [problem.detail, problem.hint]
            case let usage as CLIError: [usage.message, usage.hint]
            case let fault as Schedule.Fault: [fault.message, fault.hint]
            default: ["\(error)"]
            }
        return parts.compactMap { $0 }.joined(separator: "; ")
    }

    /// - Returns: nil if the key is absent.
    func read<Result>(_ key: String, _ parse: (Value) throws -> Result) throws -> Result? {
        guard let member = value[key] else { return nil }
        do { return try parse(member) } catch {
            let text: String = Self.message(of: error)
            throw Fault(message: text.hasPrefix(key) ? text : "\(key): \(text)", place: member.place)
        }
    }

    func require<Result>(_ key: String, example: String, _ read: (String) throws -> Result?) throws -> Result {
        guard let found = try read(key) else {
            throw Fault(message: "`\(key)` is missing; add a line such as \(key): \(example)", place: value.place)
        }
        return found
    }

    func text(_ key: String) throws -> String? { try read(key, Self.scalar) }

    func integer(_ key: String) throws -> Int? { try word(key, expected: "a whole number") { Int($0) } }

    func percentage(_ key: String) throws -> Int? {
        try word(key, expected: "a percentage such as 70") { Int($0.hasSuffix("%") ? String($0.dropLast()) : $0) }
    }

    func flag(_ key: String) throws -> Bool? {
        try word(key, expected: "true or false") {
            ["yes": true, "on": true, "no": false, "off": false][$0.lowercased()] ?? Bool($0.lowercased())
        }
    }

    func choice<Choice: CaseIterable & RawRepresentable<String>>(_ key: String) throws -> Choice? {
        try word(key, expected: Choice.allCases.map(\.rawValue).joined(separator: " or ")) { Choice(rawValue: $0) }
    }

    func milliseconds(_ key: String) throws -> Int64? {
        try read(key) { try DurationParser.milliseconds(try Self.scalar($0), flag: key) }
    }

    func cronExpression(_ key: String) throws -> String? {
        try read(key) { try Schedule(try Self.scalar($0)).description }
    }

    /// A list is taken as it is. A string is split like a service's `command`, unless a shell runs it.
    func command(_ key: String, inShell: Bool = false) throws -> [String]? {
        try read(key) { (member: Value) -> [String] in
            if let list = member.list { return try list.map(Self.scalar) }
            let line: String = try Self.scalar(member)
            if inShell { return ["/bin/sh", "-c", line] }
            return line.isEmpty && key == "entrypoint" ? [] : try CommandParser.words(line, key)
        }
    }

    /// A map, or a list of `NAME=VALUE`.
    func variables(_ key: String) throws -> [String: String]? {
        try read(key) { (member: Value) -> [String: String] in
            var all: [String: String] = [:]
            for (name, value) in member.map?.entries ?? [] { all[name] = try Self.scalar(value) }
            for item in member.map == nil ? member.list ?? [member] : [] {
                let pair: String = try Self.scalar(item)
                guard let sign = pair.utf8.firstIndex(of: UInt8(ascii: "=")) else {
                    throw CLIError.usage("expected NAME=VALUE")
                }
                all[String(utf8: pair.utf8[..<sign])] = String(utf8: pair.utf8[sign...].dropFirst())
            }
            return all
        }
    }

    private func word<Result>(_ key: String, expected: String, _ parse: (String) -> Result?) throws -> Result? {
        try read(key) { (member: Value) -> Result in
            let text: String = try Self.scalar(member)
            guard let result = parse(text) else {
                throw CLIError.usage("expected \(expected), got \(Validation.shown(text))")
            }
            return result
        }
    }

    static func scalar(_ value: Value) throws -> String {
        switch value.content {
        case .text(let text), .plain(let text): return text
        case .integer(let number): return "\(number)"
        case .bool(let flag): return "\(flag)"
        // YAML has already turned 1.10 into 1.1.
        case .number(let number):
            throw CLIError.usage("\(number) is not a whole number", hint: "put a string in quotes")
        case .null: throw CLIError.usage("a value is missing")
        case .list, .map: throw CLIError.usage("expected a single value, not a list or a map")
        }
    }
}
