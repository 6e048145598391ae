// SPDX-License-Identifier: Apache-2.0
package import ArgumentParser

package struct ImageCommand: ParsableCommand {
    package init() {}

    package static let configuration = CommandConfiguration(
        commandName: "image", abstract: "Manage images and registry logins.",
        subcommands: [
            ImagePull.self, ImageList.self, ImageInspect.self, ImageHistory.self, ImageTag.self, ImagePush.self,
            ImageSave.self, ImageImport.self, ImageRemove.self, ImagePrune.self, ImageLogin.self,
            ImageLogout.self, ImageLogins.self, ImageScanCommand.self, ImageScans.self, ImageSBOM.self,
            ImageScanner.self,
        ])
}
