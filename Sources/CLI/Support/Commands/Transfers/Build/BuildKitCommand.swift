// SPDX-License-Identifier: Apache-2.0
internal import Console
internal import FeatureAPI

/// BuildKit's own client. It keeps no images, so it writes the archive as it builds.
enum BuildKitCommand {
    static let program = "buildctl"

    /// Where it is asked for, or no other builder is there.
    static func isChosen(_ terminal: Terminal) -> Bool {
        if let wanted = terminal.setting("HIVEMIND_BUILDER"), wanted != "local" { return wanted == program }
        let path = terminal.environment("PATH")
        return ChildProgram.find(program, path: path) != nil
            && ImageBuild.Builder.allCases.allSatisfy { ChildProgram.find($0.rawValue, path: path) == nil }
    }

    /// - Parameter environment: for arguments that are a name alone, which it does not look up itself.
    static func words(_ build: ImageBuild, archive: String, secrets: [String] = [], environment: (String) -> String?)
        -> [String]
    {
        var words = [program, "build", "--frontend", "dockerfile.v0"]
        var options: [String] = []
        if build.context.contains("://") {
            options.append("context=\(build.context)")
            if let file = build.file { options.append("filename=\(file)") }
        } else {
            let file = build.file ?? "\(build.context)/Dockerfile"
            let name = String(file.split(separator: "/").last ?? "")
            let directory = String(file.dropLast(name.count))
            words += ["--local", "context=\(build.context)"]
            words += ["--local", "dockerfile=\(directory.isEmpty ? "." : directory)"]
            options.append("filename=\(name)")
        }
        if let target = build.target { options.append("target=\(target)") }
        for argument in build.arguments {
            if argument.contains("=") {
                options.append("build-arg:\(argument)")
            } else if let value = environment(argument) {
                options.append("build-arg:\(argument)=\(value)")
            }
        }
        for label in build.labels { options.append(label.contains("=") ? "label:\(label)" : "label:\(label)=") }
        for (index, (name, value)) in build.contexts.sorted(by: <).enumerated() {
            if ImageBuild.isDirectory(value) { words += ["--local", "context\(index)=\(value)"] }
            options.append("context:\(name)=\(ImageBuild.isDirectory(value) ? "local:context\(index)" : value)")
        }
        let hosts: [String] = build.extraHosts.map { $0.split(separator: ":", maxSplits: 1).joined(separator: "=") }
        if !hosts.isEmpty { options.append("add-hosts=\(hosts.joined(separator: ","))") }
        if !build.ulimits.isEmpty { options.append("ulimit=\(build.ulimits.joined(separator: ","))") }
        if let bytes = build.sharedMemoryBytes { options.append("shm-size=\(bytes)") }
        if let network = build.network { options.append("force-network-mode=\(network)") }
        words += secrets.flatMap { ["--secret", $0] } + build.ssh.flatMap { ["--ssh", $0] }
        if build.pulls { options.append("image-resolve-mode=pull") }
        for option in options { words += ["--opt", option] }
        if build.isWithoutCache { words.append("--no-cache") }
        return words + ["--output", "type=docker,name=\(build.image),dest=\(archive)"]
    }
}
