// SPDX-License-Identifier: Apache-2.0
import Expectations
import Testing

@testable import Compose

/// Which files are read, what the project is called, which services are on.
@Suite struct RequestTests {
    private let one = "services: {a: {image: one}}"

    private func image(_ samples: Samples) throws -> String? { try samples.load().services[0].image }

    // MARK: Files

    @Test func `the first of the usual names counts, here or in a parent, with the override beside it`() throws {
        var samples = Samples([
            "docker-compose.yml": "services: {a: {image: third}}", "compose.yml": "services: {a: {image: second}}",
            "docker-compose.override.yml": "services: {a: {user: over}}", "x/y/none": "",
        ])
        samples.request.currentDirectory = "/app/x/y"
        let project = try samples.load()
        expectEqual(project.services[0].image, "second")
        expectEqual(project.services[0].user, "over")
        expectEqual(project.directory, "/app")
        expectEqual(project.name, "app")
        expectEqual(
            project.remarks.map(\.message),
            [
                "`/app/docker-compose.yml` is ignored because `/app/compose.yml` also exists"
            ])
    }

    @Test func `with files that are named, the override counts only when it is named`() throws {
        var samples = Samples(["compose.yaml": one, "compose.override.yaml": "services: {a: {image: over}}"])
        try expectEqual(image(samples), "over")
        samples.request.files = ["compose.yaml"]
        try expectEqual(image(samples), "one")
    }

    @Test func `no file at all says what to do`() {
        expectEqual(
            Samples([:]).fault(),
            "no compose.yaml found in `/app` or its parent directories\nhint: specify the file with -f")
        var samples = Samples([:])
        samples.request.files = ["no.yaml"]
        expectEqual(samples.fault(), "file `/app/no.yaml` does not exist")
        samples.directories = ["/app/no.yaml"]
        expectEqual(samples.fault(), "`/app/no.yaml` is a directory, not a file")
    }

    @Test func `standard input is a file, too`() throws {
        var samples = Samples([:])
        samples.files["-"] = Array("services: {a: {image: a, volumes: ['./b:/b']}}".utf8)
        samples.request.files = ["-"]
        try expectEqual(samples.load().services[0].mounts[0].source, "/app/b")
    }

    // MARK: .env

    @Test func `.env lies beside the first file, not where the user stands`() throws {
        var samples = Samples([
            "x/c.yaml": "services: {a: {image: \"$A\"}}", "x/.env": "A=x", ".env": "A=here", "z.env": "A=z",
            "y.env": "A=y",
        ])
        samples.request.files = ["x/c.yaml"]
        try expectEqual(image(samples), "x")
        samples.request.projectDirectory = "."
        try expectEqual(image(samples), "here")
        samples.request.environmentFiles = ["y.env", "z.env"]
        try expectEqual(image(samples), "z")
        samples.request.environment["A"] = "shell"
        try expectEqual(image(samples), "shell")
    }

    @Test func `.env may steer`() throws {
        var samples = Samples([
            ".env": "COMPOSE_FILE=a.yaml:b.yaml\nCOMPOSE_PROFILES=db, x\nCOMPOSE_PROJECT_NAME=steered",
            "a.yaml": one, "b.yaml": "services: {b: {image: b, profiles: [db]}, c: {image: c, profiles: [other]}}",
        ])
        let project = try samples.load()
        expectEqual(project.name, "steered")
        expectEqual(project.services.map(\.name), ["a", "b"])
        expectEqual(project.leftOut, ["c"])
        samples.files["/app/.env"] = Array("COMPOSE_PATH_SEPARATOR=;\nCOMPOSE_FILE=a.yaml;b.yaml".utf8)
        try expectEqual(samples.load().services.map(\.name), ["a"])
        samples.request.environment["COMPOSE_FILE"] = "a.yaml"
        #expect(try samples.load().leftOut.isEmpty)
        samples.request.environment["COMPOSE_DISABLE_ENV_FILE"] = "1"
        samples.request.environment["COMPOSE_FILE"] = nil
        #expect(samples.fault().contains("no compose.yaml found"))
    }

    @Test func `a .env that is a directory is an error, but for an environment of Python`() throws {
        var samples = Samples(["compose.yaml": "services: {a: {image: \"a$X\"}}"])
        samples.directories = ["/app/.env"]
        expectEqual(samples.fault(), "`/app/.env` is a directory, not a file")
        samples.files["/app/.env/pyvenv.cfg"] = []
        try expectEqual(samples.load().remarks.map(\.code), [.ignored, .unsetVariable])
        samples.request.environmentFiles = [".env"]
        expectEqual(samples.fault(), "`/app/.env` is a directory, not a file")
        samples.request.environmentFiles = []
        samples.files["/app/compose.yaml"] = Array(web("env_file: .env").utf8)
        expectEqual(
            samples.fault(),
            "/app/compose.yaml:4: services.web.env_file[0]: `/app/.env` is a directory, not a file")
    }

