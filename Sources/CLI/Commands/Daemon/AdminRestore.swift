// SPDX-License-Identifier: Apache-2.0
package import ArgumentParser

package struct AdminRestore: DaemonVerb {
    package static let configuration = CommandConfiguration(
        commandName: "restore", abstract: "Restore a cluster from a backup.",
        discussion: """
            Use this command when all nodes are lost. Run it on one machine, with an empty
            data directory and no daemon running. That machine becomes the only member.
            The whole backup file is verified first.

            Apps, volumes, configs and tokens are restored as they were. The other nodes of
            the old cluster are marked down, and their tasks run on this node until other
            machines join with a new token. The recovery code unlocks the cluster's
            certificate authority (CA), so existing contexts keep working. If the restore
            is interrupted, run it again.

            Examples:
              hivemind admin restore cluster.backup --dry-run
              sudo hivemind admin restore cluster.backup --node alpha --recovery-code-file code.txt
            """)

    @Argument(help: "Backup file created by `cluster backup export`.", completion: .file())
    package var file: String
    @Flag(help: "Verify the backup and show its contents without restoring it.")
    package var dryRun = false
    @OptionGroup package var choice: RestoreOptions
    @OptionGroup(title: "Common") package var options: OfflineOptions

    package init() {}
}
