// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import HTTPClient
internal import HopsFiles
internal import HopsModel

/// Reads HDFS through the WebHDFS API of the active name node.
public final class WebHDFS: FileSystem {
    /// The one that answered last comes first.
    private var nameNodes: [ServiceHTTP]
    private let login: ServiceHTTP.Query
    private var http: ServiceHTTP { nameNodes[0] }

    public init(_ address: ServiceAddress) throws {
        nameNodes = try Self.nameNodes(of: address)
        let user = address.password == nil ? address.user ?? environmentValue("HADOOP_USER_NAME") : nil
        login = address.token.map { [("delegation", $0)] } ?? [("user.name", user)]
    }

    static func nameNodes(of address: ServiceAddress) throws -> [ServiceHTTP] {
        var first = address
        first.otherHosts = []
        return try ([first] + address.otherHosts.map { address.sibling(host: $0.host, port: $0.port) }).map {
            var http = try ServiceHTTP($0)
            // Only a gateway takes a password. A name node reads the user or the token from the query.
            if $0.password == nil || $0.token != nil { http.headers["Authorization"] = nil }
            http.bodyBytesMax = 64 << 20
            return http
        }
    }

    public func list(_ path: TreePath, each receive: (FileEntry) throws -> Void) throws {
        var last: String?
        try http.pagingToAnnouncedEnd {
            let response = try send("LISTSTATUS_BATCH", path, startAfter: last)
            // Hadoop before 2.8 and some gateways do not have batches.
            if last == nil, [400, 501].contains(response.status) || Self.exception(in: response) == Self.unsupported {
                try entries(in: json(of: send("LISTSTATUS", path), path), of: path).forEach(receive)
                return nil
            }
            let listing = try json(of: response, path)["DirectoryListing"]
            let page = try entries(in: listing?["partialListing"], of: path)
            guard let remaining = listing?["remainingEntries"]?.integer else { throw http.unexpected() }
            guard !page.contains(where: { last?.utf8.elementsEqual($0.name.utf8) == true }) else {
                throw http.unexpected("the same page twice")
            }
            try page.forEach(receive)
            guard remaining > 0 else { return nil }
            guard !page.isEmpty else { throw http.unexpected("an empty page before the end of the list") }
            last = page.last?.name
            return remaining
        }
    }

    public func usage(of path: TreePath) throws -> FileUsage {
        let summary = try json(of: send("GETCONTENTSUMMARY", path), path)["ContentSummary"]
        func number(_ name: String) throws -> Int64 {
            guard let number = summary?[name]?.integer else { throw http.unexpected() }
            return number
        }
        return try FileUsage(
            path: path.description, size: number("length"), spaceConsumed: number("spaceConsumed"),
            files: number("fileCount"), directories: number("directoryCount"))
    }

    private static let unsupported = "UnsupportedOperationException"

    private static func exception(in response: HTTPResponse) -> String? {
        response.isSuccess ? nil : (try? Value(json: response.body))?["RemoteException"]?["exception"]?.plainText
    }

    /// Tries the name nodes in turn, until one is reachable and not a standby.
    private func send(_ operation: String, _ path: TreePath, startAfter: String? = nil) throws -> HTTPResponse {
        let location = "/webhdfs/v1/" + path.names.map(ServiceHTTP.segment).joined(separator: "/")
        var failures: [HopsError] = []
        for _ in nameNodes {
            do {
                let response = try http.send(
                    "GET", location, query: [("op", operation), ("startAfter", startAfter)] + login)
                guard Self.exception(in: response) == "StandbyException" else { return response }
                throw HopsError(
                    .unreachable, "\(http.address.subject) is a standby name node",
                    hint: "list all name nodes, as in HOPS_HDFS_URL=namenode1:9870,namenode2:9870")
            } catch let error as HopsError where error.isTransient {
                failures.append(error)
                nameNodes.append(nameNodes.removeFirst())
            }
        }
        guard failures.count > 1 else { throw failures[0] }
        throw HopsError(
            .unreachable, "no name node is active: " + failures.map(\.message).joined(separator: "; "),
            hint: "check `hops hdfs status`")
    }

    private func json(of response: HTTPResponse, _ path: TreePath) throws -> Value {
        if Self.exception(in: response) == "FileNotFoundException" { throw path.notFound }
        do { return try http.json(of: response) } catch var error as HopsError {
            if response.headers["WWW-Authenticate"]?.lowercased().hasBytePrefix("negotiate") == true {
                error.hint = "hops does not speak Kerberos; set HOPS_HDFS_TOKEN to a delegation token"
            } else if Self.exception(in: response) == "AccessControlException" {
                error.hint = "set HOPS_HDFS_USER to a user that may read the path"
            }
            throw error
        }
    }

    private func entries(in listing: Value?, of path: TreePath) throws -> [FileEntry] {
        guard let statuses = listing?["FileStatuses"]?["FileStatus"]?.list else { throw http.unexpected() }
        return try statuses.map { status in
            guard case .text(let name)? = status["pathSuffix"], case .text(let type)? = status["type"],
                let size = status["length"]?.integer
            else { throw http.unexpected() }
            // The listing of a file has one entry without a name.
            var entry = FileEntry(name.isEmpty ? path : path.appending(name), type: type.lowercased(), size: size)
            if let milliseconds = status["modificationTime"]?.integer, (1..<1 << 47).contains(milliseconds) {
                entry.modified = Timestamp(microseconds: milliseconds * 1000)
            }
            (entry.owner, entry.group) = (status["owner"]?.plainText, status["group"]?.plainText)
            (entry.permission, entry.replication) = (status["permission"]?.plainText, status["replication"]?.integer)
            return entry
        }
    }
}
