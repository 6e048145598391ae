// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
package import ArgumentParser
internal import CommandSupport
internal import Console
internal import ResourceAPI

package struct ResourceCommand: ParsableCommand {
    package init() {}

    package static let configuration = CommandConfiguration(
        commandName: "resource", abstract: "Manage custom resources and their kinds.",
        discussion: """
            A custom resource is a document of a kind that you define. An operator, which
            is a program that watches the resources, acts on them and reports their status.

            A resource looks like a Kubernetes object:
              apiVersion: example.com/v1
              kind: Website
              metadata: {name: blog, labels: {tier: web}}
              spec: {replicas: 2}
            """,
        subcommands: [
            ResourceKindCommand.self, ResourceExplain.self, ResourceApply.self,
            ResourceGet.self, ResourceList.self, ResourceWatchCommand.self, ResourcePatch.self, ResourceSetStatus.self,
            ResourceOwn.self, ResourceDelete.self,
        ], aliases: ["resources"])
}

/// `KIND NAME...` or `KIND/NAME...`, as kubectl takes them.
struct ResourceWords {
    var kind: String
    var names: [String]

    init(_ words: [String]) throws(CLIError) {
        let pairs: [[Substring]] = words.map {
            $0.parts(between: "/", maxSplits: 1)
        }
        kind = String(pairs.first?.first ?? "")
        let isPaired: Bool = pairs.first?.count == 2
        names = isPaired ? pairs.map { String($0.last ?? "") } : Array(words.dropFirst())
        guard !kind.isEmpty, !names.contains(""), !isPaired || pairs.allSatisfy({ $0.count == 2 && $0[0] == kind })
        else {
            throw .usage("specify one kind, and then names", hint: "write `website blog` or `website/blog`")
        }
    }

    func single() throws(CLIError) -> String {
        guard names.count == 1 else {
            throw .usage("specify one resource", hint: "write `\(kind) NAME` or `\(kind)/NAME`")
        }
        return names[0]
    }
}

struct SelectionOptions: ParsableArguments {
    @Option("Label selector, such as tier=web,env!=test or 'zone in (a,b)'.", valueName: "labels", short: "l")
    var selector: String?
    @Flag("Include all namespaces, even if a default namespace is set.", short: "A")
    var allNamespaces: Bool = false

    func client(_ global: GlobalOptions, _ scope: NamespaceOption) -> Client {
        let client: Client = global.client(scope)
        return allNamespaces ? Client(transport: client.transport, namespace: nil) : client
    }
}

@Sendable
func completeKinds(words: [String], index: Int, prefix: String) async -> [String] {
    await NameCompletion.items(ResourceAPI.definitions.description, ResourceDefinition.self, words: words).map(\.name)
}
