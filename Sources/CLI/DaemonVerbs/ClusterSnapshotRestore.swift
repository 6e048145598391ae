// SPDX-License-Identifier: Apache-2.0
package import ArgumentParser

package struct ClusterSnapshotRestore: DaemonVerb {
    package static let configuration = CommandConfiguration(
        commandName: "restore", abstract: "Make a cluster of one out of a snapshot, in an empty data directory.",
        discussion: """
            FILE is NAME.sqlite with NAME.manifest beside it, as `cluster snapshot save`
            leaves them. The new cluster has an id of its own, and its index begins
            1,000,000 higher, so that nobody takes its events for those of the old one.
            Interrupted, run it again.

            Example:
              sudo hivemind cluster snapshot restore /backup/00000000000000004711-3-5f2a91c0.sqlite
            """)

    @Argument(help: "The snapshot, NAME.sqlite.", completion: .file(extensions: ["sqlite"]))
    package var file: String
    @OptionGroup package var choice: RestoreOptions
    @OptionGroup(title: "Common") package var options: OfflineOptions

    package init() {}
}
