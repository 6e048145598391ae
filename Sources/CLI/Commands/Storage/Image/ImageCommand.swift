// SPDX-License-Identifier: Apache-2.0
package import ArgumentParser

package struct ImageCommand: ParsableCommand {
    package init() {}

    package static let configuration = CommandConfiguration(
        commandName: "image", abstract: "Manage and scan images.",
        subcommands: [
            ImagePull.self, ImageList.self, ImageInspect.self, ImageHistory.self, ImageTag.self, ImagePush.self,
            ImageSave.self, ImageImport.self, ImageRemove.self, ImagePrune.self, ImageLogin.self,
            ImageLogout.self, ImageOutdated.self, ImageScanCommand.self, ImageSBOM.self,
            ImageScanner.self,
        ])
}

package struct RegistryCommand: ParsableCommand {
    package init() {}

    package static let configuration = CommandConfiguration(
        commandName: "registry", abstract: "Manage the cluster's logins to image registries.",
        subcommands: [ImageLogin.self, ImageLogout.self, RegistryList.self])
}
