// SPDX-License-Identifier: Apache-2.0
package import ArgumentParser
internal import Console

package struct ClusterRecover: DaemonVerb {
    package static let configuration = CommandConfiguration(
        commandName: "recover", abstract: "Recover a cluster that has permanently lost quorum.",
        discussion: """
            Turns one surviving node into a new single-node cluster. Stop its daemon first.
            Run --dry-run on every surviving node and choose the node with the highest last
            entry: compare the term first, then the index.

            Changes that did not reach this node are lost. All data on this node is
            kept, and apps are not affected. The data directory is backed up first.

            Running nodes that joined with a token rejoin the new cluster automatically.
            Members from a peer list are rejected: empty their data directories and add
            them again. If the recovery is interrupted, run it again.

            It also upgrades a cluster that is too old for a rolling upgrade: stop all
            daemons, install this version, run it on one node, and start all daemons.

            Examples:
              hivemind cluster recover --dry-run
              sudo hivemind cluster recover --yes
            """)

    @Flag(help: "Show this node's last log entry and members without changing anything.")
    package var dryRun = false
    @Flag(name: .yes, help: .skipPrompt)
    package var yes = false
    @Option(
        "File with the recovery code, or - for standard input. Needed if this node does not have the cluster's "
            + "key.", valueName: "file", completion: .file())
    package var recoveryCodeFile: String?
    @Flag(help: "Read the recovery code from standard input.")
    package var recoveryCodeStdin: Bool = false
    @OptionGroup(title: "Common") package var options: OfflineOptions

    package init() {}

    package mutating func validate() throws {
        recoveryCodeFile = try SecretFlags.path("recovery-code", file: recoveryCodeFile, stdin: recoveryCodeStdin)
    }
}
