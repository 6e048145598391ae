// SPDX-License-Identifier: Apache-2.0
package import ArgumentParser

package struct AdminLogInspect: DaemonVerb {
    package static let configuration = CommandConfiguration(
        commandName: "inspect", abstract: "Show what the log holds: segments, terms, memberships, records.",
        discussion: """
            Reads the files of a stopped daemon, or a copy of its data directory. With -o
            name the segment files.

            Examples:
              hivemind admin log inspect
              hivemind admin log inspect --data-dir /mnt/copy --records 20
              hivemind admin log inspect -o json
            """)

    @Option(help: ArgumentHelp("List the newest records, this many (default 0).", valueName: "n"))
    package var records = 0
    @OptionGroup(title: "Common") package var options: OfflineOptions

    package init() {}

    package func validate() throws {
        guard (0...1_000_000).contains(records) else {
            throw ValidationError("--records \(records) is not in 0 to 1000000")
        }
    }
}
