// SPDX-License-Identifier: Apache-2.0
package import ArgumentParser

package struct ImportCommand: ParsableCommand {
    package init() {}

    package static let configuration = CommandConfiguration(
        commandName: "import", abstract: "Bring apps from elsewhere.", subcommands: [ImportKube.self])
}
