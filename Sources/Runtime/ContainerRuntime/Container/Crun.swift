// SPDX-License-Identifier: Apache-2.0
internal import Programs

/// crun starts containers and commands in about half of runc's time.
enum Crun {
    /// Debian 12 has 1.8. Older versions are not tested.
    private static let versionMin: [Int] = [1, 8]

    /// Blocks the thread.
    /// - Returns: nil where it is missing or cannot run.
    static func find() -> String? {
        // It rejects a machine that has controllers in both versions of cgroups.
        let controllers: String = readText("\(CgroupFacts.root)/unified/cgroup.controllers") ?? ""
        guard controllers.allSatisfy(\.isWhitespace), let path = try? ContainerdProcess.find("crun", package: "crun"),
            let outcome = try? ProgramStart(path, ["--version"], environment: [:]).run(
                bytesMax: 100, within: .seconds(10))
        else { return nil }
        let version: [Int] = outcome.text.split { !$0.isNumber }.prefix(2).compactMap { Int($0) }
        return outcome.status != 0 || version.lexicographicallyPrecedes(versionMin) ? nil : path
    }
}
