// SPDX-License-Identifier: Apache-2.0
internal import HTTPClient
internal import Model
internal import Synchronization

/// HTTP over TLS to the nodes of a context. Only certificates of its authority are trusted. A node that cannot be reached is
/// passed over for the next one.
public struct RemoteTransport: Transport {
    public let context: Context
    private let client = HTTPClient(userAgent: "hivemind/\(BuildInfo.version)", transfersMax: 4)
    private let order: AddressOrder

    public init(_ context: Context) {
        self.context = context
        order = AddressOrder(context.sshDestination == nil ? context.addresses : [])
    }

    public func send(_ request: APIRequest) async throws -> APIReply {
        var faults: [String] = []
        for address in order.addresses {
            let started = ContinuousClock.now
            do {
                let reply = APIReply(try await client.send(http(request, address)))
                order.prefer(address)
                return reply
            } catch {
                faults.append(try passOver(error, request, address, took: ContinuousClock.now - started))
            }
        }
        throw unreachable(faults)
    }

    public func lines(_ request: APIRequest) -> AsyncThrowingStream<[UInt8], any Error> {
        stream(request) { $0.lines($1) }
    }

    public func pieces(_ request: APIRequest) -> AsyncThrowingStream<[UInt8], any Error> {
        stream(request) { $0.pieces($1) }
    }

    private func stream(
        _ request: APIRequest, _ open: @escaping RemoteLines.Open
    ) -> AsyncThrowingStream<[UInt8], any Error> {
        let lines = RemoteLines(transport: self, request: request, open: open)
        return AsyncThrowingStream { try await lines.next() }
    }

    // MARK: - One address

    /// Shorter where another node could answer instead.
    private var connectLimit: Duration { context.addresses.count > 1 ? .seconds(2) : .seconds(5) }

    private func http(_ request: APIRequest, _ address: String) -> HTTPRequest {
        var http = request.http(base: "https://\(address)")
        http.limits.connect = connectLimit
        if let authority = context.authority {
            http.trust = authority == Context.systemAuthority ? .system : .authority(authority)
            if let token = context.token { http.headers["Authorization"] = "Bearer \(token)" }
        } else {
            // No authority is known yet, so the token is not sent.
            http.trust = .unverified
        }
        return http
    }

    /// The fault of an address that the request did not reach: the next one may be tried.
    /// - Throws: any other fault, after which the request may have been carried out.
    private func passOver(
        _ error: HTTPError, _ request: APIRequest, _ address: String, took: Duration
    ) throws -> String {
        switch error.code {
        case .couldNotConnect, .tls: return "\(address): \(error.message)"
        case .timeout:
            // Within the limit for connecting it is the connection that failed, unless the request had less time than that.
            let isConnecting = took < connectLimit + .seconds(1) && (request.timeout.map { $0 > took } ?? true)
            if isConnecting { return "\(address): no response within \(connectLimit.components.seconds) s" }
            throw CLIError.lostAnswer(
                .timeout, "timed out waiting for \(address) to respond to \(request.method) \(request.path)",
                hint: "check `hivemind status`, then try again")
        case .connectionLost:
            throw CLIError.lostAnswer(
                .connection, "lost the connection to \(address) during \(request.method) \(request.path)",
                hint: "check `hivemind status`; the change may or may not have been applied")
        case .cancelled: throw CancellationError()
        default: throw CLIError(.general, error.message, hint: error.hint)
        }
    }

    private func unreachable(_ faults: [String]) -> CLIError {
        if context.sshDestination != nil {
            return CLIError(
                .usage, "context `\(context.name)` uses SSH, which this program does not support",
                hint: "use a context that was added with --address and a token")
        }
        return CLIError(
            .connection, "cannot reach any node of context `\(context.name)`: \(faults.joined(separator: "; "))",
            hint:
                "check that a node is up and that this machine can reach its TCP port; if the cluster's CA was "
                + "rotated, add the context again"
        )
    }

    /// Lines of the first node that can be reached. An actor only because the stream that pulls from it must be sendable.
    private actor RemoteLines {
        typealias Open = @Sendable (HTTPClient, HTTPRequest) -> AsyncThrowingStream<[UInt8], any Error>

        private let transport: RemoteTransport
        private let request: APIRequest
        private let open: Open
        private var waiting: [String]
        private var faults: [String] = []
        private var lines: LineIterator?
        private var address = ""
        private var hasBegun = false
        private var started = ContinuousClock.now

        init(transport: RemoteTransport, request: APIRequest, open: @escaping Open) {
            self.transport = transport
            self.open = open
            self.request = request
            waiting = transport.order.addresses
        }

        func next() async throws -> [UInt8]? {
            while true {
                do {
                    let line = try await current().next()
                    hasBegun = true
                    transport.order.prefer(address)
                    return line
                } catch let error as HTTPError {
                    if error.code == .status, let response = error.response {
                        throw RefusedReply(reply: APIReply(response))
                    }
                    lines = nil
                    // After the first line another node could not go on where this one stopped.
                    let took = hasBegun ? .seconds(3_600) : ContinuousClock.now - started
                    let fault = try transport.passOver(error, request, address, took: took)
                    guard !hasBegun else { throw transport.unreachable([fault]) }
                    faults.append(fault)
                }
            }
        }

        private func current() throws -> LineIterator {
            if let lines { return lines }
            guard !waiting.isEmpty else { throw transport.unreachable(faults) }
            address = waiting.removeFirst()
            started = .now
            let made = LineIterator(open(transport.client, transport.http(request, address)).makeAsyncIterator())
            lines = made
            return made
        }
    }
}

/// The address that answered last is asked first.
private final class AddressOrder: Sendable {
    private let list: Mutex<[String]>

    init(_ addresses: [String]) { list = Mutex(addresses) }

    var addresses: [String] { list.withLock { $0 } }

    func prefer(_ address: String) {
        list.withLock { list in
            guard list.first != address, let index = list.firstIndex(of: address) else { return }
            list.remove(at: index)
            list.insert(address, at: 0)
        }
    }
}

extension Context {
    /// The `authority` of a server with a publicly trusted certificate, such as a reverse proxy in front of the API.
    public static let systemAuthority: String = "system"
}
