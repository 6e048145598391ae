// SPDX-License-Identifier: Apache-2.0
package import ArgumentParser

package struct AdminLogVerify: DaemonVerb {
    package static let configuration = CommandConfiguration(
        commandName: "verify", abstract: "Check the Raft log for corruption.",
        discussion: """
            Checks every byte of the log and exits with code 1 if it is damaged. An
            incomplete last record does not count as damage: a crash can leave one, and the
            daemon removes it at its next start.

            Examples:
              hivemind admin log verify
              hivemind admin log verify --data-dir /mnt/copy -o json
            """)

    @OptionGroup(title: "Common") package var options: OfflineOptions

    package init() {}
}
