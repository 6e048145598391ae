// SPDX-License-Identifier: Apache-2.0
import Expectations
import Testing

@testable import Compose

/// The form of `docker compose config`.
@Suite struct CanonicalTests {
    private static let text = """
        name: shop
        x-note: {a: [1, 0.5, yes]}
        services:
          web:
            x-mine: 1
            image: nginx
            build: {context: ., args: [A=1], shm_size: 1m}
            ports: ["127.0.0.1:8080:80", 9000]
            volumes: ["./html:/html:ro", "data:/data/", "/cache"]
            environment: {PRICE: $$5, EMPTY: "", NONE: , TAG: "<&>"}
            depends_on: [db]
            secrets: [key]
            configs: [{source: conf, target: /c, mode: 0440}]
            extra_hosts: ["z:1.1.1.1", "a:::1"]
            deploy:
              replicas: 0
              update_config: {delay: 90s, max_failure_ratio: 0.3}
              resources: {limits: {cpus: "0.001", memory: 50M}}
            tty: false
            init: false
            stop_grace_period: 1.5s
          db:
            image: postgres
            command: a 'b c'
            entrypoint: []
            network_mode: host
            ulimits: {nproc: 65535, nofile: {hard: 2, soft: 1}}
            devices: [/dev/a]
            mem_limit: 1g
        networks: {unused: }
        volumes: {data: {driver: local, labels: [b, a=1]}, unused: }
        secrets: {key: {environment: KEY}}
        configs: {conf: {content: text}}
        """

    @Test func `JSON has the keys and the order of Compose`() throws {
        let json = try project(Self.text, environment: ["KEY": "secret"]).canonicalJSON
        expectEqual(
            json,
            """
            {
              "configs": {
                "conf": {
                  "name": "shop_conf",
                  "content": "text"
                }
              },
              "name": "shop",
              "networks": {
                "default": {
                  "name": "shop_default",
                  "ipam": {}
                }
              },
              "secrets": {
                "key": {
                  "name": "shop_key",
                  "environment": "KEY"
                }
              },
              "services": {
                "db": {
                  "command": [
                    "a",
                    "b c"
                  ],
                  "devices": [
                    {
                      "source": "/dev/a",
                      "target": "/dev/a",
                      "permissions": "rwm"
                    }
                  ],
                  "entrypoint": [],
                  "image": "postgres",
                  "mem_limit": "1073741824",
                  "network_mode": "host",
                  "ulimits": {
                    "nofile": {
                      "soft": 1,
                      "hard": 2
                    },
                    "nproc": 65535
                  }
                },
                "web": {
                  "build": {
                    "context": "/app",
                    "dockerfile": "Dockerfile",
                    "args": {
                      "A": "1"
                    },
                    "shm_size": "1048576"
                  },
                  "command": null,
                  "configs": [
                    {
                      "source": "conf",
                      "target": "/c",
                      "mode": "0440"
                    }
                  ],
                  "depends_on": {
                    "db": {
                      "condition": "service_started",
                      "required": true
                    }
                  },
                  "deploy": {
                    "replicas": 0,
                    "update_config": {
                      "delay": "1m30s",
                      "max_failure_ratio": 0.3
                    },
                    "resources": {
                      "limits": {
                        "cpus": 0.001,
                        "memory": "52428800"
                      }
                    },
                    "placement": {}
                  },
                  "entrypoint": null,
                  "environment": {
                    "EMPTY": "",
                    "NONE": null,
                    "PRICE": "$$5",
                    "TAG": "\\u003c\\u0026\\u003e"
                  },
                  "extra_hosts": [
                    "a=::1",
                    "z=1.1.1.1"
                  ],
                  "image": "nginx",
                  "init": false,
                  "networks": {
                    "default": null
                  },
                  "ports": [
                    {
                      "mode": "ingress",
                      "host_ip": "127.0.0.1",
                      "target": 80,
                      "published": "8080",
                      "protocol": "tcp"
                    },
                    {
                      "mode": "ingress",
                      "target": 9000,
                      "protocol": "tcp"
                    }
                  ],
                  "secrets": [
                    {
                      "source": "key",
                      "target": "/run/secrets/key"
                    }
                  ],
                  "stop_grace_period": "1.5s",
                  "volumes": [
                    {
                      "type": "bind",
                      "source": "/app/html",
                      "target": "/html",
                      "read_only": true,
                      "bind": {}
                    },
                    {
                      "type": "volume",
                      "source": "data",
                      "target": "/data",
                      "volume": {}
                    },
                    {
                      "type": "volume",
                      "target": "/cache",
                      "volume": {}
                    }
                  ]
                }
              },
              "volumes": {
                "data": {
                  "name": "shop_data",
                  "driver": "local",
                  "labels": {
                    "a": "1",
                    "b": ""
                  }
                }
              },
              "x-note": {
                "a": [
                  1,
                  0.5,
                  "yes"
                ]
              }
            }
            """)
    }

