// SPDX-License-Identifier: Apache-2.0
import APIClient
import APIModel
import Expectations
import FeatureAPI
import Model
import Testing

@testable import ClusterCommands
@testable import CommandSupport
@testable import Console
@testable import MonitoringCommands
@testable import Projects
@testable import RootCommand

/// What people expect of verbs that they know from elsewhere.
struct EverydayVerbTests {
    @Test(arguments: [
        ("job cancel", "POST /v1/jobs/b/cancel"), ("job rm --yes", "GET /v1/jobs/b"), ("job info", "GET /v1/jobs/b"),
        ("job retry", "POST /v1/jobs/b/retry"), ("job wait", "GET /v1/jobs/b"), ("cron info", "GET /v1/crons/b"),
        ("cron rm --yes", "DELETE /v1/crons/b"), ("cron pause", "POST /v1/crons/b/pause"),
        ("cron resume", "POST /v1/crons/b/resume"), ("cron trigger", "POST /v1/crons/b/trigger"),
    ])
    func `a name that is not there does not keep the next waiting`(verb: String, last: String) async {
        let daemon = FakeDaemon()
        let result = await hivemind(verb.split(separator: " ").map(String.init) + ["a", "b"], daemon: daemon)
        #expect(result.status == 6 && daemon.log.last?.hasPrefix(last) == true, "\(result) \(daemon.log)")
    }

    @Test func `several routes are checked and taken away, each once`() async {
        for verb in [["route", "check"], ["route", "rm", "--yes"]] {
            let daemon = FakeDaemon()
            let result = await hivemind(verb + ["a.example", "b.example", "a.example"], daemon: daemon)
            #expect(result.status == 6 && daemon.log.count == 2, "\(result) \(daemon.log)")
        }
    }

    @Test func `what has no registry host is pushed to the cluster`() async {
        #expect(["app", "app:1.2", "team/app:1"].allSatisfy { PushWay($0) == .local })
        #expect(["-", "app.tar", "./app", "out.d/app.tar.gz"].allSatisfy { PushWay($0) == .archive })
        #expect(["r:5000/app", "docker.io/team/app:1", "localhost/app"].allSatisfy { PushWay($0) == .registry })
        let daemon = FakeDaemon()
        let none = await hivemind("push", "app:1", daemon: daemon, options: .init(environment: ["PATH": "/nowhere"]))
        #expect(none.status == 1 && none.err.contains("has no registry host") && daemon.log.isEmpty, "\(none)")
        await expectEqual(hivemind("push", "app:1", "r:5000/app:1", "--from", "docker").status, 2)
    }

    @Test func `a drain names every volume that stays, and a node that takes them`() {
        func node(_ name: String, _ availability: String?) -> NodeView {
            var node = Sample.node
            (node.name, node.availability) = (name, availability)
            return node
        }
        func volume(_ name: String, of app: String) -> VolumeView {
            var volume = Sample.volume
            (volume.name, volume.usedBy) = (name, [app])
            return volume
        }
        var task = Sample.task("t1")
        (task.app, task.namespace) = ("web", "default")
        let volumes = [volume("data", of: "web"), volume("logs", of: "web"), volume("idle", of: "other")]
        let closed = [node("alpha", "drained"), node("beta", "drained")]
        let found = StayingVolumes(on: "alpha", tasks: [task], volumes: volumes, nodes: closed + [node("gamma", nil)])
        #expect(found.hint.hasSuffix("move data --to gamma\nhivemind volume move logs --to gamma"), "\(found.hint)")
        #expect(found.question != nil)
        expectEqual(StayingVolumes(on: "alpha", tasks: [task], volumes: volumes, nodes: closed).question, nil)
    }

    @Test func `a task that writes a path of its node does not move with its volumes`() {
        var service = ServiceSpec(name: "web", image: "web:1", restart: .no)
        service.mounts = [
            MountSpec(source: .volume("data"), target: "/data"),
            MountSpec(source: .bind("/etc/web"), target: "/etc/web", readOnly: true),
        ]
        #expect(!StayingVolumes.writesPath(service))
        service.mounts.append(MountSpec(source: .bind("/srv"), target: "/srv"))
        #expect(StayingVolumes.writesPath(service))
    }

    @Test func `volumes of a drained node do not wait for what runs once`() {
        func item(_ app: String, _ reason: Reason, runsOnce: Bool? = nil) -> WhyView.Item {
            WhyView.Item(about: "task t of app \(app)", reason: reason, task: TaskID("t"), runsOnce: runsOnce)
        }
        let bound = item("shop", Reason(.volumeElsewhere, "stays", hint: "hivemind volume move data --to NODE"))
        let once = item("shop", Reason(.nodeDrained, "runs once", hint: "hivemind app restart shop"), runsOnce: true)
        let job = item("import", Reason(.nodeDrained, "goes on", hint: "hivemind job cancel import"))
        let leaving = item("web", Reason(.nodeDrained, "is stopping"))
        let both = DrainRest([bound, once])
        #expect(both.canMoveVolumes && !both.isAllKept)
        expectEqual(both.notes.first, "task t of app shop stays; hivemind volume move data --to NODE")
        expectEqual(DrainRest([once]).notes, ["task t of app shop runs once; hivemind app restart shop"])
        #expect(!DrainRest([once]).canMoveVolumes && !DrainRest([bound, job]).canMoveVolumes)
        #expect(!DrainRest([bound, once, leaving]).canMoveVolumes && DrainRest([once, leaving]).notes.isEmpty)
        #expect(DrainRest([bound]).isAllKept && !DrainRest([]).isAllKept)
    }

