// SPDX-License-Identifier: Apache-2.0
package import ArgumentParser

package struct ContextCommand: ParsableCommand {
    package init() {}

    package static let configuration = CommandConfiguration(
        commandName: "context", abstract: "Manage connections to remote clusters.",
        subcommands: [
            ContextAdd.self, ContextUse.self, ContextShow.self, ContextList.self, ContextRemove.self,
            ContextSet.self, ContextExport.self,
        ])
}
