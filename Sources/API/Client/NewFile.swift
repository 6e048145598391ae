// SPDX-License-Identifier: Apache-2.0
internal import Glibc

/// A file that is there whole or not at all, for its owner only.
package final class NewFile {
    /// Makes an error of what could not be done (`make`, `write`…), with which path, and errno.
    package typealias Fault = (_ verb: String, _ path: String, _ number: Int32) -> CLIError

    private let path: String
    private let temporary: String
    private let descriptor: Int32
    private let fault: Fault

    package init(_ path: String, fault: @escaping Fault) throws(CLIError) {
        self.path = path
        self.fault = fault
        temporary = "\(path).\(getpid()).part"
        // A process that died may have had the same number.
        unlink(temporary)
        descriptor = open(temporary, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0o600)
        guard descriptor >= 0 else { throw fault("make", path, errno) }
    }

    // After an init that threw there is nothing to close, and nobody's descriptor is -1.
    deinit { close(descriptor) }

    package func write(_ bytes: [UInt8]) throws(CLIError) {
        var rest = bytes[...]
        while !rest.isEmpty {
            let count = rest.withUnsafeBytes { Glibc.write(descriptor, $0.baseAddress, $0.count) }
            if count < 0, errno == EINTR { continue }
            guard count > 0 else { throw fault("write", path, errno) }
            rest = rest.dropFirst(count)
        }
    }

    /// Puts it in the place of what was there.
    package func finish() throws(CLIError) {
        guard fsync(descriptor) == 0 else { throw fault("write", path, errno) }
        guard rename(temporary, path) == 0 else { throw fault("make", path, errno) }
        let parent = String(path[..<(path.lastIndex(of: "/") ?? path.startIndex)])
        let directory = open(parent.isEmpty ? "/" : parent, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        guard directory >= 0 else { throw fault("open", parent, errno) }
        defer { close(directory) }
        guard fsync(directory) == 0 else { throw fault("sync", parent, errno) }
    }

    package func discard() { unlink(temporary) }
}
