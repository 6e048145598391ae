// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Store
import Testing

@Suite struct AutoscalerTests {
    @Test func `why a command says nothing is kept until it does, or another takes its place`() throws {
        let fixture = try StateFixture()
        try fixture.rise()
        let web = ObjectKey(name: "web")
        try fixture.apply(
            .putApp(PutApp(spec: AppSpec(key: web, services: [ServiceSpec(name: "web", image: "web:1")]))))
        var rule = AutoscaleRequest(min: 1, max: 5)
        (rule.command, rule.perReplica) = (["count"], 10)
        func fault() throws -> Reason? { try fixture.state.read { try $0.autoscalers() }.first?.fault }
        func record(_ reason: Reason?) throws -> Applied.Outcome {
            try fixture.apply(.recordScalingFault(RecordScalingFault(app: web, service: "web", reason: reason))).outcome
        }
        let reason = Reason(.exited, "ended with 1", hint: "try it")
        try expectEqual(record(reason), .done(.unchanged), "nothing is scaled")
        let put = Change.putAutoscaler(PutAutoscaler(app: web, service: "web", rule: rule))
        try fixture.apply(put)
        #expect(try record(reason) == .done(.changed) && record(reason) == .done(.unchanged))
        try expectEqual(fault(), reason)
        #expect(try record(nil) == .done(.changed) && fault() == nil)
        _ = try record(reason)
        try fixture.apply(put)
        try expectEqual(fault(), nil)
    }
}
