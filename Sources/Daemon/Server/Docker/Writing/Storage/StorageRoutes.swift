// SPDX-License-Identifier: Apache-2.0
internal import APIModel
package import Builds
package import DaemonSupport
package import DockerReading

package enum StorageRoutes {
    package static func routes(
        _ catalog: ContainerCatalog, logins: ClientLogins, builder: Builder, _ configuration: DaemonConfiguration
    ) -> [DockerRoute] {
        let images: DockerImages = DockerImages(catalog)
        let importer: ImageImport = ImageImport(images: images, configuration: configuration)
        let groups: [[DockerRoute]] = [
            SystemRoutes(catalog: catalog, dataDirectory: configuration.dataDirectory).routes,
            ImageRoutes(images: images).routes,
            RegistryRoutes(images: images, logins: logins, importer: importer).routes,
            VolumeRoutes(volumes: DockerVolumes(catalog)).routes,
            BuildKitRoutes(images: images, builder: builder).routes,
            [
                DockerRoute(
                    "POST", "/build", .write, .image,
                    handler: ClassicBuild(images: images, configuration: configuration, builder: builder).reply)
            ],
        ]
        return groups.flatMap { $0 }
    }
}
