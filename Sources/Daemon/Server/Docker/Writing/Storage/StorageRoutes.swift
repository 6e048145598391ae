// SPDX-License-Identifier: Apache-2.0
internal import APIModel
package import DaemonSupport
package import DockerReading
internal import FoundationEssentials

package enum StorageRoutes {
    /// Also deletes the files of builds that a crash interrupted.
    package static func routes(_ catalog: ContainerCatalog, logins: ClientLogins, _ configuration: DaemonConfiguration)
        -> [DockerRoute]
    {
        try? FileManager.default.removeItem(atPath: Workspace.root(configuration))
        let images: DockerImages = DockerImages(catalog)
        let importer: ImageImport = ImageImport(images: images, configuration: configuration)
        let groups: [[DockerRoute]] = [
            SystemRoutes(catalog: catalog, dataDirectory: configuration.dataDirectory).routes,
            ImageRoutes(images: images).routes,
            RegistryRoutes(images: images, logins: logins, importer: importer).routes,
            VolumeRoutes(volumes: DockerVolumes(catalog)).routes,
            [
                DockerRoute(
                    "POST", "/build", .write, .image,
                    handler: ImageBuild(images: images, configuration: configuration).reply)
            ],
        ]
        return groups.flatMap { $0 }
    }
}
