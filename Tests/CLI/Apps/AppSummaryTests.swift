// SPDX-License-Identifier: Apache-2.0
import APIClient
import APIModel
import Console
import Expectations
import Model
import Testing

/// What `deploy`, `up`, `app ls` and `app info` print about an app must not mislead.
struct AppSummaryTests {
    private static func shop() -> AppView {
        var app = Sample.app(
            of: ServiceSpec(name: "web", image: "nginx:1.27", replicas: 2), ServiceSpec(name: "db", image: "postgres"),
            ServiceSpec(name: "migrate", image: "nginx:1.27", restart: .no))
        app.replicas = ReplicaCounts(desired: 4, running: 3, ready: 3, completed: 1)
        app.services[2].replicas = ReplicaCounts(desired: 1, running: 0, ready: 0, completed: 1)
        app.services[2].reason = Reason(.completed, "exited with code 0")
        return app
    }

    @Test func `a completed service is not a missing replica`() {
        let app = Self.shop()
        #expect(AppText.summary(app).rendered(.plain).contains("3 of 3 ready, 1 completed\n"))
        #expect(AppText.apps([app], now: FakeTerminal.now).rendered(.plain).contains("3/3 (1 completed)"))
        #expect(AppText.services(app.services).rendered(.plain).contains("0/0 (1 completed)"))
        let service = AppText.info(app.services[2], tasks: [], now: FakeTerminal.now).rendered(.plain)
        #expect(service.contains(" 1 completed\n") && !service.contains("0 of 1"), "\(service)")
    }

    @Test func `an app with several images shows that it has them`() {
        let summary = AppText.summary(Self.shop()).rendered(.plain)
        #expect(summary.contains("nginx:1.27 (web, migrate)\n") && summary.contains("postgres (db)\n"), "\(summary)")
        #expect(AppText.apps([Self.shop()], now: FakeTerminal.now).rendered(.plain).contains("nginx:1.27 (+1 more)"))
        #expect(!AppText.apps([Sample.app()], now: FakeTerminal.now).rendered(.plain).contains("more"))
    }

    @Test func `a list names an app by its domain and its commit`() {
        var app = Self.shop()
        (app.domains, app.commit) = (["www.shop.test", "shop.test"], "0123456789abcdef")
        let text = AppText.apps([app], now: FakeTerminal.now).rendered(.plain)
        #expect(text.contains(" shop.test (+1 more)") && text.contains("0123456789ab "), "\(text)")
        #expect(!text.contains("IMAGE"), "\(text)")
    }

    @Test func `a remote user is told how to reach a port on the loopback address of the nodes`() {
        var app = Sample.app()
        app.ports = [
            PortView(
                hostPort: 9000, containerPort: 80, protocol: .tcp, service: "web", hostAddress: IPAddress("127.0.0.1"))
        ]
        expectEqual(PublishedText.lines(of: app), ["http://127.0.0.1:9000 -> 80/tcp"])
        expectEqual(
            PublishedText.lines(of: app, isRemote: true),
            ["127.0.0.1:9000 -> 80/tcp (only on the nodes; from here: hivemind port-forward \(app.name) 9000:80)"])
    }

    @Test func `the log of a task that keeps crashing is shown once`() {
        expectEqual(RolloutVerdict.withoutRepeats(["fatal", "start", "fatal", "start", "fatal"]), ["start", "fatal"])
        for lines in [[], ["a"], ["first", "a", "a"], ["a", "b", "a"]] as [[String]] {
            expectEqual(RolloutVerdict.withoutRepeats(lines), lines)
        }
    }

    @Test func `a published port shows its bind address, and a URL only if it probably serves HTTP`() {
        func line(_ port: UInt16, at address: String? = nil, health: HealthCheck.Probe? = nil) -> String? {
            var app = Sample.app()
            app.services[0].spec.health = health.map { HealthCheck($0) }
            app.ports = [
                PortView(
                    hostPort: 9000, containerPort: port, protocol: .tcp, service: "web",
                    hostAddress: address.flatMap { IPAddress($0) })
            ]
            return PublishedText.lines(of: app).first
        }
        expectEqual(line(5432), "0.0.0.0:9000 -> 5432/tcp")
        expectEqual(line(5432, at: "127.0.0.1"), "127.0.0.1:9000 -> 5432/tcp")
        expectEqual(line(80), "0.0.0.0:9000 -> 80/tcp (http://127.0.0.1:9000 on any node)")
        expectEqual(line(443, at: "::1"), "https://[::1]:9000 -> 443/tcp")
        expectEqual(line(7000, at: "10.0.0.1", health: .http(path: "/", port: nil)), "http://10.0.0.1:9000 -> 7000/tcp")
        expectEqual(line(5432, health: .http(path: "/", port: 8008)), "0.0.0.0:9000 -> 5432/tcp")
    }
}
