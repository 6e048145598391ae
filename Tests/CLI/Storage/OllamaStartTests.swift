// SPDX-License-Identifier: Apache-2.0
import Model
import TestSupport
import Testing

/// The entrypoint of a model that Ollama serves, with a stand-in that records its calls.
struct OllamaStartTests {
    private static let ollama = """
        #!/bin/sh
        case " $FAILING " in *" $1 "*) echo "Error: $1 failed" >&2; exit 1 ;; esac
        case $1 in
        serve) [ "$OLLAMA_HOST" = 0.0.0.0:11434 ] && echo serving || exec sleep 30 ;;
        create) cat "$4" ;;
        esac
        """

    private func start(failing: String) async throws -> ShellOutput {
        let directory = try TemporaryDirectory("ollama")
        defer { directory.remove() }
        try await directory.writeProgram(Self.ollama, to: "ollama")
        var model = ServedModelDefinition()
        (model.name, model.runtime, model.fetch, model.cpuMillis) = ("chat", "ollama", "tiny:1b", 2000)
        let spec = try model.service()
        let environment = spec.environment.merging(["PATH": "\(directory.path):/usr/bin:/bin", "FAILING": failing]) {
            $1
        }
        return try await Shell.run((spec.entrypoint ?? []) + (spec.command ?? []), environment: environment)
    }

    @Test(arguments: ["", "pull"])
    func `a cached model starts with its thread count, also when the registry is down`(failing: String) async throws {
        let result = try await start(failing: failing)
        #expect(result.status == 0 && result.stdout == "FROM tiny:1b\nPARAMETER num_thread 2\nserving\n", "\(result)")
    }

    @Test(arguments: [("pull show", "cannot pull tiny:1b"), ("run", "cannot load tiny:1b: run failed")])
    func `a model that is missing or does not load is never served`(failing: String, error: String) async throws {
        let result = try await start(failing: failing)
        #expect(result.status == 1 && result.stderr.contains(error) && !result.stdout.contains("serving"), "\(result)")
    }
}
