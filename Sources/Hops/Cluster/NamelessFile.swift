// SPDX-License-Identifier: Apache-2.0
internal import Glibc
public import HopsFiles

/// A temporary file that disappears with this object, or when the process is killed.
public final class NamelessFile {
    public let writer: FileWriter
    private let descriptor: Int32

    /// Only this process can open it.
    public var path: String { "/proc/self/fd/\(descriptor)" }

    public init(in directory: String = environmentValue("TMPDIR") ?? "/tmp") throws {
        let path = "\(directory)/hops-\(Files.randomName())"
        let descriptor = open(path, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0o600)
        guard descriptor >= 0 else { throw Files.error("create a temporary file in `\(directory)`") }
        unlink(path)
        (self.descriptor, writer) = (descriptor, FileWriter(descriptor, name: "a temporary file in `\(directory)`"))
    }

    deinit { close(descriptor) }
}
