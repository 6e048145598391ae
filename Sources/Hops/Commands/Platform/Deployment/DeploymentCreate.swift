// SPDX-License-Identifier: Apache-2.0
internal import ArgumentParser
internal import BaseText
internal import HopsFeatures
internal import HopsFiles
internal import HopsModel
internal import HopsPlatform
internal import HopsTerminal

struct DeploymentCreate: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "create", abstract: "Serve a model, and wait until it answers.",
        discussion: """
            With a store on a Hivemind cluster the deployment is an app; otherwise it runs
            as local processes. If the deployment serves another version of the model,
            this command rolls out the new one, like `hops deployment update`.

            Example:
              hops deployment create delays --instances 3
            """)
    @Argument(help: "Name of the model, or NAME@ALIAS.") var model: String
    @Option("Version of the model (default: the newest).", valueName: "n") var version: Int?
    @Option(help: "Name of the deployment (default: the model's, without `_` and `-`).") var name: String?
    @Flag(help: "Only record the deployment; `hops deployment start` starts it.") var noStart = false
    @OptionGroup var options: DeploymentOptions
    @OptionGroup var waiting: Waiting
    @OptionGroup var global: GlobalOptions

    func run() throws {
        let deployments = try Deployments(global)
        let alias = alias(in: model)
        let model = try deployments.client.call(ModelOperations.get, Reference(model, version: version))
        let name = name ?? Deployment.defaultName(forModel: model.name)
        let existing = try deployments.list().first { $0.name == name }
        if let existing,
            noStart || existing.modelName != model.name
                || (existing.modelVersion == model.version && existing.status != .failed)
        {
            throw HopsError(
                .conflict,
                "deployment `\(name)` already exists, for model \(existing.modelName):\(existing.modelVersion)",
                hint: "change it with `hops deployment update \(name)`, or choose another --name")
        }
        let previous = existing == nil ? nil : try deployments.spec(name)
        let base = try previous ?? DeploymentSpec(model: model.reference, runtime: deployments.defaultRuntime())
        let view = try deployments.apply(
            name, options.applied(to: base, model: model, alias: alias), replacing: previous,
            timeoutSeconds: noStart ? nil : waiting.seconds())
        try report(view, previous == nil ? "Created" : "Updated", to: global.output)
    }
}

struct DeploymentUpdate: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "update", abstract: "Roll out another model version or new settings.",
        discussion: """
            Running instances stop only when new ones are ready. If the new ones fail, the
            deployment is rolled back. Settings that you do not give stay as they are.
            A deployment of NAME@ALIAS gets the version that has the alias now.

            Example:
              hops deployment update delays --version 2
            """)
    @Argument(help: "Name of the deployment.") var name: String
    @Option("Model to serve; its newest version unless you give one or an alias.", valueName: "name[@alias]")
    var model: String?
    @Option("Version of the model.", valueName: "n") var version: Int?
    @OptionGroup var options: DeploymentOptions
    @OptionGroup var waiting: Waiting
    @OptionGroup var global: GlobalOptions

    func run() throws {
        let deployments = try Deployments(global)
        let previous = try deployments.spec(name)
        let named = model ?? (version == nil ? previous.modelAlias.map { "\(previous.modelName)@\($0)" } : nil)
        let reference = Reference(
            named ?? previous.modelName, version: version ?? (named == nil ? previous.modelVersion : nil))
        let spec = try options.applied(
            to: previous, model: deployments.client.call(ModelOperations.get, reference),
            alias: alias(in: reference.name))
        let view = try deployments.apply(name, spec, replacing: previous, timeoutSeconds: waiting.seconds())
        try report(view, "Updated", to: global.output)
    }
}

struct DeploymentOptions: ParsableArguments {
    @Option("Number of instances (default 1).", valueName: "n") var instances: Int?
    @Option("Same as --instances.", valueName: "n") var replicas: Int?
    @Option("Python file with a class Predictor or Predict; local, or in the model.", valueName: "file")
    var script: String?
    @Option("Python file with a class Transformer; local, or in the model.", valueName: "file")
    var transformer: String?
    @Option("Limits of each instance on a cluster.", valueName: "cpu=0.5,memory=1g,gpus=1")
    var resources: [String] = []
    @Option(help: "Image with Python and the model's packages (default: a copy of this machine's Python).")
    var image: String?
    @Option("Python that runs the model (HOPS_PYTHON, default python3).", valueName: "path")
    var python: String?
    @Option("Installed Python package to add to the default image; repeatable.", valueName: "name")
    var package: [String] = []
    @Option("Environment variable of the instances; repeatable.", valueName: "name=value")
    var env: [String] = []
    @Option("Port to publish on every node, or to listen on locally; 0 for none.", valueName: "n")
    var port: UInt16?
    @Option("Require one of this file's keys, one per line, for predictions.", valueName: "file")
    var keyFile: String?
    @Flag(help: "Stop requiring a key for predictions.") var noKey = false

