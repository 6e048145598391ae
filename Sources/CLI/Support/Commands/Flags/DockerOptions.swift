// SPDX-License-Identifier: Apache-2.0
package import APIClient
package import ArgumentParser
package import Model
internal import Parse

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
                    "--security-opt `\(text)`: custom security profiles are not supported",
                    hint: "add the capabilities that the app needs with --cap-add, or disable a profile, as in "
                        + "seccomp=unconfined")
            }
        }
        return isForbidding
    }

    /// What to say of a flag that has no place here: why, and what to write.
    package static func advice(_ flag: String) -> (why: String, hint: String)? {
        switch flag.drop(while: { $0 == "-" }).prefix(while: { $0 != "=" }) {
        case "rm":
            ("apps are not removed automatically", "remove the flag; run `hivemind app rm NAME` to delete the app")
        case "i", "t", "it", "ti", "interactive", "tty":
            (
                "a deploy does not attach a terminal",
                "remove the flag, or use `hivemind run -dit`, then `hivemind attach`"
            )
        case "link":
            (
                "links are not needed",
                "remove the flag: apps reach each other by name; for a port on the node itself, use --port "
                    + "target=80,published=80,mode=host"
            )
        case "P", "publish-all":
            (
                "each port must be published explicitly",
                "use --port 8080:80 for each port, or --port 80 for any free host port"
            )
        case "pull": ("every deploy already checks the registry", "remove the flag")
        case "memory-reservation": ("this flag has a different name in Hivemind", "use --reserve-memory")
        case "scale": ("this flag has a different name in Hivemind", "use --replicas")
        default: nil
        }
    }
}