    @Test func `a drain reads the fields of a task, whatever its wording`() {
        func item(_ code: Reason.Code, hint: String, runsOnce: Bool) -> WhyView.Item {
            WhyView.Item(
                about: "shop.1", reason: Reason(code, "stays", hint: hint), task: Sample.task("t1").id,
                runsOnce: runsOnce)
        }
        let bound = item(.volumeElsewhere, hint: "move it", runsOnce: false)
        let once = item(.nodeDrained, hint: "restart it", runsOnce: true)
        let job = item(.nodeDrained, hint: "hivemind app restart shop", runsOnce: false)
        #expect(DrainRest([bound]).isAllKept)
        #expect(DrainRest([bound, once]).canMoveVolumes)
        #expect(!DrainRest([bound, job]).canMoveVolumes)
    }

    @Test func `why names what was probably meant`() async {
        var node = Sample.node
        node.name = "alpha"
        let daemon = FakeDaemon().on("GET /v1/nodes", .ok(Sample.list(node)))
        let near = await hivemind("why", "node", "alhpa", daemon: daemon)
        #expect(near.status == 6 && near.err.contains("did you mean `alpha`?"), "\(near)")
        let far = await hivemind("why", "node", "other", daemon: daemon)
        #expect(far.status == 6 && !far.err.contains("did you mean"), "\(far)")
    }

    @Test func `what is left to itself is named in JSON`() async {
        let daemon = FakeDaemon().on("PUT /v1/apps/once", .ok(Sample.app()))
        let result = await hivemind("run", "-d", "--name", "once", "-o", "json", "busybox", daemon: daemon)
        #expect(result.out.hasPrefix("{") && result.out.contains("\"once\""), "\(result)")
    }

    @Test func `prune needs no noun, and the logs of an app have the filters of all logs`() async {
        expectEqual(DockerVerbs.translated(["prune", "--volumes"]), ["system", "prune", "--volumes"])
        expectEqual(DockerVerbs.translated(["compose", "prune"]), nil)
        let result = await hivemind("app", "logs", "web", "-f", "--previous")
        #expect(result.status == 2 && result.err.contains("cannot be combined with --previous"), "\(result)")
    }

    @Test func `BuildKit is told the same in its own words`() {
        let build = ImageBuild(image: "a:1", context: "src", file: "ci/File", arguments: ["A=1", "B", "C"])
        let words = BuildKitCommand.words(build, archive: "/t/a.tar") { $0 == "B" ? "2" : nil }
        let expected = """
            buildctl build --frontend dockerfile.v0 --local context=src --local dockerfile=ci/ --opt filename=File \
            --opt build-arg:A=1 --opt build-arg:B=2 --output type=docker,name=a:1,dest=/t/a.tar
            """
        expectEqual(words.joined(separator: " "), expected)
    }

    @Test(arguments: ["models describe a", "models history a", "weights info a", "weights usage"])
    func `what a model manager shows can be watched`(line: String) async throws {
        guard case .command(let words) = ManagerName.read(line.split(separator: " ").map(String.init) + ["--watch"])
        else { throw CLIError(.general, "`\(line)` is no command") }
        let daemon = FakeDaemon()
        let result = await hivemind(words, daemon: daemon, options: .init(isInterrupted: true))
        #expect(result.status != 2, "\(result)")
    }

    @Test func `the shell is told replicas, services and ids of tasks`() async {
        var (replica, part) = (Sample.task("k3x"), Sample.task("s9y"))
        replica.replica = 2
        (part.app, part.service, part.replica) = ("shop", "db", 1)
        let daemon = FakeDaemon().on("GET /v1/apps", .ok(Sample.list(Sample.app("web"), Sample.app("shop"))))
            .on("GET /v1/tasks", .ok(Sample.list(replica, part)))
        await Terminal.$current.withValue(FakeTerminal().terminal(daemon, .init())) {
            let all = await completeTargets(words: ["hivemind", "exec", ""], index: 2, prefix: "")
            expectEqual(all, ["shop", "shop/db", "shop/db.1", "web", "web.2"])
            await expectEqual(completeTargets(words: ["hivemind", "exec", "k"], index: 2, prefix: "k"), ["k3x"])
        }
    }

    @Test func `why takes services and replicas, and suggests the service that is meant`() async {
        var task = Sample.task("k3x")
        task.replica = 2
        let daemon = FakeDaemon().on("GET /v1/apps/web", .ok(Sample.app("web")))
            .on("GET /v1/tasks?", .ok(Sample.list(task)))
        let wrong = await hivemind("why", "web/wbe", daemon: daemon)
        #expect(wrong.status == 6 && wrong.err.contains("did you mean `web/web`?"), "\(wrong)")
        for (name, asked) in [("web/web", "GET /v1/why/app/web"), ("web.2", "GET /v1/why/task/k3x")] {
            _ = await hivemind("why", name, daemon: daemon)
            #expect(daemon.log.contains(asked), "\(daemon.log)")
        }
    }

    @Test func `the shell is told what can be asked why`() async {
        let daemon = FakeDaemon().on("GET /v1/nodes", .ok(Sample.list(Sample.node)))
        await Terminal.$current.withValue(FakeTerminal().terminal(daemon, .init())) {
            await expectEqual(completeWhy(words: ["hivemind", "why", ""], index: 2, prefix: ""), WhyCommand.kinds)
            await expectEqual(completeWhy(words: ["hivemind", "why", "node", ""], index: 3, prefix: ""), ["alpha"])
            await expectEqual(completeNodeNames(words: ["hivemind"], index: 1, prefix: ""), ["alpha"])
        }
    }
}
