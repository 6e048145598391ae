// SPDX-License-Identifier: Apache-2.0
package import Model

/// A submodule of a commit.
package struct Submodule: Hashable, Sendable {
    package var path: String
    package var commit: String
    /// As written in `.gitmodules`.
    package var url: String?
    /// It has `update = none`, so `git submodule update` skips it too.
    package var isDisabled: Bool = false

    /// - Parameters:
    ///   - gitlinks: entries of `git ls-tree -r -z`.
    ///   - settings: `.gitmodules` as `git config --list -z` prints it.
    package static func all(gitlinks: String, settings: String) -> [Submodule] {
        func halves(_ text: String, at separator: Unicode.Scalar) -> [String] {
            text.unicodeScalars.split(separator: separator, maxSplits: 1).map { String(Substring($0)) }
        }
        func records(_ text: String) -> [String] {
            text.utf8.split(separator: 0).map { String(decoding: $0, as: UTF8.self) }
        }
        var values: [String: String] = [:]
        var sections: [String: Substring] = [:]
        for pair in records(settings).map({ halves($0, at: "\n") }) where pair.count == 2 {
            values[pair[0]] = pair[1]
            if pair[0].hasPrefix("submodule."), pair[0].hasSuffix(".path") { sections[pair[1]] = pair[0].dropLast(5) }
        }
        return records(gitlinks).compactMap { (entry: String) -> Submodule? in
            let parts: [String] = halves(entry, at: "\t")
            guard parts.count == 2, let commit: String = parts[0].split(separator: " ").last.map(String.init),
                Branches.isCommit(commit)
            else { return nil }
            guard let section: Substring = sections[parts[1]] else { return Submodule(path: parts[1], commit: commit) }
            return Submodule(
                path: parts[1], commit: commit, url: values["\(section).url"],
                isDisabled: values["\(section).update"] == "none")
        }
    }
}

extension GitURL {
    /// The address of one of this repository's submodules.
    /// - Parameters:
    ///   - written: in `.gitmodules`. A relative one starts at this address.
    ///   - root: the source's repository.
    package func submodule(at written: String, root: GitURL) throws(Problem) -> GitURL {
        let isRelative: Bool = written.hasPrefix("./") || written.hasPrefix("../")
        let url: GitURL = try GitURL(isRelative ? try resolve(written) : written)
        guard url.scheme != .file || scheme == .file else {
            throw Problem(
                .forbidden, "a repository on a server may not have a submodule on the node's file system",
                hint: "use an https or a relative URL in .gitmodules")
        }
        // A user who can push chooses this address, and git's errors quote the answers of servers that only the node can reach.
        guard url.scheme != .http || ![.https, .ssh].contains(root.scheme) else {
            throw Problem(
                .forbidden, "a repository that is read through https or ssh may not have a submodule on plain http",
                hint: "use an https or a relative URL in .gitmodules")
        }
        // Developers write ssh addresses, while a source often has a token for the same server.
        guard url.scheme == .ssh, [.https, .http].contains(root.scheme), url.host == root.host else { return url }
        return try GitURL("\(root.origin)/\(url.parts.path.drop { $0 == "/" })")
    }

    private var host: Substring { origin.dropFirst(scheme.rawValue.count + 3).prefix { $0 != ":" } }

    /// `server` includes the character that separates it from the path.
    private var parts: (server: Substring, path: Substring) {
        let start: Int = text.hasPrefix("\(scheme.rawValue)://") ? scheme.rawValue.count + 3 : 0
        let separator: Character = start == 0 && scheme == .ssh ? ":" : "/"
        let count: Int = start + text.dropFirst(start).prefix { $0 != separator }.count + 1
        return (text.prefix(count), text.dropFirst(count))
    }

    private func resolve(_ relative: String) throws(Problem) -> String {
        let (server, path): (Substring, Substring) = parts
        var names: [Substring] = path.split(separator: "/")
        for name in relative.split(separator: "/") where name != "." {
            if name != ".." {
                names.append(name)
            } else if names.popLast() == nil {
                throw Problem(.badRequest, "its relative URL leaves the server", hint: "correct it in .gitmodules")
            }
        }
        let separator: String = server.hasSuffix("/") || server.hasSuffix(":") ? "" : "/"
        return server + separator + (path.hasPrefix("/") ? "/" : "") + names.joined(separator: "/")
    }
}
