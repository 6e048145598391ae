// SPDX-License-Identifier: Apache-2.0
package import ArgumentParser

package struct ClusterSnapshotRestore: DaemonVerb {
    package static let configuration = CommandConfiguration(
        commandName: "restore", abstract: "Restore a single-node cluster from a snapshot.",
        discussion: """
            The data directory must be empty. FILE is NAME.sqlite, with NAME.manifest in
            the same directory, as written by `cluster backup snapshot create`. The new
            cluster gets a new id. Its index starts 1,000,000 higher, so clients cannot
            confuse its events with those of the old cluster. If the restore is
            interrupted, run it again.

            Example:
              sudo hivemind cluster backup snapshot restore /backup/00000000000000004711-3-5f2a91c0.sqlite
            """)

    @Argument(help: "Snapshot file (NAME.sqlite).", completion: .file(extensions: ["sqlite"]))
    package var file: String
    @OptionGroup package var choice: RestoreOptions
    @OptionGroup(title: "Common") package var options: OfflineOptions

    package init() {}
}