    @Test(arguments: [
        (
            "develop: {watch: [{action: sync, path: ./src, target: /src, ignore: node_modules/}]}",
            #""develop":{"watch":[{"path":"/app/src","action":"sync","target":"/src","exec":{"command":null},"ignore":["node_modules/"]}]}"#
        ),
        (
            "provider: {options: {type: mysql, size: 256, zones: [a, b]}, type: cloud}",
            #""provider":{"type":"cloud","options":{"size":["256"],"type":["mysql"],"zones":["a","b"]}}"#
        ),
        (
            "deploy: {resources: {reservations: {devices: [{driver: nvidia, capabilities: [gpu]}]}}}",
            #""devices":[{"capabilities":["gpu"],"driver":"nvidia","count":-1}]"#
        ),
        ("volumes: [{type: tmpfs, target: /t, tmpfs: {mode: 0o1777}}]", #""tmpfs":{"mode":1023}"#),
        ("ulimits: {core: 0, nofile: {soft: 0, hard: 5}}", #""ulimits":{"core":{},"nofile":{"hard":5}}"#),
    ])
    func `rare keys are in JSON as Compose has them`(lines: String, json: String) throws {
        let text = try project(web(lines)).canonicalJSON.filter { !$0.isWhitespace }
        #expect(text.contains(json), "\(text)")
    }

    @Test func `JSON names a service that may be off, and YAML can do without`() throws {
        let off = "  db: {image: db, profiles: [data]}\n"
        let project = try project(web("depends_on: {db: {condition: service_started, required: false}}") + off)
        let json = project.canonicalJSON.filter { !$0.isWhitespace }
        #expect(json.contains(#""depends_on":{"db":{"condition":"service_started","required":false}}"#), "\(json)")
        #expect(!project.canonicalYAML.contains("depends_on"))
    }

    @Test func `YAML reads as the same project, wherever it lies`() throws {
        let project = try project(Self.text, environment: ["KEY": "secret"])
        let yaml = project.canonicalYAML
        #expect(yaml.hasPrefix("name: shop\nservices:\n  db:\n    command:\n      - a\n      - b c\n"))
        var samples = Samples(["other/compose.yaml": yaml], environment: ["KEY": "secret"])
        samples.request.files = ["other/compose.yaml"]
        try expectEqual(samples.load().canonicalJSON, project.canonicalJSON)
        try expectEqual(samples.load().canonicalYAML, yaml)
    }

    @Test(arguments: UInt64(1)...300)
    func `any text comes through YAML as it was`(seed: UInt64) throws {
        var random = Dice(seed: seed)
        let parts = [
            "a", "\n", " ", "  ", "#", ":", "- ", "'", "\"", "\\", "\t", "$", "0", "1.5", "yes", "null", "~", "{", "[",
            ",", "|", ">",
            "&a", "*a", "!t", "%", "@", "`", "ä", "🐝", "\u{85}", "\u{A0}", "\u{7F}", "---", "...", "?", "=", "<<", "\r",
            "\u{1}",
        ]
        let text = (0..<random.next(below: 8)).map { _ in parts[random.next(below: parts.count)] }.joined()
        let place = Place(file: "", line: 1)
        var values = try project(web("labels: {a: b}")).values
        let labels = Mapping([("k", Value(.text(text), at: place)), (text + "x", Value(.text("v"), at: place))])
        values["services"]?[key: "web"]?[key: "labels"] = Value(.map(labels.sorted()), at: place)
        var first = try project(web("labels: {a: b}"))
        first.values = values
        try expectEqual(project(first.canonicalYAML).services[0].labels, ["k": text, text + "x": "v"], "seed \(seed)")
    }

    @Test(arguments: [
        (0.5, "0.5"), (1, "1"), (100, "100"), (0.1, "0.1"), (1e21, "1e+21"), (1.5e-7, "1.5e-07"),
        (123456.75, "123456.75"), (0, "0"),
        (-2.5, "-2.5"), (0.000001, "0.000001"),
    ])
    func `numbers are written as Go writes them`(number: Double, text: String) {
        expectEqual(NumberText.json(number), text)
    }

    @Test(arguments: [
        ("90s", "1m30s"), ("3600s", "1h0m0s"), ("1500ms", "1.5s"), ("500ms", "500ms"), ("1500us", "1.5ms"), ("0", "0s"),
        ("36h", "36h0m0s"),
        ("15ns", "15ns"), ("1h1s", "1h0m1s"),
    ])
    func `durations are written as Go writes them`(written: String, text: String) throws {
        #expect(DurationText.write(try #require(DurationText.read(written))) == text)
    }
}
