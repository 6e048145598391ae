// SPDX-License-Identifier: Apache-2.0

/// Which files make a project when none is named.
enum ProjectFiles {
    private static let names = ["compose.yaml", "compose.yml", "docker-compose.yml", "docker-compose.yaml"]
    private static let overrides = [
        "compose.override.yml", "compose.override.yaml", "docker-compose.override.yml", "docker-compose.override.yaml",
    ]

    /// The first file by name, here or in the nearest parent that has one, and the override beside it.
    static func find(from directory: String, _ files: FileAccess, _ findings: inout Findings) -> [String] {
        var directory = directory
        while true {
            let found = existing(names, in: directory, files)
            if let first = found.first {
                let overrides = existing(overrides, in: directory, files)
                for (used, others) in [(first, found.dropFirst()), (overrides.first ?? "", overrides.dropFirst())] {
                    for other in others {
                        findings.note(
                            .ignored, "`\(other)` is ignored because `\(used)` also exists", key: Trail(), at: nil)
                    }
                }
                return [first] + overrides.prefix(1)
            }
            guard directory != "/" else { return [] }
            directory = PathText.directory(of: directory)
        }
    }

    static func find(ofEnvironment name: String, in directory: String, _ files: FileAccess) -> (String?, String?) {
        let own: [String] = names.map { $0.replacing(".y", with: ".\(name).y") }
        return (existing(own, in: directory, files).first, existing([".env.\(name)"], in: directory, files).first)
    }

    private static func existing(_ names: [String], in directory: String, _ files: FileAccess) -> [String] {
        names.map { PathText.absolute($0, from: directory) }.filter { files.kind($0) == .file }
    }
}
