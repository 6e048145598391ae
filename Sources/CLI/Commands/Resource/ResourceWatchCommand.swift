// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import BaseText
internal import CommandSupport
internal import Console
internal import Deploys
internal import Model
internal import ResourceAPI

struct ResourceWatchCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "watch", abstract: "Print each change of the resources of a kind.",
        discussion: """
            Starts with the current resources, unless you add --after. After a lost
            connection it resumes without missing a change. If the cluster no longer has
            those changes, it fails, and you must list the resources again. With -o json,
            it prints one event on each line.
            """,
        examples: "resource watch websites", "resource watch website blog --after 1042 -o json")

    @Argument(
        help: ArgumentHelp("The kind, and optionally one name.", valueName: "kind name"),
        completion: .custom(completeKinds))
    var words: [String]
    @OptionGroup var selection: SelectionOptions
    @Option(
        name: [.long, .customLong("resource-version")],
        help: ArgumentHelp("Print the changes after this index of a list or an event.", valueName: "index"))
    var after: UInt64?
    @OptionGroup var global: GlobalOptions
    @OptionGroup var scope: NamespaceOption

    func run() async throws {
        let printer: ChangePrinter = ChangePrinter(
            client: selection.client(global, scope), output: try global.result(scope))
        try await printer.follow(try ResourceWords(words), selector: selection.selector, after: after)
    }
}

/// Follows a watch until Ctrl-C, and resumes it when the connection breaks.
struct ChangePrinter: Sendable {
    let client: Client
    let output: Output

    func follow(_ given: ResourceWords, selector: String?, after: UInt64?) async throws {
        let query: Client.Query = [("selector", selector), ("name", given.names.isEmpty ? nil : try given.single())]
        let kind: String = given.kind
        _ = try await output.terminal.untilInterrupted { try await follow(kind, query, after: after) }
    }

    private func follow(_ kind: String, _ query: Client.Query, after: UInt64?) async throws {
        var position: UInt64 = after ?? 0
        var hasConnected: Bool = after == nil
        if after == nil {
            // A list is complete or fails, whereas the first events of a watch cannot be resumed.
            let list: JSONValue = try await client.send(ResourceAPI.list, kind, query: query).document()
            for item in list["items"]?.array ?? [] { try print(WatchEvent(.added, index: nil, object: item)) }
            position = UInt64(clamping: list["index"]?.integer ?? 0)
        }
        var isReported: Bool = false
        while true {
            var buffer: [UInt8] = []
            do {
                let resume: Client.Query = [("watch", "true"), ("after", String(position))]
                try await client.pieces(
                    ResourceAPI.list, kind, query: query + resume, timeout: nil, silence: .seconds(30)
                ) { piece in
                    (hasConnected, isReported) = (true, false)
                    buffer += piece
                    while let end = buffer.firstIndex(of: UInt8(ascii: "\n")) {
                        let line: JSONValue? = JSONValue(parsing: String(utf8: buffer[..<end]))
                        buffer.removeSubrange(...end)
                        guard let event = line.flatMap({ WatchEvent($0) }) else { continue }
                        try print(event)
                        position = event.index ?? position
                    }
                }
            } catch let error as CLIError where hasConnected && error.mayPass {
                if !isReported { output.terminal.note("connection lost: \(error.message); reconnecting") }
                isReported = true
            }
            try Task.checkCancellation()
            try await output.terminal.sleep(.milliseconds(500))
        }
    }

    private func print(_ event: WatchEvent) throws {
        guard let object = event.object else { return }
        guard event.type != .error else {
            let reply: APIReply = APIReply(status: Int(object["status"]?.integer ?? 500), body: object.bytes)
            throw Client.error(reply, client.request(ResourceAPI.definitions.description))
        }
        switch output.format {
        case .json: output.terminal.print(event.json.jsonText)
        case .yaml: output.terminal.write(Array("---\n\(try JSONText.yaml(event.json))".utf8))
        case .fields(let template): output.terminal.print(template.filled(with: object))
        default:
            let words: [String?] = [
                event.type.rawValue, object["metadata"]?["resourceVersion"]?.text,
                object["metadata"]?["namespace"]?.text,
                object.reference, object.summary,
            ]
            try output.show(json: object.bytes, names: [object.reference]) { _ in
                words.compactMap { $0?.printable }.joined(separator: "  ") + "\n"
            }
        }
    }
}
