// SPDX-License-Identifier: Apache-2.0
internal import GRPCCore
internal import GRPCNIOTransportHTTP2
internal import Model
internal import SwiftProtobuf

/// Calls `grpc.health.v1.Health/Check` on a connection of its own, as the kubelet does.
enum GRPCHealthCheck {
    private static let method = MethodDescriptor(fullyQualifiedService: "grpc.health.v1.Health", method: "Check")
    private static let statuses = ["UNKNOWN", "SERVING", "NOT_SERVING", "SERVICE_UNKNOWN"]

    /// The request has one string and the response one enum, each as field 1. Protobuf's wrapper types have the same
    /// wire format, so no generated code is needed.
    private struct Codec: MessageSerializer, MessageDeserializer {
        typealias Message = [UInt8]

        func serialize<Bytes: GRPCContiguousBytes>(_ message: [UInt8]) -> Bytes { Bytes(message) }
        func deserialize<Bytes: GRPCContiguousBytes>(_ bytes: Bytes) -> [UInt8] { bytes.withUnsafeBytes { Array($0) } }
    }

    static func call(_ address: IPv4Address, port: UInt16, service: String, timeoutMilliseconds: Int64) async
        -> ProbeResult
    {
        do {
            let status = try await status(address, port, service, .milliseconds(timeoutMilliseconds))
            let name = statuses.indices.contains(status) ? statuses[status] : "status \(status)"
            return name == "SERVING"
                ? ProbeResult(.passed) : ProbeResult(.failed, "the gRPC health service on port \(port) reports \(name)")
        } catch let error as RPCError {
            let cause =
                switch error.code {
                case .unimplemented: "the server does not implement grpc.health.v1"
                case .notFound: "the server has no service `\(service)`"
                case .deadlineExceeded: "no response within \(DurationText.text(milliseconds: timeoutMilliseconds))"
                case .unavailable: "cannot connect to a gRPC server"
                default: error.message
                }
            let fault: ProbeResult.Fault =
                error.code == .deadlineExceeded ? .timeout : error.code == .unavailable ? .noConnection : .other
            return ProbeResult(.failed, "gRPC health check on port \(port): \(cause)", fault: fault)
        } catch {
            return ProbeResult(.failed, "gRPC health check on port \(port): \(error)")
        }
    }

    private static func status(_ address: IPv4Address, _ port: UInt16, _ service: String, _ limit: Duration)
        async throws -> Int
    {
        let transport = try HTTP2ClientTransport.Posix(
            target: .ipv4(address: "\(address)", port: Int(port)), transportSecurity: .plaintext,
            config: .defaults { $0.http2.authority = "\(address):\(port)" })
        let client = GRPCClient(transport: transport)
        let request: [UInt8] = try Google_Protobuf_StringValue(service).serializedBytes()
        return try await withThrowingTaskGroup(of: [UInt8].self) { group in
            // Cancelling closes the connection; a graceful shutdown would wait for a server that hangs.
            defer { group.cancelAll() }
            group.addTask {
                try await client.runConnections()
                throw CancellationError()
            }
            group.addTask {
                try await client.unary(
                    request: ClientRequest(message: request), descriptor: method, serializer: Codec(),
                    deserializer: Codec(), options: .defaults
                ) { try $0.message }
            }
            // The deadline of a call does not cover the wait for its connection.
            group.addTask {
                try await Task.sleep(for: limit)
                throw RPCError(code: .deadlineExceeded, message: "")
            }
            return Int(try Google_Protobuf_Int32Value(serializedBytes: try await group.next() ?? []).value)
        }
    }
}
