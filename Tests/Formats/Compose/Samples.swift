// SPDX-License-Identifier: Apache-2.0
import Testing

@testable import Compose

/// Files in memory, below `/app`.
struct Samples {
    var files: [String: [UInt8]] = [:]
    var directories: Set<String> = []
    var request = ComposeRequest(environment: ["HOME": "/home/ann"], currentDirectory: "/app")

    /// - Parameter files: text by path, from `/app` when it is relative.
    init(_ files: [String: String], environment: [String: String] = [:]) {
        for (path, text) in files { self.files[PathText.absolute(path, from: "/app")] = Array(text.utf8) }
        request.environment.merge(environment) { $1 }
    }

    func load() throws(ComposeError) -> Project {
        let (files, directories) = (files, directories)
        let access = FileAccess(
            kind: { files[$0] != nil ? .file : directories.contains($0) ? .directory : .missing },
            read: { path throws(FileAccess.Failure) in
                guard let bytes = files[path] else { throw FileAccess.Failure("it is gone") }
                return bytes
            })
        return try request.load(access)
    }

    /// What is wrong with the files, as text.
    func fault(sourceLocation: SourceLocation = #_sourceLocation) -> String {
        do throws(ComposeError) {
            let project = try load()
            Issue.record("was read: \(project.services.map(\.name))", sourceLocation: sourceLocation)
            return ""
        } catch {
            return error.description
        }
    }
}

/// A project of one file.
func project(_ text: String, environment: [String: String] = [:]) throws -> Project {
    try Samples(["compose.yaml": text], environment: environment).load()
}

/// A service `web` with an image and these lines, which are indented as they must be.
func service(_ lines: String, environment: [String: String] = [:], below: String = "") throws -> Project.Service {
    let project = try project(web(lines) + below, environment: environment)
    return try #require(project.services.first { $0.name == "web" })
}

func web(_ lines: String) -> String {
    let indented = lines.split(separator: "\n", omittingEmptySubsequences: false).map { "    \($0)" }
    return "services:\n  web:\n    image: nginx\n" + indented.joined(separator: "\n") + "\n"
}

/// What is wrong with one file.
func fault(_ text: String, environment: [String: String] = [:], sourceLocation: SourceLocation = #_sourceLocation)
    -> String
{
    Samples(["compose.yaml": text], environment: environment).fault(sourceLocation: sourceLocation)
}

extension Project.Service {
    /// A variable's value; "-" when it is removed, nil when nothing is said of it.
    func variable(_ name: String) -> String? {
        environment.first { $0.name == name }.map { $0.value ?? "-" }
    }
}
