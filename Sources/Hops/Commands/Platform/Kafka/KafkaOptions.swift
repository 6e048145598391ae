// SPDX-License-Identifier: Apache-2.0
internal import ArgumentParser
internal import BaseText
internal import HopsDrivers
internal import HopsFiles
internal import HopsModel
public import HopsPlatform
internal import HopsTerminal

struct KafkaOptions: ParsableArguments {
    @OptionGroup var global: GlobalOptions
    @OptionGroup var service: ServiceOptions
    @Option("PLAIN (default), SCRAM-SHA-256 or SCRAM-SHA-512 (HOPS_KAFKA_SASL_MECHANISM).", valueName: "name")
    var saslMechanism: String?
    @Option("CA certificates for TLS (HOPS_KAFKA_CA_FILE).", valueName: "file") var caFile: String?
    @Option("Client certificate for TLS (HOPS_KAFKA_CERT_FILE).", valueName: "file") var certFile: String?
    @Option("Key of the client certificate (HOPS_KAFKA_KEY_FILE).", valueName: "file") var keyFile: String?

    /// Connects, and runs `body` while the port forwards are open.
    func withClient(_ body: (KafkaClient) throws -> Void) throws {
        let platform = try Platform(global, service)
        let address = try platform.require(.kafka)
        let flags = ["sasl_mechanism": saslMechanism, "ca_file": caFile, "cert_file": certFile, "key_file": keyFile]
        try connect(to: address, on: platform, flags: flags.compactMapValues(\.self), body)
    }
}

/// Reads the metadata, with the login and TLS settings of the environment.
public let probeKafka: ServiceProbe = { address in
    try connect(to: address, on: nil, flags: [:]) {
        "\(counted($0.brokers.count, "broker")), \(counted($0.topics.count, "topic"))"
    }
}

private func connect<Reply>(
    to address: ServiceAddress, on platform: Platform?, flags: [String: String], _ body: (KafkaClient) throws -> Reply
) throws -> Reply {
    let bootstrap = ([(address.host, address.port)] + address.otherHosts).map { BrokerAddress(host: $0, port: $1) }
    var settings = KafkaSettings(bootstrap: bootstrap, subject: address.subject, timeout: address.timeout)
    settings.security = try security(of: address, flags: flags)
    let routes = BrokerRoutes(address, platform: platform)
    if address.isForwarded { settings.route = routes.route }
    do { return try body(KafkaClient(settings)) } catch let error as HopsError {
        if error.isTransient, let cause = routes.forwardingFailure() { throw cause }
        throw HopsError(error.code, address.redacted(error.message), hint: error.hint)
    }
}

/// librdkafka's properties, from flags, then the URL's parameters, then environment variables.
private func security(of address: ServiceAddress, flags: [String: String]) throws -> [(String, String)] {
    let names = ["sasl_mechanism", "ca_file", "cert_file", "key_file"]
    var given: [String: String] = [:]
    for (name, value) in address.parameters {
        let key = name.replacingBytes(".", with: "_").replacingBytes("-", with: "_")
        guard names.contains(key), given.updateValue(value, forKey: key) == nil else {
            throw HopsError(
                .invalid, "the address of Kafka has an unknown or repeated parameter",
                hint: "use each of \(names.joined(separator: ", ")) at most once")
        }
    }
    guard address.path.isEmpty else { throw HopsError(.invalid, "the address of Kafka must not have a path") }
    func setting(_ name: String) -> String? {
        flags[name] ?? given[name] ?? environmentValue("HOPS_KAFKA_" + name.uppercased())
    }
    let files = [
        ("ssl.ca.location", setting("ca_file")), ("ssl.certificate.location", setting("cert_file")),
        ("ssl.key.location", setting("key_file") ?? setting("cert_file")),
    ].compactMap { name, path in path.map { (name, $0) } }
    for (_, path) in files { _ = try Files.resolve(path) }
    // A file for TLS turns it on: ignoring the file would send the password in the clear.
    let usesTLS = ["kafkas", "ssl", "sasl_ssl"].contains(address.scheme) || !files.isEmpty
    var properties = files + (usesTLS ? [("ssl.endpoint.identification.algorithm", "https")] : [])
    // Without a password, OpenSSL would prompt for that of an encrypted key.
    if usesTLS { properties.append(("ssl.key.password", environmentValue("HOPS_KAFKA_KEY_PASSWORD") ?? "")) }
    let mechanism = setting("sasl_mechanism")?.uppercased()
    guard address.scheme.hasBytePrefix("sasl_") || (mechanism ?? address.user ?? address.password) != nil else {
        return properties + [("security.protocol", usesTLS ? "ssl" : "plaintext")]
    }
    guard ["PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"].contains(mechanism ?? "PLAIN") else {
        throw HopsError(
            .invalid, "the SASL mechanism `\(mechanism ?? "")` is not supported",
            hint: "use PLAIN, SCRAM-SHA-256 or SCRAM-SHA-512")
    }
    guard let user = address.user, let password = address.password, !(user + password).utf8.contains(0) else {
        throw HopsError(
            .invalid, "SASL needs a user and a password", hint: "set HOPS_KAFKA_USER and HOPS_KAFKA_PASSWORD")
    }
    return properties + [
        ("security.protocol", usesTLS ? "sasl_ssl" : "sasl_plaintext"), ("sasl.mechanism", mechanism ?? "PLAIN"),
        ("sasl.username", user), ("sasl.password", password),
    ]
}
