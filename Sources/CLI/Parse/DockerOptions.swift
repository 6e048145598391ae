// SPDX-License-Identifier: Apache-2.0
package import APIClient
package import ArgumentParser
package import Model

/// Flags of `docker run` that have another name here, or need none. Taken as they are, and not shown in help.
package struct DockerOptions: ParsableArguments {
    @Option(help: .hidden) package var publish: [String] = []
    @Option(help: .hidden) package var mount: [String] = []
    @Option(help: .hidden) package var cpus: String?
    @Option(help: .hidden) package var pidsLimit: Int64?
    @Option(help: .hidden) package var shmSize: String?
    @Option(help: .hidden) package var securityOpt: [String] = []
    /// Says nothing in Docker either.
    @Option(help: .hidden) var expose: [String] = []
    /// Apps always run in the background.
    @Flag(name: [.customShort("d"), .long], help: .hidden) package var detach = false

    package init() {}

    /// Of `--mount` and `--shm-size`.
    package func mounts(directory: String) throws(CLIError) -> [MountSpec] {
        var mounts: [MountSpec] = []
        for text in mount { mounts.append(try MountParser.mount(text, directory: directory)) }
        if let shmSize {
            let size = try SizeParser.bytes(shmSize, flag: "--shm-size")
            mounts.append(MountSpec(source: .tmpfs(sizeBytes: size), target: "/dev/shm"))
        }
        return mounts
    }

    /// Whether `--security-opt` forbids new privileges.
    package func forbidsNewPrivileges() throws(CLIError) -> Bool {
        var isForbidding = false
        for text in securityOpt {
            switch text.split(separator: ":").joined(separator: "=") {
            case "no-new-privileges", "no-new-privileges=true": isForbidding = true
            case "no-new-privileges=false": isForbidding = false
            // There is no SELinux here to be switched off.
            case "label=disable": break
            case let option where Confinement.lifted(by: [option]) != nil: break
            default:
                throw .usage(
                    "--security-opt `\(text)`: the profiles of containers cannot be changed",
                    hint: "name what the app needs with --cap-add, or switch one off, as with seccomp=unconfined")
            }
        }
        return isForbidding
    }

    /// What to say of a flag that has no place here: why, and what to write.
    package static func advice(_ flag: String) -> (why: String, hint: String)? {
        switch flag.drop(while: { $0 == "-" }).prefix(while: { $0 != "=" }) {
        case "rm": ("an app stays until it is deleted", "leave it out; `hivemind app delete NAME` removes the app")
        case "i", "t", "it", "ti", "interactive", "tty":
            ("this deploys without a terminal", "leave it out, or write `hivemind run -dit`, then `hivemind attach`")
        case "link":
            (
                "apps need no links",
                "leave it out: apps reach one another by name; for a port of the node itself write "
                    + "--port target=80,published=80,mode=host"
            )
        case "P", "publish-all":
            ("ports have to be named", "write --port 8080:80 for each, or --port 80 for any free one")
        case "log-driver": ("logs are kept as they are", "leave it out; `hivemind app logs NAME` shows them")
        case "pull": ("each deploy asks the registry", "leave it out")
        case "memory-reservation": ("it has another name here", "write --reserve-memory")
        case "scale": ("it has another name here", "write --replicas")
        default: nil
        }
    }
}
