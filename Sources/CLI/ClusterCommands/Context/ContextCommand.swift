// SPDX-License-Identifier: Apache-2.0
internal import ArgumentParser

struct ContextCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "context", abstract: "Keep the clusters you talk to.",
        subcommands: [
            ContextAdd.self, ContextUse.self, ContextShow.self, ContextList.self, ContextRemove.self,
            ContextExport.self,
        ])
}
