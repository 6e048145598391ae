// SPDX-License-Identifier: Apache-2.0
package import ArgumentParser

package struct AdminLogVerify: DaemonVerb {
    package static let configuration = CommandConfiguration(
        commandName: "verify", abstract: "Check every byte of the log; ends with 1 if it is damaged.",
        discussion: """
            An unfinished last record is no damage: a crash leaves it, and the next start
            cuts it off.

            Examples:
              hivemind admin log verify
              hivemind admin log verify --data-dir /mnt/copy -o json
            """)

    @OptionGroup(title: "Common") package var options: OfflineOptions

    package init() {}
}
