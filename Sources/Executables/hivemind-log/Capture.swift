// SPDX-License-Identifier: Apache-2.0
import Glibc

/// Reads both streams to their ends and writes lines. One thread, about 200 KiB of buffers.
struct Capture {
    private static let readBytesMax = 64 << 10

    private var file: RotatingFile
    private var splitters: [LineSplitter]
    private var filters: [StartErrorFilter] = [StartErrorFilter(), StartErrorFilter()]
    private let terminal: OpenTerminal?
    private var clients: AttachedClients?

    init(options: Options) {
        file = RotatingFile(options: options)
        clients = options.clients.map { AttachedClients(directory: $0) }
        terminal = options.terminal.map { OpenTerminal(path: $0) }
        splitters = ["stdout", "stderr"].map { LineSplitter(stream: $0, isTerminal: options.terminal != nil) }
    }

    mutating func run(stdout: Int32, stderr: Int32, ready: Int32) {
        // The end of the streams is the only sign to stop: what was written before it must not be lost.
        for number in [SIGTERM, SIGINT, SIGHUP, SIGPIPE, SIGXFSZ] { signal(number, SIG_IGN) }
        file.ensureOpen()
        file.lockDirectory()
        var mark: UInt8 = 1
        _ = write(ready, &mark, 1)
        close(ready)

        var sources = [stdout, stderr].map { pollfd(fd: $0, events: Int16(POLLIN), revents: 0) }
        // A terminal has one output. containerd opens the other one all the same, and may never close it.
        if terminal != nil { sources[1].fd = -1 }
        // Most containers print little, and each has its own writer, so the buffer grows only when a read fills it.
        var buffer = [UInt8](repeating: 0, count: 4 << 10)
        while sources.contains(where: { $0.fd >= 0 }) {
            guard poll(&sources, nfds_t(sources.count), -1) >= 0 || errno == EINTR else { break }
            for index in sources.indices where sources[index].fd >= 0 && sources[index].revents != 0 {
                let count = read(sources[index].fd, &buffer, buffer.count)
                if count > 0 {
                    terminal?.show(buffer[..<count])
                    clients?.send(buffer[..<count], stream: index)
                    splitters[index].take(filters[index].shown(buffer[..<count]), at: LineTime.now()) {
                        file.append($0)
                    }
                    if count == buffer.count, count < Self.readBytesMax {
                        buffer = [UInt8](repeating: 0, count: Self.readBytesMax)
                    }
                } else if count == 0 || (errno != EINTR && errno != EAGAIN) {
                    splitters[index].finish(at: LineTime.now()) { file.append($0) }
                    sources[index].fd = -1
                }
                sources[index].revents = 0
            }
            file.flush()
        }
        file.flush()
        clients?.accept()
    }
}
