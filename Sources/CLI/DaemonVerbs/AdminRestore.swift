// SPDX-License-Identifier: Apache-2.0
package import ArgumentParser

package struct AdminRestore: DaemonVerb {
    package static let configuration = CommandConfiguration(
        commandName: "restore", abstract: "Make a cluster out of a backup, in an empty data directory.",
        discussion: """
            For the day on which all machines are lost. Works without a daemon, on one
            machine, which becomes the only member; every byte of the file is checked
            first. Apps, volumes, configs and tokens are as they were; the other nodes of
            the old cluster are down, their tasks run here until other machines join with a
            new token. The recovery code opens the cluster's authority, so that contexts go
            on. Interrupted, run it again.

            Examples:
              hivemind admin restore cluster.backup --dry-run
              sudo hivemind admin restore cluster.backup --node alpha --recovery-code-file code.txt
            """)

    @Argument(help: "What `admin backup` wrote.", completion: .file())
    package var file: String
    @Flag(help: "Check the file, show what is in it and change nothing.")
    package var dryRun = false
    @OptionGroup package var choice: RestoreOptions
    @OptionGroup(title: "Common") package var options: OfflineOptions

    package init() {}
}
