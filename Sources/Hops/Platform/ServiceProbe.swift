// SPDX-License-Identifier: Apache-2.0
internal import Glibc
internal import HTTPClient
internal import HopsFiles
internal import HopsModel

/// Checks a service within `address.timeout`. It throws if the service is not healthy, and may return a short detail.
public typealias ServiceProbe = @Sendable (ServiceAddress) throws -> String?

/// Requests the kind's health path. For another protocol than HTTP, it opens a connection.
public let standardProbe: ServiceProbe = { address in
    guard let path = address.kind.healthPath else {
        try Sockets.connect(to: address)
        return "accepts connections"
    }
    let http = try ServiceHTTP(address)
    let response = try http.send("GET", path)
    try http.check(response)
    guard !ServiceHTTP.isHTML(response.body) else { throw http.unexpected("an HTML page") }
    let status = (try? Value(json: response.body))?["status"]?.plainText
    guard status != "red" else { throw HopsError(.failed, "\(address.subject) reports the status red") }
    return status
}

enum Sockets {
    /// Blocks for as long as the resolver does.
    static func resolves(_ name: String) -> Bool {
        var list: UnsafeMutablePointer<addrinfo>?
        defer { if list != nil { freeaddrinfo(list) } }
        return getaddrinfo(name, nil, nil, &list) == 0
    }

    /// - Parameter use: gets the connection, which is closed afterwards.
    static func connect(to address: ServiceAddress, use: ((Int32) throws -> Void)? = nil) throws {
        let (host, port) = try address.endpoint()
        var (hints, list) = (addrinfo(), UnsafeMutablePointer<addrinfo>?.none)
        hints.ai_socktype = Int32(SOCK_STREAM.rawValue)
        guard getaddrinfo(host, "\(port)", &hints, &list) == 0, let first = list else {
            throw HopsError(.unreachable, "cannot reach \(address.subject): the host name is unknown")
        }
        defer { freeaddrinfo(first) }
        var failure: Int32 = 0
        for entry in sequence(first: first.pointee, next: { $0.ai_next?.pointee }) {
            let descriptor = socket(entry.ai_family, entry.ai_socktype | Int32(SOCK_CLOEXEC.rawValue), 0)
            defer { close(descriptor) }
            var limit = timeval(tv_sec: Int(address.timeout.components.seconds) + 1, tv_usec: 0)
            setsockopt(descriptor, SOL_SOCKET, SO_SNDTIMEO, &limit, socklen_t(MemoryLayout<timeval>.size))
            guard Glibc.connect(descriptor, entry.ai_addr, entry.ai_addrlen) == 0 else {
                failure = errno == EINPROGRESS ? ETIMEDOUT : errno
                continue
            }
            if let use { return try use(descriptor) }
            // The local end of a forward always accepts. It closes the connection if the session fails.
            var waiting = pollfd(fd: descriptor, events: Int16(POLLIN), revents: 0)
            var byte: UInt8 = 0
            guard address.isForwarded, poll(&waiting, 1, 500) == 1, read(descriptor, &byte, 1) <= 0 else { return }
            failure = ECONNREFUSED
        }
        throw address.forwardingFailure()
            ?? HopsError(.unreachable, Files.error("reach \(address.subject)", number: failure).message)
    }
}
