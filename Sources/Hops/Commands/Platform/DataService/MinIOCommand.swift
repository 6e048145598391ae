// SPDX-License-Identifier: Apache-2.0
internal import AWSSigning
public import ArgumentParser
internal import HopsDrivers
internal import HopsFiles
internal import HopsModel
internal import HopsPlatform
internal import HopsTerminal

public struct MinIOCommand: ParsableCommand {
    public static let configuration = CommandConfiguration(
        commandName: "minio", abstract: "[internal] Browse MinIO or another S3 server.", subcommands: [MinIOList.self])

    public init() {}
}

struct MinIOList: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "ls", abstract: "[internal] List the buckets, or the objects of one.")
    @Argument(help: "BUCKET or BUCKET/PREFIX (default: list the buckets).") var path: String?
    @OptionGroup var service: DataServiceOptions

    func run() throws {
        let address = try service.require(.minio)
        let (name, prefix) = (path ?? "").cut(at: "/")
        let (host, port) = try address.endpoint()
        let bucket = try Bucket(
            name: name.isEmpty && prefix == nil ? nil : name,
            region: address.parameters.first { $0.name == "region" }?.value ?? "us-east-1",
            endpoint: "\(address.scheme)://" + ServiceURL.address(host: host, port: port),
            keys: address.user.map {
                S3Keys(accessKey: $0, secretKey: address.password ?? "", sessionToken: address.token)
            },
            certificates: address.caFile.map { try Files.text($0) },
            seconds: Int((address.timeout / .seconds(1)).rounded(.up)))
        do {
            guard !name.isEmpty else { return try service.output.list(bucket.names(), ["BUCKET"]) { [$0] } }
            try service.output.stream(["key", "bytes"]) { show in
                try bucket.list(prefix: prefix ?? "") { object in
                    try show([.text(object.key), Value(object.bytes)])
                    return true
                }
            }
        } catch var error as HopsError {
            // The driver's hints are about connectors.
            let hints: [HopsError.Code: String] = [
                .invalid: "add ?region=NAME to the address", .timedOut: "give a longer prefix, or raise --timeout",
            ]
            let isLogin = error.code == .unauthenticated || error.code == .denied
            error.hint =
                isLogin ? "set HOPS_MINIO_USER and HOPS_MINIO_PASSWORD to the keys" : hints[error.code] ?? error.hint
            throw address.forwardingFailure() ?? error
        }
    }
}
