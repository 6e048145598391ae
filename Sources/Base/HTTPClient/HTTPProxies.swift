// SPDX-License-Identifier: Apache-2.0
internal import CCurl
internal import Glibc
internal import Synchronization

/// Proxies as the environment names them: `http_proxy`, `https_proxy`, `all_proxy` and `no_proxy`, in lower or upper case.
public struct HTTPProxies: Hashable, Sendable {
    public private(set) var plain: String?
    public private(set) var secure: String?
    /// Hosts that are reached without one, as `no_proxy` lists them.
    let exceptions: String

    public static let none = HTTPProxies { _ in nil }

    /// Those of this process.
    public static func environment() -> HTTPProxies { HTTPProxies { name in getenv(name).map { String(cString: $0) } } }

    /// What belongs to the cluster, by who said it. Of the whole process, as the variables are.
    private static let exempted = Mutex<[String: [String]]>([:])

    /// Has hosts reached without a proxy from now on, by every client and whatever the variables say.
    ///
    /// - Parameters:
    ///   - entries: as in `no_proxy`: domains, addresses and ranges.
    ///   - kind: they replace what was said for the same kind before.
    public static func exempt(_ entries: [String], as kind: String) {
        let lower: [String] = entries.filter { !$0.isEmpty }.map { $0.lowercased() }
        exempted.withLock { $0[kind] = lower }
    }

    static var standingExceptions: [String] { exempted.withLock { all in all.values.flatMap { $0 } } }

    /// - Parameter value: of a variable. Lower case wins, and an empty one is none.
    init(_ value: (String) -> String?) {
        func find(_ name: String) -> String? {
            let found = value(name) ?? value(name.uppercased())
            return found.flatMap { $0.isEmpty ? nil : $0 }
        }
        let any = find("all_proxy")
        plain = find("http_proxy") ?? any
        secure = find("https_proxy") ?? any
        exceptions = find("no_proxy") ?? ""
    }

    /// `no_proxy` together with this machine's loopback and the cluster's own hosts.
    public var allExceptions: [String] {
        let listed: [String] = exceptions.split { $0 == "," || $0 == " " }.map { $0.lowercased() }
        // curl takes `*` only as the whole list.
        return listed.contains("*") ? ["*"] : listed + ["localhost", "127.0.0.1", "::1"] + Self.standingExceptions
    }

    /// The same proxies for a child program. Go ignores `ALL_PROXY`, and curl ignores `HTTP_PROXY` in upper case.
    public var variables: [String: String] {
        guard plain != nil || secure != nil else { return [:] }
        let values: [String: String?] = [
            "http_proxy": plain, "https_proxy": secure, "no_proxy": allExceptions.joined(separator: ","),
        ]
        var variables: [String: String] = [:]
        for (name, value) in values {
            variables[name] = value
            variables[name.uppercased()] = value
        }
        return variables
    }

    /// Nil for a host that is reached without; the addresses of this machine and what is exempt always are.
    func proxy(for url: String, standing: [String] = HTTPProxies.standingExceptions) -> String? {
        let isSecure = url.lowercased().hasPrefix("https:")
        guard let proxy = isSecure ? secure : plain, let start = url.range(of: "://") else { return nil }
        let authority = url[start.upperBound...].prefix { $0 != "/" && $0 != "?" && $0 != "#" }
        let address = authority.split(separator: "@").last ?? ""
        let isBracketed = address.hasPrefix("[")
        let host = isBracketed ? address.dropFirst().prefix { $0 != "]" } : address.prefix { $0 != ":" }
        let name: String = (host.hasSuffix(".") ? host.dropLast() : host).lowercased()
        if name == "localhost" || name == "::1" || Self.isInside(name, "127.0.0.0/8") { return nil }
        let port = isBracketed ? address.drop { $0 != "]" }.dropFirst(2) : address.drop { $0 != ":" }.dropFirst()
        let number: String = port.isEmpty ? (isSecure ? "443" : "80") : String(port)
        let listed: [String] = exceptions.split { $0 == "," || $0 == " " }.map { $0.lowercased() }
        let isException: Bool = (listed + standing).contains { Self.matches(name, port: number, $0) }
        return isException || Self.isOfThisMachine(name) ? nil : proxy
    }

    /// - Parameter entry: `*`, a domain with everything below it, an address, or a range `10.0.0.0/8`; with `:port` or
    ///   without.
    private static func matches(_ host: String, port: String, _ entry: String) -> Bool {
        if entry == "*" || entry == host || entry == "[\(host)]" || isInside(host, entry) { return true }
        let parts = entry.split(separator: ":", omittingEmptySubsequences: false)
        guard parts.count == 1 || (parts.count == 2 && parts[1] == port) else { return false }
        let domain = parts[0].drop { $0 == "*" || $0 == "." }
        return !domain.isEmpty && (host == domain || host.hasSuffix("." + domain))
    }

    private static func isInside(_ host: String, _ range: String) -> Bool {
        let parts = range.split(separator: "/")
        guard parts.count == 2, let prefix = Int(parts[1]), let own = address(host),
            let network = address(String(parts[0])), own.count == network.count, prefix >= 0, prefix <= own.count * 8
        else { return false }
        for bit in 0..<prefix {
            let difference: UInt8 = own[bit / 8] ^ network[bit / 8]
            let mask: UInt8 = 0x80 >> UInt8(bit % 8)
            if difference & mask != 0 { return false }
        }
        return true
    }

    /// Four bytes or sixteen; nil for a name.
    private static func address(_ text: String) -> [UInt8]? {
        var bytes = [UInt8](repeating: 0, count: 16)
        if inet_pton(AF_INET, text, &bytes) == 1 { return Array(bytes.prefix(4)) }
        return inet_pton(AF_INET6, text, &bytes) == 1 ? bytes : nil
    }

    /// Published ports are on every address of a node, not only on the one that the cluster knows it by.
    private static func isOfThisMachine(_ host: String) -> Bool {
        guard let wanted = address(host) else { return false }
        var list: UnsafeMutablePointer<ifaddrs>?
        guard getifaddrs(&list) == 0 else { return false }
        defer { freeifaddrs(list) }
        let family: Int32 = wanted.count == 4 ? AF_INET : AF_INET6
        // Of the address in `sockaddr_in` and `sockaddr_in6`.
        let offset: Int = wanted.count == 4 ? 4 : 8
        var next: UnsafeMutablePointer<ifaddrs>? = list
        while let entry = next {
            next = entry.pointee.ifa_next
            guard let socket = entry.pointee.ifa_addr, Int32(socket.pointee.sa_family) == family else { continue }
            let bytes = UnsafeRawBufferPointer(start: UnsafeRawPointer(socket) + offset, count: wanted.count)
            if bytes.elementsEqual(wanted) { return true }
        }
        return false
    }
}
