// SPDX-License-Identifier: Apache-2.0
package import APIClient
package import Model

/// What the daemon is told of registries: `--insecure-registry`, `--registry-ca`, `--registry-mirror` and
/// `--registry-helper`.
package enum RegistryParser {
    /// - Parameter absolute: resolves a path against the working directory.
    package static func settings(
        insecure: [String], authorities: [String], mirrors: [String], helpers: [String] = [],
        absolute: (String) -> String
    ) throws(CLIError) -> RegistrySettings {
        var settings = RegistrySettings()
        for text in insecure { settings.insecure.insert(try host(text, "--insecure-registry")) }
        for text in authorities {
            guard let (name, file) = pair(text), !file.isEmpty else {
                throw .usage(
                    "invalid --registry-ca `\(text)`: expected REGISTRY=FILE",
                    hint: "use a form like --registry-ca registry.example:5000=/etc/ssl/own-ca.pem")
            }
            settings.authorities[try host(name, "--registry-ca")] = absolute(file)
        }
        for text in mirrors {
            // An address has no `=` in front of its colon.
            let isNamed = text.firstIndex(of: "=").map { $0 < (text.firstIndex(of: "/") ?? text.endIndex) } ?? false
            let (name, address) = isNamed ? pair(text) ?? (RegistryName.hub, text) : (RegistryName.hub, text)
            let (registry, mirror) = (try host(name, "--registry-mirror"), try mirror(address))
            settings.mirrors[registry, default: []].append(mirror)
        }
        for text in helpers {
            let (registry, program) = try helper(text)
            settings.credentialHelpers[registry] = program
        }
        return settings
    }

    /// `[NAMESPACE//]HOST=PROGRAM`
    private static func helper(_ text: String) throws(CLIError) -> (registry: String, program: String) {
        guard let (name, program) = pair(text), !program.isEmpty, program.hasPrefix("/") || !program.contains("/")
        else {
            throw .usage(
                "invalid --registry-helper `\(text)`: expected [NAMESPACE//]REGISTRY=PROGRAM",
                hint: "PROGRAM is an absolute path, or a name such as ecr-login for docker-credential-ecr-login")
        }
        var scoped = name.hasPrefix("*//") ? ScopedName(owner: "*", name: String(name.dropFirst(3))) : ScopedName(name)
        scoped.name = try host(scoped.name, "--registry-helper")
        let isComplete = program.hasPrefix("/") || program.hasPrefix("docker-credential-")
        return (scoped.description, isComplete ? program : "docker-credential-\(program)")
    }

    private static func pair(_ text: String) -> (String, String)? {
        text.firstIndex(of: "=").map { (String(text[..<$0]), String(text[text.index(after: $0)...])) }
    }

    private static func host(_ text: String, _ flag: String) throws(CLIError) -> String {
        guard RegistryName.isValid(text) else {
            throw .usage(
                "\(flag) `\(text)` is not a valid registry name", hint: "use host[:port], as it appears in image names")
        }
        return RegistryName.canonical(text)
    }

    private static func mirror(_ text: String) throws(CLIError) -> String {
        var address = text
        while address.hasSuffix("/") { address.removeLast() }
        let host = RegistryName.host(of: address)
        // Images are below /v2/ of it.
        guard host != address, RegistryName.isValid(host), address.lowercased().hasSuffix("://\(host.lowercased())")
        else {
            throw .usage(
                "--registry-mirror `\(text)` is not a valid mirror URL",
                hint: "use a URL without a path, such as https://mirror.example or http://10.0.0.5:5000")
        }
        return address
    }
}
