// SPDX-License-Identifier: Apache-2.0
package import ArgumentParser

package struct ClusterRecover: DaemonVerb {
    package static let configuration = CommandConfiguration(
        commandName: "recover", abstract: "Make a survivor a cluster of its own when the quorum is lost for ever.",
        discussion: """
            Works on the data directory of a stopped daemon. First look at every survivor
            with --dry-run and choose the one with the highest last entry: term first, then
            index. What only the lost members held is lost; all this survivor holds is
            kept, and the apps are not touched. The directory is backed up first. In a
            cluster formed from tokens the other nodes that are up go on in the new one by
            themselves; members from a list of peers are refused: empty their data
            directories and add them anew. Interrupted, run it again.

            Examples:
              hivemind cluster recover --dry-run
              sudo hivemind cluster recover --yes
            """)

    @Flag(help: "Show what this survivor holds and change nothing.")
    package var dryRun = false
    @Flag(name: [.customShort("y"), .long], help: "Do not ask.")
    package var yes = false
    @Option(
        help: ArgumentHelp(
            "File with the recovery code, - for standard input: for a survivor that does not hold the cluster's key.",
            valueName: "file"), completion: .file())
    package var recoveryCodeFile: String?
    @OptionGroup(title: "Common") package var options: OfflineOptions

    package init() {}
}
