// SPDX-License-Identifier: Apache-2.0
import Glibc

/// Copies a container's output to the clients that are attached to it. Each has two named pipes in one directory, `NAME.0` for
/// standard output and `NAME.1` for standard error. They may be older than the container, so no byte is lost.
///
/// `NAME` starts with a number of seconds. A client that takes nothing for this long is dropped, so that it does not block the container.
struct AttachedClients {
    private let directory: String
    private var pipes: [String: [Int32]] = [:]

    init(directory: String) { self.directory = directory }

    mutating func send(_ bytes: ArraySlice<UInt8>, stream: Int) {
        accept()
        for (name, files) in pipes where !Self.write(bytes, to: files[stream], of: name) {
            // The missing name tells the client that its output is incomplete.
            for index in files.indices { unlink("\(directory)/\(name).\(index)") }
            for file in files { close(file) }
            pipes[name] = nil
        }
    }

    /// Opens the pipes of new clients. A client sees the end of its pipes only if they were opened once.
    mutating func accept() {
        guard let listing = opendir(directory) else { return }
        defer { closedir(listing) }
        while let entry = readdir(listing) {
            let file: String = withUnsafePointer(to: &entry.pointee.d_name) { pointer in
                pointer.withMemoryRebound(to: CChar.self, capacity: 256) { String(cString: $0) }
            }
            let name: String = String(file.dropLast(2))
            guard file.hasSuffix(".1"), pipes[name] == nil else { continue }
            // The client opens this one last. Without a reader, the call fails.
            let errors: Int32 = open("\(directory)/\(file)", O_WRONLY | O_NONBLOCK | O_CLOEXEC)
            guard errors >= 0 else { continue }
            pipes[name] = [open("\(directory)/\(name).0", O_WRONLY | O_NONBLOCK | O_CLOEXEC), errors]
        }
    }

    private static func write(_ bytes: ArraySlice<UInt8>, to file: Int32, of name: String) -> Bool {
        let patienceMilliseconds: Int32 = Int32(UInt8(name.prefix { $0 != "-" }) ?? 0) * 1000
        var rest: ArraySlice<UInt8> = bytes
        while !rest.isEmpty {
            let count: Int = rest.withUnsafeBytes { Glibc.write(file, $0.baseAddress, $0.count) }
            if count > 0 {
                rest = rest.dropFirst(count)
            } else if errno != EINTR {
                var space: pollfd = pollfd(fd: file, events: Int16(POLLOUT), revents: 0)
                guard errno == EAGAIN, poll(&space, 1, patienceMilliseconds) != 0 else { return false }
            }
        }
        return true
    }
}
