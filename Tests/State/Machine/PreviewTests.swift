// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Store
import Testing

/// What would be, without being.
@Suite struct PreviewTests {
    private static let key = ObjectKey(name: "web")

    private static func put(_ image: String, port: UInt16? = nil, config: String? = nil) -> Change {
        var service = StateFixture.service(
            "web", image: image, ports: port.map { [PortSpec(hostPort: $0, containerPort: 80)] } ?? [])
        service.configs = config.map { [FileSpec(name: $0, target: "/etc/it")] }
        return .putApp(PutApp(spec: AppSpec(key: key, services: [service])))
    }

    @Test func `a preview says what the next changes would make of the state, and leaves no trace`() async throws {
        let fixture = try StateFixture()
        try fixture.rise()
        try fixture.apply(Self.put("web:1"))
        let before = try await fixture.dump()
        let changes = [
            .putConfig(PutConfig(config: ObjectKey(name: "site"), data: "x", condition: .none)),
            Self.put("web:2", config: "site"),
        ]
        let seen = try fixture.state.preview(changes, now: fixture.now) { view in
            try view.services(of: Self.key).map(\.spec.image)
        } after: { view in
            try view.services(of: Self.key)
        }
        expectEqual(seen.before, ["web:1"])
        expectEqual(seen.after.map(\.spec.image), ["web:2"])
        expectEqual(seen.after.first?.generation, 2)
        #expect(seen.after.first?.spec.configs?.first?.version != nil)
        try await expectEqual(fixture.dump(), before)
        // The log goes on as if nothing had been.
        try expectEqual(fixture.apply(Self.put("web:1")).outcome, .done(.unchanged))
    }

    @Test func `what the state would refuse is refused in the same words, and leaves no trace either`() async throws {
        let fixture = try StateFixture()
        try fixture.rise()
        let other = AppSpec(
            key: ObjectKey(name: "other"),
            services: [StateFixture.service("other", ports: [PortSpec(hostPort: 8080, containerPort: 80)])])
        try fixture.apply(.putApp(PutApp(spec: other)))
        let before = try await fixture.dump()
        for change in [Self.put("web:1", port: 8080), Self.put("web:1", config: "none")] {
            var refusal: Problem?
            do {
                _ = try fixture.state.preview([change], now: fixture.now) { _ in
                } after: { _ in
                }
            } catch let problem as Problem { refusal = problem }
            try await expectEqual(fixture.dump(), before)
            #expect(refusal != nil)
            let real = try StateFixture()
            try real.rise()
            try real.apply(.putApp(PutApp(spec: other)))
            try expectEqual(real.refusal(change), refusal)
        }
    }
}
