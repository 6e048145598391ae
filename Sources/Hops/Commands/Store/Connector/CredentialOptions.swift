// SPDX-License-Identifier: Apache-2.0
internal import ArgumentParser
internal import BaseText
internal import HopsConnectors
internal import HopsFiles
internal import HopsModel
internal import HopsTerminal

struct PasswordOptions: ParsableArguments {
    @Option("Password. Other users can see it in the process list.", valueName: "text") var password: String?
    @Option("File that has the password, or - for standard input.", valueName: "path")
    var passwordFile: String?
    @Option("Environment variable that has the password.", valueName: "name") var passwordEnv: String?

    func read() throws -> String? {
        try secret("--password", text: password, file: passwordFile, variable: passwordEnv)
    }
}

struct KeyOptions: ParsableArguments {
    @Option("Access key ID (default: AWS_ACCESS_KEY_ID).", valueName: "id") var accessKey: String?
    @Option(
        "Secret key (default: AWS_SECRET_ACCESS_KEY). Other users can see it in the process list.", valueName: "key")
    var secretKey: String?
    @Option("File that has the secret key, or - for standard input.", valueName: "path")
    var secretKeyFile: String?
    @Option("Environment variable that has the secret key.", valueName: "name") var secretKeyEnv: String?

    func read(usesEnvironment: Bool = true) throws -> Credentials {
        var credentials = Credentials()
        credentials.accessKey = accessKey
        credentials.secretKey = try secret("--secret-key", text: secretKey, file: secretKeyFile, variable: secretKeyEnv)
        guard usesEnvironment else { return credentials }
        let variable = environmentValue("AWS_ACCESS_KEY_ID")
        credentials.accessKey = accessKey ?? variable
        credentials.secretKey = credentials.secretKey ?? environmentValue("AWS_SECRET_ACCESS_KEY")
        // A session token belongs to the access key that it was issued with.
        if variable != nil, credentials.accessKey == variable {
            credentials.sessionToken = environmentValue("AWS_SESSION_TOKEN")
        }
        return credentials
    }
}

struct CertificateOption: ParsableArguments {
    @Option("PEM file with the CA certificates that verify the server.", valueName: "path") var caFile: String?

    func read() throws -> String? {
        guard let caFile else { return nil }
        let text = try Files.userText(caFile)
        guard text.containsBytes("BEGIN CERTIFICATE") else {
            throw HopsError(.invalid, "`\(caFile)` has no PEM certificate")
        }
        return text
    }
}

struct ConnectorUpdate: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "update", abstract: "Replace the password or the keys of a connector.")
    @OptionGroup var target: ConnectorName
    @OptionGroup var password: PasswordOptions
    @OptionGroup var keys: KeyOptions
    @OptionGroup var certificates: CertificateOption
    @OptionGroup var global: GlobalOptions

    func run() throws {
        let client = try global.client()
        let type = try client.call(ConnectorOperations.get, Reference(target.name)).type
        var credentials = try keys.read(usesEnvironment: type == .s3)
        (credentials.password, credentials.caCertificates) = (try password.read(), try certificates.read())
        let request = UpdateConnectorRequest(name: target.name, credentials: credentials)
        let connector = try client.call(ConnectorOperations.update, request)
        try global.output.done(connector, "Updated the credentials of connector \(connector.name)")
    }
}

private func secret(_ option: String, text: String?, file: String?, variable: String?) throws -> String? {
    guard [text, file, variable].count(where: { $0 != nil }) <= 1 else {
        throw HopsError(.invalid, "give only one of \(option), \(option)-file and \(option)-env")
    }
    if let variable {
        // The message leaves the name out, in case it is the secret after a shell expanded it.
        guard let value = environmentValue(variable) else {
            throw HopsError(.invalid, "the environment variable that \(option)-env names is not set")
        }
        return value
    }
    guard let file else { return text }
    var bytes = Array(try Files.userText(file == "-" ? nil : file, bytesMax: 1 << 16).utf8)
    while bytes.last == 10 || bytes.last == 13 { bytes.removeLast() }
    guard !bytes.isEmpty else { throw HopsError(.invalid, "the file of \(option)-file is empty") }
    return String(decoding: bytes, as: UTF8.self)
}
