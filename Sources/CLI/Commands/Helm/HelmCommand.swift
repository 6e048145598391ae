// SPDX-License-Identifier: Apache-2.0
package import ArgumentParser

extension ArgumentHelp {
    static var release: Self { Self("Name of the release.", valueName: "release") }
}

package struct HelmCommand: ParsableCommand {
    package init() {}

    package static let configuration: CommandConfiguration = CommandConfiguration(
        commandName: "helm", abstract: "Install and manage Helm charts.",
        subcommands: [
            HelmInstall.self, HelmUpgrade.self, HelmRollback.self, HelmUninstall.self, HelmList.self, HelmStatus.self,
            HelmHistory.self, HelmGet.self,
        ])

    /// Rewrites Helm's `--dry-run=MODE`, because a flag cannot have an optional value.
    package static func translated(_ words: [String]) -> [String] {
        guard words.first == "helm" else { return words }
        return words.compactMap { (word: String) -> String? in
            switch word {
            case "--dry-run=client", "--dry-run=server", "--dry-run=true": "--dry-run"
            case "--dry-run=none", "--dry-run=false": nil
            default: word
            }
        }
    }
}
