// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import Console
internal import FoundationEssentials
internal import Glibc
internal import Idioms
internal import Programs

/// Finds the programs named `hivemind-NAME` and `mllm-NAME` in the user's plugin directory and in PATH.
struct Plugins: Sendable {
    struct Plugin: Encodable, Sendable {
        var name: String
        var path: String
        /// Why the plugin is never run.
        var warning: String?
    }

    /// Hivemind's own programs.
    static let reserved: Set<String> = ["log", "fleet"]

    /// Where `plugin install` puts plugins; nil without a home directory.
    let directory: String?
    private let directories: [String]
    /// The program's own name comes first.
    let prefixes: [String]

    init(_ terminal: Terminal) {
        directory = ContextFile(terminal).directory.map { "\($0)/plugins" }
        let path: [String] = (terminal.setting("PATH") ?? "").split(separator: ":").map { String($0) }
        directories = [directory].compactMap { $0 } + path
        prefixes = Output.program == "mllm" ? ["mllm-", "hivemind-"] : ["hivemind-", "mllm-"]
    }

    static func isName(_ name: String) -> Bool {
        (1...64).contains(name.utf8.count) && name.first != "-" && !reserved.contains(name)
            && name.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || $0 == "-" || $0 == "_") }
    }

    /// The plugin with the longest name that the first words spell: `db dump` prefers `db-dump` to `db`.
    func find(_ words: [String]) -> (path: String, arguments: [String])? {
        let names: ArraySlice<String> = words.prefix(4).prefix(while: Self.isName)
        for count in names.indices.map({ $0 + 1 }).reversed() {
            if let path = path(of: names.prefix(count).joined(separator: "-")) {
                return (path, Array(words.dropFirst(count)))
            }
        }
        return nil
    }

    /// In the order of the search.
    func all() -> [Plugin] {
        var plugins: [Plugin] = []
        // /bin is often a link to /usr/bin.
        var seen: Set<String> = []
        for directory in directories where seen.insert(Self.resolved(directory)).inserted {
            // PATH may name directories that do not exist or cannot be read.
            let files: [String] = directoryEntries(directory)
            for file in files.sorted() {
                guard let prefix = prefixes.first(where: { file.hasPrefix($0) }) else { continue }
                var plugin: Plugin = Plugin(name: String(file.dropFirst(prefix.count)), path: "\(directory)/\(file)")
                guard Self.isName(plugin.name), Self.isFile(plugin.path) else { continue }
                plugin.warning = warning(about: plugin)
                plugins.append(plugin)
            }
        }
        return plugins
    }

    func path(of name: String) -> String? {
        directories.lazy.flatMap { directory in prefixes.map { "\(directory)/\($0)\(name)" } }
            .first { Self.isFile($0) && access($0, X_OK) == 0 }
    }

    private func warning(about plugin: Plugin) -> String? {
        if access(plugin.path, X_OK) != 0 { return "not executable" }
        if PluginLaunch.isBuiltIn(plugin.name) { return "hidden by a built-in command" }
        return path(of: plugin.name).flatMap { $0 == plugin.path ? nil : "hidden by \($0)" }
    }

    static func isFile(_ path: String) -> Bool {
        (try? FileManager.default.attributesOfItem(atPath: resolved(path)))?[.type] as? FileAttributeType
            == .typeRegular
    }

    static func resolved(_ path: String) -> String { realPath(path) ?? path }
}
