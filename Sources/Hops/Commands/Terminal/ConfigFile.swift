// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import HopsFiles
internal import HopsModel

extension Settings {
    /// Sets entries of `~/.hops/config`, or removes those whose value is nil. All other lines stay.
    public static func updateConfig(_ changes: [String: String?]) throws {
        try Files.ensureDirectory(directory())
        let path = try directory() + "/config"
        let old = Files.exists(path) ? try Files.userText(path).trimmed : ""
        var lines = (old.isEmpty ? [] : old.splitBytes(at: "\n", omittingEmpty: false)).filter { line in
            changes[String(line.prefix { $0 != ":" && $0 != "=" }).trimmed.replacingBytes("-", with: "_")] == nil
        }
        lines += changes.compactMap { key, value in value.map { "\(key): \($0)" } }.sorted()
        try Files.write(path, mode: 0o600) { try $0.write(lines.map { $0 + "\n" }.joined()) }
    }
}
