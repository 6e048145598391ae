// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Store
import Testing

struct ServiceSizeTests {
    private let web: ObjectKey = ObjectKey(name: "web")

    @Test func `a rule goes with its app`() throws {
        let fixture: StateFixture = try StateFixture()
        let set: Change = .changeServiceSize(ChangeServiceSize(app: web, service: "web", step: .setRule(rule: "{}")))
        try fixture.apply(.putApp(PutApp(spec: AppSpec(key: web, services: [ServiceSpec(name: "web", image: "w:1")]))))
        try fixture.rise()
        try fixture.apply(set)
        try expectEqual(fixture.state.read { try $0.serviceSizes() }.map(\.rule), ["{}"])
        // The first rollout has not ended.
        let resize: ChangeServiceSize.Resize = .init(
            rule: "{}", from: Resources(), to: Resources(cpuMillis: 50), replacesTasks: false, reason: "")
        let change: Change = .changeServiceSize(
            ChangeServiceSize(app: web, service: "web", step: .resize(resize: resize)))
        try expectEqual(fixture.refusal(change)?.code, .conflict)
        try fixture.apply(.deleteApp(AppChange(app: web)))
        #expect(try fixture.state.read { try $0.serviceSizes() }.isEmpty)
    }
}
