// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import BaseText
internal import Compose
internal import Console
internal import FoundationEssentials
internal import Kubernetes
internal import Model
internal import Projects
internal import ResourceAPI

/// Reads JSON or YAML documents from files, directories and standard input.
struct ManifestFiles {
    let terminal: Terminal

    func documents(_ names: [String]) throws -> [JSONValue] {
        var found: [JSONValue] = []
        for name in names {
            let path: String = terminal.absolutePath(name)
            guard name != "-", LocalFiles.real.kind(path) == .directory else {
                let source = InputSource(argument: name)
                found += try Self.parse(try terminal.readFile(source), name: source.name)
                continue
            }
            for file in try FileManager.default.contentsOfDirectory(atPath: path).sorted()
            where [".yaml", ".yml", ".json"].contains(where: { file.hasSuffix($0) }) {
                found += try Self.parse(try terminal.readFile(.file("\(path)/\(file)")), name: file)
            }
        }
        guard !found.isEmpty else {
            throw CLIError.usage(
                names.isEmpty ? "no file was specified" : "the input contains no document",
                hint: "specify a YAML or JSON file with -f FILE, or standard input with -f -")
        }
        return found
    }

    /// Resources and CRDs, also those in lists.
    func manifests(_ names: [String], namespace: String?) throws -> [ResourceManifest] {
        let all: [JSONValue] = try documents(names).flatMap {
            $0["metadata"]?["name"] == nil ? $0["items"]?.array ?? [$0] : [$0]
        }
        return try all.enumerated().map { (index, document) -> ResourceManifest in
            let manifest: ResourceManifest
            do throws(Problem) { manifest = try ResourceManifest(document) } catch {
                throw CLIError.usage("document \(index + 1): \(error.detail)", hint: error.hint)
            }
            if let namespace, let own = manifest.namespace, own != namespace {
                throw CLIError.usage(
                    "`\(manifest.name)` has the namespace \(Validation.shown(own)) in its file, not `\(namespace)`",
                    hint: "leave out --namespace, or remove `metadata.namespace`")
            }
            return manifest
        }
    }

    static func parse(_ bytes: [UInt8], name: String) throws(CLIError) -> [JSONValue] {
        // A YAML parser rejects some valid JSON, such as escaped surrogate pairs.
        if let json = String(validating: bytes, as: UTF8.self).flatMap({ JSONValue(parsing: $0) }) { return [json] }
        do throws(ComposeError) {
            return try PlainDocuments.read(bytes, file: name).filter { !$0.isNull }.map { JSONValue($0) }
        } catch { throw CLIError.faults(error) }
    }

    static func one(_ documents: [JSONValue]) throws(CLIError) -> JSONValue {
        guard documents.count == 1 else {
            throw .usage(
                "the input has \(documents.count) documents instead of one", hint: "pass one JSON or YAML document")
        }
        return documents[0]
    }
}
