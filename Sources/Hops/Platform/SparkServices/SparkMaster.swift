// SPDX-License-Identifier: Apache-2.0
public import HopsModel

/// The state of a standalone cluster, from its master's `/json/`.
public struct SparkMaster: Encodable, Sendable {
    public struct Worker: Encodable, Sendable {
        public var id: String
        public var state: String
        public var webUrl: String
        public var cores: Int64
        public var coresUsed: Int64
        public var memoryMebibytes: Int64
        public var memoryUsedMebibytes: Int64
    }

    public struct Application: Encodable, Sendable {
        public var id: String
        public var name: String
        public var user: String
        public var state: String
        public var isActive: Bool
        public var cores: Int64
        public var started: Timestamp?
        public var durationMilliseconds: Int64
    }

    /// A driver that a worker runs, in Spark's cluster deploy mode.
    public struct Driver: Encodable, Sendable {
        public var id: String
        public var state: String
        public var isActive: Bool
        public var worker: String
        public var mainClass: String
        public var started: Timestamp?
    }

    /// `spark://HOST:PORT`
    public var url: String
    /// `ALIVE`, `STANDBY` or `RECOVERING`.
    public var status: String
    public var workers: [Worker]
    /// The newest is first.
    public var applications: [Application]
    /// The newest is first.
    public var drivers: [Driver]

    public init(at address: ServiceAddress) throws {
        let http = try ServiceHTTP(address)
        let reply = try http.json("GET", "/json/")
        guard let workers = reply["workers"]?.list, reply["activeapps"]?.list != nil else { throw http.unexpected() }
        func entries(_ noun: String) -> [(entry: Value, isActive: Bool)] {
            let active = (reply["active" + noun]?.list ?? []).map { (entry: $0, isActive: true) }
            return (active + (reply["completed" + noun]?.list ?? []).map { ($0, false) })
                .sorted { $0.entry.count("starttime") > $1.entry.count("starttime") }
        }
        (url, status) = (reply.text("url"), reply.text("status"))
        self.workers = workers.map {
            Worker(
                id: $0.text("id"), state: $0.text("state"), webUrl: $0.text("webuiaddress"), cores: $0.count("cores"),
                coresUsed: $0.count("coresused"), memoryMebibytes: $0.count("memory"),
                memoryUsedMebibytes: $0.count("memoryused"))
        }.sorted { $0.id < $1.id }
        applications = entries("apps").map {
            Application(
                id: $0.text("id"), name: $0.text("name"), user: $0.text("user"), state: $0.text("state"), isActive: $1,
                cores: $0.count("cores"), started: $0.time("starttime"), durationMilliseconds: $0.count("duration"))
        }
        drivers = entries("drivers").map {
            Driver(
                id: $0.text("id"), state: $0.text("state"), isActive: $1, worker: $0.text("worker"),
                mainClass: $0.text("mainclass"), started: $0.time("starttime"))
        }
    }
}

// Spark's versions differ in their keys, so a missing one is not an error.
extension Value {
    func text(_ name: String) -> String { self[name].flatMap { $0.isNull ? nil : $0.plainText } ?? "" }

    /// Between 0 and 2^55, so that sums and small multiples cannot overflow.
    func count(_ name: String) -> Int64 { self[name]?.asCount ?? 0 }

    var asCount: Int64 { double.flatMap { $0 > 0 ? Int64(Swift.min($0, 0x1p55)) : nil } ?? 0 }

    /// Milliseconds since 1970, or text such as `2024-01-31T08:00:00.000GMT`.
    func time(_ name: String) -> Timestamp? {
        if text(name).hasSuffix("GMT") { return Timestamp(parsing: text(name).dropLast(3) + "Z") }
        return (1..<100_000_000_000_000).contains(count(name)) ? Timestamp(microseconds: count(name) * 1000) : nil
    }
}

/// "250ms", "1.5s", "2m5s", "1h2m".
public func durationText(milliseconds: Int64) -> String {
    let seconds = milliseconds / 1000
    if seconds < 1 { return "\(milliseconds)ms" }
    if seconds < 60 { return "\(seconds).\(milliseconds % 1000 / 100)s" }
    return seconds < 3600 ? "\(seconds / 60)m\(seconds % 60)s" : "\(seconds / 3600)h\(seconds / 60 % 60)m"
}
