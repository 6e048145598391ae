// SPDX-License-Identifier: Apache-2.0
package import ArgumentParser

package struct VolumeCommand: ParsableCommand {
    package init() {}

    package static let configuration = CommandConfiguration(
        commandName: "volume", abstract: "Manage volumes.",
        subcommands: [
            VolumeCreate.self, VolumeList.self, VolumeInfo.self, VolumeListFiles.self, VolumePutFile.self,
            VolumeDeleteFile.self,
            VolumeBackup.self,
            VolumeRestore.self, VolumeImport.self, VolumeMove.self, VolumeRename.self, VolumeClone.self,
            VolumeStandby.self, VolumeFailover.self, VolumeDelete.self,
            VolumePrune.self,
        ])
}
