// SPDX-License-Identifier: Apache-2.0
package import Model
package import Store

// Releases up to 0.3.0 did not record who owns a volume.
extension StateView {
    /// A volume without a record belongs to a project that mounts it and is named like it.
    func inferredOrigin(of volume: VolumeRow) throws -> VolumeOrigin {
        let projects = try volume.users.filter { volume.key.name.hasPrefix("\($0)-") }.compactMap { name -> AppRow? in
            let key = volume.key.sibling(name)
            return try services(of: key).contains(where: \.spec.isOfComposeFile) ? try app(key) : nil
        }
        let owner =
            projects.first { $0.createdAt == volume.createdAt }
            ?? projects.max { $0.key.name.count < $1.key.name.count }
        return VolumeOrigin(createdAt: volume.createdAt, project: owner?.key.name)
    }

    /// The volumes that a project owns only by mounting them. That evidence ends with its app.
    package func unrecordedOrigins(of app: ObjectKey) throws -> [ObjectKey: VolumeOrigin] {
        let specs = try services(of: app).map(\.spec).filter(\.isOfComposeFile)
        var origins: [ObjectKey: VolumeOrigin] = [:]
        for row in try volumes(named: Set(specs.flatMap(\.volumeNames)), in: app.namespace)
        where try recordedOrigin(of: row) == nil {
            let origin = try inferredOrigin(of: row)
            if origin.project == app.name { origins[row.key] = origin }
        }
        return origins
    }
}
