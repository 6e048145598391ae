// SPDX-License-Identifier: Apache-2.0

/// `docker import rootfs.tar NAME`. Here `import` brings apps, so only what is a file or one of Docker's flags is taken for that. Pure.
enum DockerImport {
    private static let flags: Set<String> = ["-c", "--change", "-m", "--message", "--platform"]
    private static let manifests = [".yaml", ".yml", ".json"]

    /// - Parameter words: behind `hivemind`.
    /// - Returns: nil for other command lines.
    static func translated(_ words: [String]) -> [String]? {
        guard words.first == "import", words.count > 1 else { return nil }
        let next = words[1]
        let flag = next.split(separator: "=", maxSplits: 1).first.map { String($0) } ?? ""
        let isFile =
            !next.hasPrefix("-") && (next.contains(".") || next.contains("/"))
            && !manifests.contains { next.hasSuffix($0) }
        guard next == "-" || isFile || flags.contains(flag) else { return nil }
        return ["image"] + words
    }
}