    @Test func `a fault in .env names its line`() {
        let samples = Samples(["compose.yaml": one, ".env": "A=1\nB C"])
        expectEqual(
            samples.fault(),
            "/app/.env:2: unexpected `C` after the name `B`\nhint: use the format NAME=value; the value may contain spaces"
        )
    }

    // MARK: Names

    @Test func `the name comes from -p, then the variable, then the file, then the directory`() throws {
        var samples = Samples(["My App/compose.yaml": "name: The $N!\n\(one)"], environment: ["N": "Shop_1"])
        samples.request.files = ["My App/compose.yaml"]
        try expectEqual(samples.load().name, "theshop_1")
        samples.files["/app/My App/compose.yaml"] = Array(one.utf8)
        try expectEqual(samples.load().name, "myapp")
        samples.request.environment["COMPOSE_PROJECT_NAME"] = "variable"
        try expectEqual(samples.load().name, "variable")
        samples.request.projectName = "option"
        try expectEqual(samples.load().name, "option")
        samples.request.projectName = "No Name"
        #expect(samples.fault().hasSuffix("hint: use `noname`"))
    }

    @Test func `names of services and volumes stay as they are written`() throws {
        let text = "services:\n  Web_server.1:\n    image: a\n    volumes: ['My_Data:/x']\nvolumes: {My_Data: }"
        let project = try project(text)
        expectEqual(project.services[0].name, "Web_server.1")
        expectEqual(project.volumes.map(\.realName), ["app_My_Data"])
        #expect(fault("services: {\"a b\": {image: a}}").contains("a service name may contain only letters"))
    }

    @Test func `real names have the project in front, unless the file says otherwise`() throws {
        let text = """
            services:
              a: {image: a, volumes: ['one:/1', 'two:/2', 'three:/3', 'four:/4'], networks: [n, default]}
            volumes:
              one:
              two: {name: real}
              three: {external: true}
              four: {external: {name: old}}
              unused:
            networks: {n: {internal: true, name: net}}
            """
        let project = try project(text)
        expectEqual(project.volumes.map(\.name), ["four", "one", "three", "two"])
        expectEqual(project.volumes.map(\.realName), ["old", "app_one", "three", "real"])
        expectEqual(project.volumes.map(\.isExternal), [true, false, true, false])
        expectEqual(project.networks.map(\.realName), ["app_default", "net"])
        expectEqual(project.networks.map(\.isInternal), [false, true])
    }

    // MARK: Profiles

    private static let profiled = """
        services:
          web: {image: a}
          tool: {image: a, profiles: [dev, ops]}
          extra: {image: a, profiles: [ops], depends_on: [web]}
          alone: {image: a}
        """

    @Test(
        arguments: [
            ([], [], ["web", "alone"]), (["dev"], [], ["web", "tool", "alone"]),
            (["*"], [], ["web", "tool", "extra", "alone"]),
            ([], ["tool"], ["tool"]), ([], ["extra"], ["web", "extra"]), (["dev"], ["web"], ["web"]),
        ] as [([String], [String], [String])])
    func `a service with profiles is off unless one is named, or it is`(
        profiles: [String], services: [String], on: [String]
    ) throws {
        var samples = Samples(["compose.yaml": Self.profiled])
        samples.request.profiles = profiles
        samples.request.services = services
        let project = try samples.load()
        expectEqual(project.services.map(\.name), on)
        expectEqual(Set(project.leftOut + on), ["web", "tool", "extra", "alone"])
    }

    @Test func `profiles that exclude each other are read together for their names alone`() throws {
        var samples = Samples([
            "compose.yaml": """
            services:
              cpu: {image: a, container_name: ai, ports: ["80:80"], profiles: [cpu]}
              gpu: {image: a, container_name: ai, ports: ["80:80"], profiles: [gpu]}
              web: {image: a}
            """
        ])
        samples.request.profiles = ["*"]
        #expect(samples.fault().contains("container name `ai` is already used"))
        samples.request.isForNames = true
        try expectEqual(samples.load().services.map(\.name), ["cpu", "gpu", "web"])

        samples.request.profiles = []
        samples.request.isForNames = false
        samples.request.namedServices = ["gpu", "nobody"]
        let project = try samples.load()
        expectEqual(project.services.map(\.name), ["gpu", "web"])
        expectEqual(project.leftOut, ["cpu"])
    }

    @Test func `a service that does not exist is not found in silence`() {
        var samples = Samples(["compose.yaml": Self.profiled])
        samples.request.services = ["wbe"]
        expectEqual(samples.fault(), "services: service `wbe` is not defined\nhint: did you mean `web`?")
    }

    @Test func `to depend on a service that is off is an error, unless it may be missing`() throws {
        let off = "  db:\n    image: db\n    profiles: [data]\n"
        expectEqual(
            fault(web("depends_on:\n  - db") + off),
            """
            /app/compose.yaml:5: services.web.depends_on: service `db` is not enabled
            hint: enable it with --profile data, or set `required: false`
            """)
        let service = try service("depends_on:\n  db: {condition: service_started, required: false}", below: off)
        #expect(service.dependencies.isEmpty)
    }
}
