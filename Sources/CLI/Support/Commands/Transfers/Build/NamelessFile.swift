// SPDX-License-Identifier: Apache-2.0
package import APIClient
internal import Glibc

/// A file for what is put together here to be sent. It has no name: however the command ends, nothing stays.
package final class NamelessFile: Sendable {
    package let descriptor: Int32

    /// For a request that is sent while this lives.
    var path: String { "/dev/fd/\(descriptor)" }

    package init() throws(CLIError) {
        let file = try TemporaryFile("image")
        descriptor = open(file.path, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0o600)
        let number = errno
        file.remove()
        guard descriptor >= 0 else { throw Self.fault(number) }
    }

    // Nobody's descriptor is -1.
    deinit { close(descriptor) }

    package func write(_ bytes: [UInt8], at offset: Int64) throws(CLIError) {
        var done = 0
        while done < bytes.count {
            let count = bytes.withUnsafeBytes { all in
                pwrite(descriptor, all.baseAddress.map { $0 + done }, all.count - done, off_t(offset) + off_t(done))
            }
            if count < 0, errno == EINTR { continue }
            guard count > 0 else { throw Self.fault(errno) }
            done += count
        }
    }

    static func fault(_ number: Int32) -> CLIError {
        CLIError(
            .general, "cannot assemble the image: \(errorText(number))",
            hint: "use a temporary directory with enough disk space, such as TMPDIR=/var/tmp")
    }
}
