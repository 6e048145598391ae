// SPDX-License-Identifier: Apache-2.0
import Expectations
import Glibc
import Model
import TestSupport
import Testing

@testable import ContainerRuntime

@Suite(.timeLimit(.minutes(2))) struct GRPCHealthTests {
    /// Runs on the reference implementation of gRPC, and prints its port.
    private static let server = """
        import concurrent.futures, grpc, time
        def check(request, context):
            service = request[2:].decode()
            if service == "slow":
                time.sleep(60)
            if service not in ("", "down"):
                context.abort(grpc.StatusCode.NOT_FOUND, "")
            return bytes([8, 2 if service else 1])
        methods = {"Check": grpc.unary_unary_rpc_method_handler(check)}
        server = grpc.server(concurrent.futures.ThreadPoolExecutor(4))
        server.add_generic_rpc_handlers([grpc.method_handlers_generic_handler("grpc.health.v1.Health", methods)])
        port = server.add_insecure_port("127.0.0.1:0")
        server.start()
        print("port", port, flush=True)
        server.wait_for_termination()
        """

    @Test func `a gRPC probe passes only when the server reports SERVING`() async throws {
        let directory = try TemporaryDirectory("grpc")
        defer { directory.remove() }
        let log = directory.file("server.log")
        let child = try ChildProcess(["/usr/bin/python3", "-c", Self.server], log: log)
        defer { child.signal(SIGKILL) }
        let port: UInt16 = try await eventually("the server of python3-grpcio listens") {
            try await Shell.run(["sed", "-n", "s/^port //p", log]).stdout.split(separator: "\n").first.flatMap {
                UInt16($0)
            }
        }
        func call(_ service: String, within limit: Int64 = 20_000) async -> ProbeResult {
            await GRPCHealthCheck.call(
                IPv4Address(value: 0x7F00_0001), port: port, service: service, timeoutMilliseconds: limit)
        }
        await expectEqual(call(""), ProbeResult(.passed))
        #expect(await call("down").detail.hasSuffix("reports NOT_SERVING"))
        #expect(await call("other").detail.contains("has no service `other`"))
        #expect(await call("slow", within: 300).detail.contains("no response within"))
        // The kernel still accepts connections for a stopped process.
        child.signal(SIGSTOP)
        #expect(await call("", within: 300).detail.contains("no response within"))
        try await child.kill9()
        await expectEqual(call("", within: 2000).outcome, .failed)
    }
}
