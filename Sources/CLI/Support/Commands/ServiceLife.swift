// SPDX-License-Identifier: Apache-2.0
package import APIClient
internal import APIModel
package import ArgumentParser
package import Console
package import Model

/// On verbs that are about an app as a whole, or one service of it.
package struct ServiceChoice: ParsableArguments {
    @Option("Apply only to this service of the app; same as APP/SERVICE.", valueName: "name")
    package var service: String?

    package init() {}

    /// - Parameter names: as they were given.
    /// - Returns: nil where only apps are named.
    package func parts(_ names: [String]) throws(CLIError) -> [ServiceLife.Part]? {
        try Self.parts(names, service: service)
    }

    package static func parts(_ names: [String], service: String?) throws(CLIError) -> [ServiceLife.Part]? {
        guard service != nil || names.contains(where: { $0.contains("/") }) else { return nil }
        var parts: [ServiceLife.Part] = []
        for name in names {
            let words = name.parts(between: "/").map(String.init)
            guard words.count <= 2, !words.contains("") else {
                throw .usage("invalid service name `\(name)`", hint: "use APP/SERVICE, or APP --service SERVICE")
            }
            if let service, let own = words.dropFirst().first, own != service {
                throw .usage("the service is specified twice: `\(own)` and `\(service)`", hint: "remove --service")
            }
            let part = ServiceLife.Part(app: words[0], service: words.dropFirst().first ?? service)
            if !parts.contains(part) { parts.append(part) }
        }
        return parts
    }
}

/// Stops, starts or restarts services one by one, while the rest of their apps goes on.
package struct ServiceLife: Sendable {
    package struct Part: Hashable, Sendable {
        package var app: String
        /// Nil for all of it.
        package var service: String?

        package init(app: String, service: String? = nil) {
            self.app = app
            self.service = service
        }

        package var text: String { service.map { "\(app)/\($0)" } ?? app }
    }

    package let client: Client
    package let output: Output
    let action: ServiceAction

    package init(client: Client, output: Output, action: ServiceAction) {
        self.client = client
        self.output = output
        self.action = action
    }

    package func run(_ parts: [Part], wait: WaitOptions, started: Duration) async throws {
        let timeout = try wait.limit()
        var answers: [Answer<AppView>] = []
        if parts.count > 1 {
            // A name that is wrong leaves the others as they are.
            for app in Set(parts.map(\.app)).sorted() {
                _ = try await client.call(AppAPI.get, app)
            }
        }
        // What one of them meets comes before any wait.
        try await DryRun.each(parts) { part in
            answers.append(try await action.send(to: part.app, service: part.service, client))
        }
        for (index, (part, answer)) in zip(parts, answers).enumerated() {
            guard action == .stop else {
                // The last release of an app has what the ones before it brought.
                if parts[(index + 1)...].contains(where: { $0.app == part.app }) { continue }
                let outcome = RolloutOutcome(client: client, output: output, app: part.app, verb: action.rawValue)
                try await outcome.finish(answer, wait: wait, started: started)
                continue
            }
            var ended = answer
            if !wait.isNotWaiting {
                let watch = RolloutWatch(
                    client: client, app: part.app, terminal: output.terminal, timeout: timeout, started: started)
                ended = try await output.terminal.wait(
                    interrupted: "stopped waiting; the tasks of `\(part.text)` are still stopping",
                    hint: "run `hivemind ps \(part.text)\(output.context)` to see their progress"
                ) {
                    if let service = part.service { return try await watch.stopped(service: service) }
                    return try await watch.stopped(answer)
                }
            }
            try output.show(json: ended.body, names: [part.text]) { _ in
                "`\(part.text)` is \(wait.isNotWaiting ? "being stopped" : "stopped")\n"
            }
        }
        if action == .stop { output.next("start \(parts.map(\.text).joined(separator: " "))") }
    }
}
