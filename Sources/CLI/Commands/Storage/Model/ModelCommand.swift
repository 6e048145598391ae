// SPDX-License-Identifier: Apache-2.0
package import ArgumentParser

package struct ModelCommand: ParsableCommand {
    package init() {}

    package static let configuration = CommandConfiguration(
        commandName: "model", abstract: "Download and serve AI models.",
        subcommands: [
            ModelSearch.self, ModelCollectionCommand.self, ModelInfo.self, ModelRefresh.self, ModelInstall.self,
            ModelList.self, ModelVerify.self, ModelExport.self,
            ModelUsage.self, ModelCancel.self, ModelRemove.self, ModelPrune.self, ModelServeInit.self,
            ModelServeValidate.self, ModelServeApply.self, ModelServeDiff.self, ModelServeStatus.self,
            ModelServeCall.self, ModelServeActivate.self, ModelServeDeactivate.self, ModelServePromote.self,
            ModelServeDelete.self,
        ])
}
