// SPDX-License-Identifier: Apache-2.0
import Expectations
import FoundationEssentials
import Model
import Testing

@Suite struct SeparateProbeTests {
    private static func service(_ check: HealthCheck) -> ServiceSpec {
        ServiceSpec(name: "a", image: "a", health: check)
    }

    @Test func `a plain check keeps its encoding`() throws {
        let check = HealthCheck(.http(path: "/", port: 80))
        expectEqual(
            String(decoding: try JSON.encode(check), as: UTF8.self),
            #"{"http":{"path":"/","port":80},"interval":"10s","retries":3,"start_period":"1m","timeout":"5s"}"#)
    }

    @Test(arguments: [
        HealthCheck(.grpc(port: 50051, service: "cart")),
        HealthCheck(.http(path: "/", port: 443, https: true, headers: [.init(name: "Host", value: "a")])),
        HealthCheck(.tcp(port: 1), separate: SeparateProbes()),
        HealthCheck(
            .disabled,
            separate: SeparateProbes(
                initialDelayMilliseconds: 1000, successes: 2,
                liveness: RestartProbe(.command(["a"]), initialDelayMilliseconds: 300_000),
                startup: RestartProbe(.grpc(port: 1, service: ""), retries: 30))),
    ])
    func `new probes survive JSON and validation`(check: HealthCheck) throws {
        try expectEqual(JSON.decode(HealthCheck.self, from: try JSON.encode(check)), check)
        let app = try Validation.app(AppSpec(key: ObjectKey(name: "a"), services: [Self.service(check)]))
        expectEqual(app.services[0].health, check)
    }

    @Test(arguments: [
        HealthCheck(.http(path: "/", port: 80, headers: [.init(name: "A", value: "b\r\nC: d")])),
        HealthCheck(.http(path: "/", port: 80, headers: [.init(name: "A: b", value: "")])),
        HealthCheck(.grpc(port: 0, service: "")), HealthCheck(.tcp(port: 1), separate: SeparateProbes(successes: 0)),
        HealthCheck(.disabled, separate: SeparateProbes(liveness: RestartProbe(.command([])))),
        HealthCheck(.disabled, separate: SeparateProbes(startup: RestartProbe(.tcp(port: 1), intervalMilliseconds: 0))),
    ])
    func `invalid probes are refused`(check: HealthCheck) {
        #expect(throws: Problem.self) {
            try Validation.app(AppSpec(key: ObjectKey(name: "a"), services: [Self.service(check)]))
        }
    }

    @Test func `only the named variables are expanded, once and by bytes`() {
        let references = VariableReferences(["IP", "KEY"], environment: ["IP=10.0.0.1", "KEY=a=$(IP)", "HOME=/"])
        expectEqual(references.expand(["$(IP):$(KEY) $(HOME) $(IP $()"]), ["10.0.0.1:a=$(IP) $(HOME) $(IP $()"])
        expectEqual(references.expand(["\u{600}$(IP)\u{301}"]), ["\u{600}10.0.0.1\u{301}"])
    }
}
