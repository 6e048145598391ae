// SPDX-License-Identifier: Apache-2.0
internal import ArgumentParser
internal import Console

/// Helm's flags that select a chart and its values.
struct ChartOptions: ParsableArguments {
    @Option(
        "YAML file with values, or - for standard input (repeatable).", valueName: "file", short: "f",
        completion: .file())
    var values: [String] = []
    @Option("Set values, such as a.b=1,c=2 (repeatable).", valueName: "key=value") var set: [String] = []
    @Option("Set values as strings (repeatable).", valueName: "key=value") var setString: [String] = []
    @Option("Set values to the contents of files (repeatable).", valueName: "key=file") var setFile: [String] = []
    @Option("Set values as JSON (repeatable).", valueName: "key=json") var setJson: [String] = []
    @Option("Set one value to a literal string (repeatable).", valueName: "key=value") var setLiteral: [String] = []
    @Option(help: "Version or version constraint of the chart (default: the latest).")
    var version: String?
    @Option("URL of the chart repository.", valueName: "url") var repo: String?
    @Flag(help: "Include development versions of the chart.")
    var devel: Bool = false
    @Flag(help: "Use HTTP instead of HTTPS for an OCI registry.")
    var plainHttp: Bool = false
    @Option(help: "User name for the chart repository or registry.")
    var username: String?
    @Option(help: "Password for the chart repository or registry; --password-stdin is safer.")
    var password: String?
    @Flag(help: "Read the password from standard input.")
    var passwordStdin: Bool = false
    @Option("Read the password from a file.", valueName: "file", completion: .file())
    var passwordFile: String?
    @Flag(help: "Also send the login to other hosts that the repository refers to.")
    var passCredentials: Bool = false
    @Option("CA certificates for the repository's server.", valueName: "file", completion: .file())
    var caFile: String?
    @Option("Client certificate for the repository.", valueName: "file", completion: .file())
    var certFile: String?
    @Option("Key of the client certificate.", valueName: "file", completion: .file())
    var keyFile: String?
    @Flag(help: "Do not verify the certificate of the repository's server.")
    var insecureSkipTlsVerify: Bool = false
    @Flag(help: "Verify the chart's signature before using it.")
    var verify: Bool = false
    @Option("Public keys for --verify.", valueName: "file", completion: .file())
    var keyring: String?
    @Flag(help: "Download the dependencies of a chart directory first.")
    var dependencyUpdate: Bool = false
    @Flag(help: "Do not install the definitions in the chart's crds directory.")
    var skipCrds: Bool = false
    @Option("Kubernetes version that the templates see.", valueName: "version") var kubeVersion: String?
    @Option("Additional API version that the templates see (repeatable).", valueName: "api")
    var apiVersions: [String] = []

    mutating func validate() throws {
        passwordFile = try SecretFlags.path("password", file: passwordFile, stdin: passwordStdin)
        guard password == nil || passwordFile == nil else {
            throw ValidationError("use either --password or --password-stdin or --password-file")
        }
        guard (username != nil) == (password != nil || passwordFile != nil) else {
            throw ValidationError("a login needs --username, and --password or --password-stdin")
        }
        guard passwordFile != "-" || !values.contains("-") else {
            throw ValidationError("--password-stdin and `--values -` cannot both read standard input")
        }
    }

    var hasValues: Bool { ![values, set, setString, setFile, setJson, setLiteral].allSatisfy(\.isEmpty) }
}
