// SPDX-License-Identifier: Apache-2.0
package import APIClient
internal import Compose
internal import Console
internal import FoundationEssentials
internal import Model

/// What an image runs and how, from lines as a Dockerfile has them. Encoded, it is the `config` of an OCI image. Pure.
package struct ImageChanges: Hashable, Encodable, Sendable {
    package private(set) var command: [String]?
    package private(set) var entrypoint: [String]?
    package private(set) var environment: [String]?
    /// OCI has sets as objects whose values are empty.
    package private(set) var ports: [String: [String: String]]?
    package private(set) var volumes: [String: [String: String]]?
    package private(set) var labels: [String: String]?
    package private(set) var user: String?
    package private(set) var directory: String?

    private enum CodingKeys: String, CodingKey {
        case command = "Cmd"
        case entrypoint = "Entrypoint"
        case environment = "Env"
        case ports = "ExposedPorts"
        case volumes = "Volumes"
        case labels = "Labels"
        case user = "User"
        case directory = "WorkingDir"
    }

    /// Later lines change earlier ones.
    package init(_ lines: [String]) throws(CLIError) {
        for line in lines { try take(line) }
    }

    private mutating func take(_ line: String) throws(CLIError) {
        let parts = line.split(maxSplits: 1, whereSeparator: \.isWhitespace)
        let word = parts.first.map { $0.uppercased() } ?? ""
        var value = parts.count > 1 ? String(parts[1].drop(while: \.isWhitespace)) : ""
        while value.last?.isWhitespace == true { value.removeLast() }
        let known = ["CMD", "ENTRYPOINT", "ENV", "EXPOSE", "LABEL", "USER", "VOLUME", "WORKDIR"]
        guard known.contains(word) else {
            throw Self.fault(line, "unknown instruction", "use one of: \(known.joined(separator: ", "))")
        }
        guard !value.isEmpty else { throw Self.fault(line, "the instruction has no value", "use --change '\(word) …'") }
        switch word {
        case "CMD": command = try Self.program(value, line)
        case "ENTRYPOINT": entrypoint = try Self.program(value, line)
        case "ENV":
            var all = environment ?? []
            for (name, text) in try Self.pairs(value, line) {
                all.removeAll { $0.hasPrefix("\(name)=") }
                all.append("\(name)=\(text)")
            }
            environment = all
        case "EXPOSE":
            var all = ports ?? [:]
            for port in value.split(whereSeparator: \.isWhitespace) {
                for name in try Self.portNames(String(port), line) { all[name] = [:] }
            }
            ports = all
        case "LABEL":
            var all = labels ?? [:]
            for (name, text) in try Self.pairs(value, line) { all[name] = text }
            labels = all
        case "USER": user = value
        case "VOLUME":
            var paths = value.split(whereSeparator: \.isWhitespace).map { String($0) }
            if let words = try Self.list(value, line) { paths = words }
            var all = volumes ?? [:]
            for path in paths { all[path] = [:] }
            volumes = all
        default: directory = AbsolutePath.normalized(value.hasPrefix("/") ? value : "\(directory ?? "")/\(value)")
        }
    }

    /// A list is a program with its arguments; any other text is for a shell.
    private static func program(_ value: String, _ line: String) throws(CLIError) -> [String] {
        if let words = try list(value, line) { return words }
        return ["/bin/sh", "-c", value]
    }

    /// Nil for what is none. One in wrong quotes, which Docker hands to a shell, is an error.
    private static func list(_ value: String, _ line: String) throws(CLIError) -> [String]? {
        guard value.hasPrefix("["), value.hasSuffix("]") else { return nil }
        do { return try JSON.decodeExact([String].self, from: Data(value.utf8)) } catch {
            throw fault(line, "the list is not valid JSON", #"use double quotes: ["echo", "hello"]"#)
        }
    }

    private static func pairs(_ value: String, _ line: String) throws(CLIError) -> [(name: String, text: String)] {
        let words: CommandText.Words
        do throws(CommandText.Failure) { words = try CommandText.split(value) } catch {
            throw fault(line, "unclosed quote or bracket", "use the format NAME=\"a value\"")
        }
        guard words.dropped.isEmpty else {
            throw fault(
                line, "the character `\(words.dropped.prefix(1))` must be quoted", "use the format NAME=\"a value\"")
        }
        var pairs: [(name: String, text: String)] = []
        for word in words.words {
            guard let equals = word.firstIndex(of: "="), equals != word.startIndex else {
                throw fault(line, "expected NAME=VALUE, got `\(word)`", "use the format NAME=\"a value\"")
            }
            pairs.append((String(word[..<equals]), String(word[word.index(after: equals)...])))
        }
        return pairs
    }

    /// `80`, `53/udp` or `8000-8010`, each port with its protocol.
    private static func portNames(_ text: String, _ line: String) throws(CLIError) -> [String] {
        let parts = text.parts(between: "/").map { String($0) }
        let ends = parts[0].parts(between: "-").map { UInt16($0) ?? 0 }
        let kind = parts.count > 1 ? parts[1].lowercased() : "tcp"
        guard parts.count <= 2, ["tcp", "udp", "sctp"].contains(kind), ends.count <= 2, let first = ends.first,
            let last = ends.last, first > 0, first <= last
        else { throw fault(line, "`\(text)` is not a port", "use a value such as 8080, 53/udp or 8000-8010") }
        return (first...last).map { "\($0)/\(kind)" }
    }

    private static func fault(_ line: String, _ what: String, _ hint: String) -> CLIError {
        .usage("invalid --change `\(line)`: \(what)", hint: hint)
    }
}
