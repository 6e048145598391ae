// SPDX-License-Identifier: Apache-2.0
internal import Model

extension StateView {
    /// Version 0.2.0 recorded no owners, but it named the files of a Compose project after the app.
    func unrecordedFiles(of app: ObjectKey) throws -> [FileKey] {
        var named: [FileKey] = []
        try forEachRelease(of: app) { release in
            named += release.services.filter { $0.labels["com.docker.compose.project"] != nil }
                .flatMap(\.fileKeys).filter { $0.isNamed(after: app) }
        }
        return named
    }
}
