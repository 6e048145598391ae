// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model

struct JobDelete: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "rm", abstract: "Delete a finished job and its output.", example: "job rm import-512 --yes")

    @OptionGroup var jobs: NamesArgument
    @Flag(name: .yes, help: .skipPrompt) var yes = false
    @OptionGroup var global: GlobalOptions
    @OptionGroup var dry: DryRunOption
    @OptionGroup var scope: NamespaceOption

    func run() async throws {
        let names = try jobs.required("job")
        let (client, output) = try global.connect(scope)
        // A name stands for its newest job, which is another once that is deleted.
        let found = try await EachOf.tried(names) { name in
            try await client.call(JobAPI.get, name).value.id
        }
        var left: [String] = []
        for name in names {
            if case .success(let id)? = found[name], !left.contains(id) { left.append(id) }
        }
        if !left.isEmpty {
            let (kind, whose) = left.count == 1 ? ("job", "its") : ("jobs", "their")
            try output.terminal.confirm("delete \(kind) \(EachOf.list(left)) and \(whose) output", yes: yes)
        }
        try await EachOf.run(names) { name in
            guard let id = try found[name]?.get(), left.contains(id) else { return }
            left.removeAll { $0 == id }
            let reply = try await client.send(JobAPI.delete, id)
            try output.report(reply, name: id, "job `\(id)` deleted")
        }
        output.next("job ls")
    }
}
