// SPDX-License-Identifier: Apache-2.0
package import APIClient
package import APIModel
internal import Compose
internal import Model
internal import Parse

/// Keys of a service that ask for what is done anyway by some of their values, and by others for something else.
enum WeighedKeys {
    /// What `platform` asks of nodes; nil where there are none to choose from.
    static func platformConstraint(of service: Project.Service, isThisMachine: Bool) -> String? {
        isThisMachine ? nil : service.platform.flatMap { NodePlatform.constraint(for: $0) }
    }

    /// - Parameter isThisMachine: no other one runs it.
    /// - Returns: nil for all other keys.
    static func verdict(
        _ key: String, of service: Project.Service, isThisMachine: Bool
    ) -> (verdict: KeyFinding.Verdict, message: String)? {
        switch key {
        case "dns":
            // With the node's network it asks them itself.
            if service["network_mode"]?.text == "host" {
                return (.honoured, "the service cannot resolve cluster DNS names")
            }
            guard let own = service.dns.first(where: { IPAddress($0)?.isAskedByNodes == false }) else {
                return (.honoured, "")
            }
            return (
                .changed,
                "DNS server \(own) is skipped; the node uses the other servers listed, or its own if there are "
                    + "none"
            )
        case "logging":
            do throws(CLIError) {
                if try service.logSize() == 0 { return (.honoured, "no logs are stored") }
                if try service.logSize() != nil {
                    return (.honoured, "each container keeps up to max-size × max-file of logs")
                }
                let driver: String = service["logging"]?["driver"]?.text ?? "local"
                guard ["local", "json-file", ""].contains(driver) else {
                    return (.changed, "logs are stored on the nodes; to forward them, see `hivemind log-target`")
                }
                return (.ignored, "logs are stored on the nodes; read them with `hivemind logs`")
            } catch {
                return (.refused, error.message)
            }
        case "platform":
            let own = "\(ImagePlatform.own.os)/\(ImagePlatform.own.architecture)"
            let isOwn = service.platform == own || service.platform?.hasPrefix("\(own)/") == true
            if isThisMachine, isOwn { return (.honoured, "") }
            if let constraint = platformConstraint(of: service, isThisMachine: isThisMachine) {
                return (.honoured, "the service runs on nodes that match `\(constraint)`")
            }
            return (
                .changed,
                "each node pulls the image for its own platform; use labels and constraints to select nodes"
            )
        case "runtime":
            let name = service["runtime"]?.text ?? ""
            if ["runc", "crun", "io.containerd.runc.v2"].contains(name) { return (.honoured, "") }
            guard name == "nvidia" else { return (.refused, "only crun and runc are supported; remove the key") }
            // It was the way to GPUs before there was one in Compose files.
            if !service.deviceRequests.isEmpty { return (.honoured, "") }
            return (.changed, "all containers run with crun or runc; add `gpus: all` to use GPUs")
        case "pull_policy":
            switch service.pullPolicy ?? "missing" {
            case "always", "missing", "never": return (.honoured, "")
            case "build" where service.build != nil: return (.honoured, "every `hivemind up` builds the image")
            case "build": return (.changed, "the service has no `build`, so the image is pulled if no node has it")
            default: return (.changed, "every `hivemind up` checks the registry, regardless of the interval")
            }
        default: return nil
        }
    }
}

extension Project.Service {
    /// What `pull_policy` comes to. Those that name a time ask each time.
    package var pull: PullPolicy {
        let word = pullPolicy ?? "missing"
        return word == "build" ? .missing : PullPolicy(rawValue: word) ?? .always
    }

    /// The size that `logging` sets: 0 for the driver `none`, and nil for the default.
    package func logSize() throws(CLIError) -> Int64? {
        if self["logging"]?["driver"]?.text == "none" { return 0 }
        guard ["json-file", "local"].contains(self["logging"]?["driver"]?.text ?? "local") else { return nil }
        let options = self["logging"]?["options"]
        return try DockerLogOptions.size(maxSize: options?["max-size"]?.text, maxFile: options?["max-file"]?.text)
    }
}
