// SPDX-License-Identifier: Apache-2.0
package import ArgumentParser

package struct ImportCommand: ParsableCommand {
    package init() {}

    package static let configuration = CommandConfiguration(
        commandName: "import", abstract: "Import apps from a Docker server or from Kubernetes manifests.",
        subcommands: [ImportDocker.self, ImportKube.self])
}
