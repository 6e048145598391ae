// SPDX-License-Identifier: Apache-2.0
internal import Glibc
internal import HopsFiles
internal import HopsModel

/// Writes the body of a request to a file. An incomplete file is removed.
final class Upload: BodyReceiver {
    /// An upload must not take the space that the catalog and the online store need to work.
    private static let reserveBytes: UInt64 = 16 << 20

    private let begin: () throws -> (path: String, finish: () throws -> FileReference)
    private var file: (path: String, descriptor: Int32, finish: () throws -> FileReference)?
    private var isComplete = false

    init(begin: @escaping () throws -> (path: String, finish: () throws -> FileReference)) { self.begin = begin }

    deinit {
        guard let file else { return }
        close(file.descriptor)
        if !isComplete { Files.remove(file.path) }
    }

    func receive(_ bytes: [UInt8]) throws {
        let descriptor = try opened().descriptor
        var disk = statvfs()
        if fstatvfs(descriptor, &disk) == 0, disk.f_blocks > 0,
            UInt64(disk.f_bavail) * UInt64(disk.f_frsize) < Self.reserveBytes
        {
            throw Files.error("store the upload", number: ENOSPC)
        }
        let writer = FileWriter(descriptor, name: "the upload")
        try writer.write(bytes)
        try writer.flush()
    }

    func finish() throws -> WebResponse {
        let reference = try opened().finish()
        isComplete = true
        return WebResponse(json: try Value(encoding: reference))
    }

    private func opened() throws -> (path: String, descriptor: Int32, finish: () throws -> FileReference) {
        if let file { return file }
        let (path, finish) = try begin()
        let descriptor = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0o600)
        guard descriptor >= 0 else { throw Files.error("store the upload") }
        file = (path, descriptor, finish)
        return (path, descriptor, finish)
    }
}
