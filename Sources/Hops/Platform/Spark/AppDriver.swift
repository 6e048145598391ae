// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Glibc
internal import HopsCluster
internal import HopsFiles
internal import HopsModel
internal import Programs

/// Sends a query and its files to the driver service of the Spark app, and receives the result.
///
/// The request is a line of JSON and the bytes of the files. The reply is an empty line every second, then a line of
/// JSON and the bytes of the result. Closing the connection cancels the query.
func runInApp(_ query: SparkQuery, on cluster: Cluster, into output: String, timeout: Duration) throws -> [String] {
    guard try cluster.find(AppAPI.get, SparkApp.name) != nil else { throw SparkApp.missing }
    let forward = try cluster.forward(app: SparkApp.name, service: "driver", port: SparkApp.driverPort)
    let connection = try Connection(forward, deadline: .now + timeout)
    let sizes = query.files.map { Value(Files.size($0)) }
    let request: Value = ["sql": .text(query.sql), "sizes": .list(sizes)]
    try connection.send(request.jsonBytes + [10])
    for path in query.files { try Files.read(path, each: connection.send) }
    return try resultFiles(in: Value(json: connection.nextLine())).enumerated().map { index, file in
        let path = "\(output)/\(index).parquet"
        try Files.write(path) { try connection.receive(file.bytes, into: $0) }
        return path
    }
}

private final class Connection {
    private let forward: PortForward
    private let deadline: ContinuousClock.Instant
    private let socket: ConnectedSocket
    private var pending: ArraySlice<UInt8> = []

    init(_ forward: PortForward, deadline: ContinuousClock.Instant) throws {
        (self.forward, self.deadline) = (forward, deadline)
        do { socket = try ConnectedSocket.connect(to: forward.socketPath ?? "") } catch {
            throw Files.error("connect to the Spark driver", number: error.number)
        }
        var silence = timeval(tv_sec: 300, tv_usec: 0)
        for option in [SO_RCVTIMEO, SO_SNDTIMEO] {
            setsockopt(socket.descriptor, SOL_SOCKET, option, &silence, socklen_t(MemoryLayout<timeval>.size))
        }
    }

    func send(_ bytes: [UInt8]) throws {
        guard writeAll(bytes, to: socket.descriptor) else { throw lost }
    }

    /// Skips empty lines.
    func nextLine() throws -> [UInt8] {
        while true {
            pending = pending.drop { $0 == 10 }
            if let end = pending.firstIndex(of: 10) {
                defer { pending = pending[(end + 1)...] }
                return Array(pending[..<end])
            }
            guard pending.count < 16 << 20 else { throw HopsError(.failed, "the reply of the Spark driver is invalid") }
            try fill()
        }
    }

    func receive(_ count: Int64, into writer: FileWriter) throws {
        var left = Int(count)
        while left > 0 {
            if pending.isEmpty { try fill() }
            let chunk = Array(pending.prefix(left))
            try writer.write(chunk)
            (pending, left) = (pending.dropFirst(chunk.count), left - chunk.count)
        }
    }

    private func fill() throws {
        guard .now < deadline else {
            throw HopsError(.timedOut, "Spark did not finish in time", hint: "set HOPS_QUERY_TIMEOUT to a longer time")
        }
        var buffer = [UInt8](repeating: 0, count: 1 << 16)
        let count = read(socket.descriptor, &buffer, 1 << 16)
        guard count > 0 || (count < 0 && errno == EINTR) else { throw lost }
        pending = (Array(pending) + buffer[..<max(count, 0)])[...]
    }

    private var lost: HopsError {
        forward.takeFailure()
            ?? HopsError(
                .unreachable, "the connection to the Spark driver was lost",
                hint: "run `hivemind logs \(SparkApp.name)/driver`")
    }
}
