// SPDX-License-Identifier: Apache-2.0
package import ArgumentParser

package struct NodeCommand: ParsableCommand {
    package init() {}

    package static let configuration = CommandConfiguration(
        commandName: "node", abstract: "Manage nodes.",
        subcommands: [
            NodeList.self, NodeAdd.self, NodeInfo.self, NodeLabel.self, NodeTaint.self, NodeRole.self, NodeCordon.self,
            NodeUncordon.self, NodeDrain.self, NodeSetAddress.self, NodeSetPublicAddress.self, NodeRemove.self,
        ])
}
