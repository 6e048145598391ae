// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import Dispatch
internal import HopsDrivers
internal import HopsFiles
internal import HopsModel
public import HopsPlatform

/// Logs in, with the credentials of the environment.
public let probeMySQL: ServiceProbe = { address in try withConnection(to: address) { $0.serverVersion } }

/// Runs `body` in a session that ends after `address.timeout`.
func withConnection<Reply>(
    to address: ServiceAddress, database: String? = nil, silenceSeconds: Int? = nil, allowsWrites: Bool = false,
    _ body: (MySQLConnection) throws -> Reply
) throws -> Reply {
    let name = ServiceURL.address(host: address.host, port: address.port)
    let seconds = wholeSeconds(address.timeout)
    let target = try databaseAddress(address, database: database)
    // The library's limit is for each read, so a server that sends one byte at a time could keep it waiting.
    let call = BlockingCall {
        try MySQLConnection(
            target, seconds: seconds, silenceSeconds: silenceSeconds, allowsWrites: allowsWrites, endpoint: name)
    }
    do {
        guard let connection = try call.wait(until: .now() + min(address.timeout, .seconds(10)) / .seconds(1)) else {
            throw HopsError(
                .timedOut, "MySQL at \(name) did not answer within \(min(seconds, 10))s",
                hint: "check that this is the port of a running MySQL server")
        }
        return try withExtendedLifetime(address) { try body(connection) }
    } catch let error as HopsError {
        if [.unreachable, .failed].contains(error.code), let cause = address.forwardingFailure() { throw cause }
        let hints: [HopsError.Code: String] = [
            .unauthenticated: "create the Hivemind secrets rondb-user and rondb-password and use `hops terminal`, "
                + "or set HOPS_RONDB_USER and HOPS_RONDB_PASSWORD",
            .unreachable: "check the address with `hops config services`",
            .timedOut: (allowsWrites ? "the server may still finish the statement; check its effect, and " : "")
                + "set a longer --timeout",
        ]
        // Foreign text: the messages of the database server.
        if error.message.containsBytes("No database selected") {
            throw HopsError(
                error.code, address.redacted(error.message),
                hint: "give --database, or query the store's online tables with --source store")
        }
        let isWrite = error.code == .invalid && error.message.containsBytes("READ ONLY")
        let hint = isWrite ? "add --confirm to run the statement" : error.hint ?? hints[error.code]
        throw HopsError(error.code, address.redacted(error.message), hint: hint)
    }
}

/// Returns a function that ends the statement of a session from a second one. A server does not notice a client's leaving.
func makeCancel(for connection: MySQLConnection, at address: ServiceAddress) throws -> () -> Void {
    let session = try connection.rows("SELECT CONNECTION_ID(), @@hostname, @@port").first ?? []
    return {
        var brief = address
        brief.timeout = .seconds(3)
        // If this fails, the server's own limit ends the statement later.
        try? withConnection(to: brief) { second in
            // Behind a load balancer, the ID can belong to another client of another server.
            guard let id = session.first?.flatMap({ UInt64($0) }),
                try second.rows("SELECT @@hostname, @@port").first == Array(session.dropFirst())
            else { return }
            _ = try second.rows("KILL QUERY \(id)")
        }
    }
}

func wholeSeconds(_ duration: Duration) -> Int { Int((duration / .seconds(1)).rounded(.up)) }

private func databaseAddress(_ address: ServiceAddress, database: String?) throws -> DatabaseAddress {
    var target = try DatabaseAddress(parsing: "mysql://localhost", options: address.parameters)
    (target.host, target.port) = try address.endpoint()
    target.database = database ?? (address.path.isEmpty ? target.database : address.path)
    (target.user, target.password) = (target.user ?? address.user, target.password ?? address.password)
    guard ![target.database, target.user, target.password].contains(where: { $0?.utf8.contains(0) == true }) else {
        throw HopsError(.invalid, "the address of RonDB contains a NUL byte")
    }
    if let caFile = address.caFile {
        // The local end of a port forward does not have the certificate's host name.
        if target.tls == .prefer || target.tls == .require { target.tls = address.isForwarded ? .verifyCA : .verify }
        target.caFile = caFile
    }
    return target
}
