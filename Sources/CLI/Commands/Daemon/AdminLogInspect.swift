// SPDX-License-Identifier: Apache-2.0
package import ArgumentParser

package struct AdminLogInspect: DaemonVerb {
    package static let configuration = CommandConfiguration(
        commandName: "info", abstract: "Show the contents of the Raft log.",
        discussion: """
            Shows segments, terms, memberships and records. Reads the data directory of a
            stopped daemon, or a copy of it. `-o name` prints only the segment files.

            Examples:
              hivemind admin log inspect
              hivemind admin log inspect --data-dir /mnt/copy --records 20
              hivemind admin log inspect -o json
            """, aliases: ["inspect"])

    @Option(help: ArgumentHelp("Number of most recent records to list.", valueName: "n"))
    package var records = 0
    @OptionGroup(title: "Common") package var options: OfflineOptions

    package init() {}

    package func validate() throws {
        guard (0...1_000_000).contains(records) else {
            throw ValidationError("invalid --records \(records): expected 0 to 1000000")
        }
    }
}