    func applied(to base: DeploymentSpec, model: RegisteredModel, alias: String?) throws -> DeploymentSpec {
        guard instances == nil || replicas == nil else {
            throw HopsError(.invalid, "give either --instances or --replicas, not both")
        }
        var spec = base
        (spec.modelName, spec.modelVersion, spec.modelAlias) = (model.name, model.version, alias)
        spec.instances = instances ?? replicas ?? base.instances
        spec.script = try script.map(read) ?? base.script
        spec.transformer = try transformer.map(read) ?? base.transformer
        (spec.image, spec.port) = (image ?? base.image, port == 0 ? nil : port ?? base.port)
        guard keyFile == nil || !noKey else {
            throw HopsError(.invalid, "give either --key-file or --no-key, not both")
        }
        // Every reader of the store can see the record, so it has only digests.
        spec.keyDigests = try keyFile.map { try readKeys($0).map(digest) } ?? (noKey ? nil : base.keyDigests)
        if !resources.isEmpty { spec.resources = try InstanceResources(parsing: resources) }
        if spec.image != nil {
            guard package.isEmpty else { throw HopsError(.invalid, "--package cannot add to the image of --image") }
            spec.python = python ?? (base.image == nil ? nil : base.python)
        } else if python != nil || (spec.runtime == .local && base.python == nil) {
            // A later `start` may run outside the virtual environment.
            spec.python = try findPython(python)
        }
        let framework = ["torch", "tensorflow"].filter { $0 == model.framework }
        let packages = Set((base.packages ?? []) + package + framework).sorted()
        spec.packages = packages.nonEmpty
        var given: [String: String] = [:]
        for item in env {
            let (name, value) = item.cut(at: "=")
            guard let value, !name.isEmpty, given.updateValue(value, forKey: name) == nil else {
                throw HopsError(
                    .invalid, "invalid or repeated environment variable `\(item)`", hint: "write NAME=VALUE")
            }
        }
        if !given.isEmpty { spec.environment = given.merging(base.environment ?? [:]) { new, _ in new } }
        return spec
    }

    private func digest(_ key: String) throws -> String {
        try ModelFile(path: "", savingTo: nil) { try $0(Array(key.utf8)) }.sha256
    }

    private func read(_ path: String) throws -> DeploymentSpec.Script {
        guard Files.exists(path) else { return .init(name: path, text: nil) }
        let text = try Files.userText(path, bytesMax: DeploymentSpec.Script.bytesMax)
        return .init(name: path.splitBytes(at: "/").last ?? path, text: text)
    }
}

private func alias(in name: String) -> String? {
    name.splitBytes(at: "@", maxSplits: 1).dropFirst().first.map(Name.folded)
}

/// Never empty.
func readKeys(_ path: String) throws -> [String] {
    let keys = try Files.text(path).splitBytes(at: "\n").map(\.trimmed).filter { !$0.isEmpty }
    guard !keys.isEmpty, keys.allSatisfy({ $0.utf8.count >= 16 && $0.utf8.allSatisfy { $0 > 32 && $0 < 127 } }) else {
        throw HopsError(
            .invalid, "each line of `\(path)` must be a key of at least 16 visible ASCII characters",
            hint: "create one with `openssl rand -hex 24`")
    }
    return keys
}

struct Waiting: ParsableArguments {
    @Option(help: .init("Time for an instance to load the model.", valueName: "duration")) var timeout = "10m"

    func seconds() throws -> Int64 {
        let seconds = try parseSeconds(timeout)
        guard (1...3600).contains(seconds) else { throw HopsError(.invalid, "--timeout must be from 1s to 1h") }
        return seconds
    }
}

func report(_ view: DeploymentView, _ verb: String, to output: Output) throws {
    let place = view.status == .running ? view.endpoint.map { " at \($0)" } : nil
    try output.done(view, "\(verb) deployment \(view.name): model \(view.modelName):\(view.modelVersion)\(place ?? "")")
}
