// SPDX-License-Identifier: Apache-2.0
package import Console

/// Verifies a package as `cluster upgrade` does. A download exists only while `body` runs.
package func withVerifiedPackage(
    _ source: String, checksum: String?, _ output: Output, _ body: (_ path: String, _ name: String) async throws -> Void
) async throws {
    let key: ReleaseKey? = try ReleaseKey.find(nil, output.terminal)
    let file: PackageFile = try await PackageFile(source, checksum: checksum, key: key, output)
    defer { file.deleteDownload() }
    try await body(file.path, file.name)
}
