// SPDX-License-Identifier: Apache-2.0

/// What registries are called: `host[:port]`, as images name them.
public enum RegistryName {
    /// Where images without a registry come from.
    public static let hub = "docker.io"

    /// Other names of Docker Hub, in addresses and in the files of Docker.
    private static let hubNames: Set<String> = [
        "docker.io", "index.docker.io", "registry-1.docker.io", "hub.docker.com",
    ]

    /// One name for each registry, however it was written: lower case, Docker Hub by its first name.
    public static func canonical(_ host: String) -> String {
        let name = host.lowercased()
        return hubNames.contains(name) ? hub : name
    }

    /// As people and tools write it, also as an address: `https://index.docker.io/v1/`, `registry.example:5000`.
    /// - Returns: its canonical name.
    /// - Throws: `invalidName`.
    public static func named(_ text: String) throws(Problem) -> String {
        let host = host(of: text)
        guard isValid(host) else {
            throw Problem(
                .invalidName, "invalid registry name \(Validation.shown(text))",
                hint: "use the host and an optional port, such as registry.example:5000")
        }
        return canonical(host)
    }

    /// Without `https://` and what follows the host.
    public static func host(of address: String) -> String {
        var rest = address[...]
        for scheme in ["https://", "http://"] where rest.lowercased().hasPrefix(scheme) {
            rest = rest.dropFirst(scheme.count)
            break
        }
        return String(rest.prefix { $0 != "/" })
    }

    /// The part in front of the first slash of an image, if that is a registry by Docker's rules, and what follows it.
    public static func split(_ image: Substring) -> (registry: Substring?, rest: Substring) {
        guard let slash = image.firstIndex(of: "/") else { return (nil, image) }
        let first = image[..<slash]
        guard first == "localhost" || first.contains(where: { $0 == "." || $0 == ":" || $0.isUppercase }) else {
            return (nil, image)
        }
        return (first, image[image.index(after: slash)...])
    }

    /// Canonical name of the registry of an image.
    public static func of(image: String) -> String { split(image[...]).registry.map { canonical(String($0)) } ?? hub }

    /// Whether it is reached without leaving the machine.
    public static func isLoopback(_ host: String) -> Bool {
        if host.hasPrefix("[") { return host.hasPrefix("[::1]") }
        let name = host.prefix { $0 != ":" }.lowercased()
        let numbers = name.split(separator: ".", omittingEmptySubsequences: false)
        return name == "localhost"
            || (numbers.count == 4 && numbers[0] == "127" && numbers.allSatisfy { UInt8($0) != nil })
    }

    /// Whether the name itself shows a loopback, link-local or unspecified address. Other names may resolve to one.
    public static func isLocal(_ host: String) -> Bool {
        let host = host.lowercased()
        if host.hasPrefix("[") { return ["[::1]", "[::]", "[fe80:"].contains { host.hasPrefix($0) } }
        let name = host.prefix { $0 != ":" }
        if isLoopback(host) || name.hasSuffix(".localhost") { return true }
        guard let address = IPv4Address(String(name)) else { return false }
        return address.value >> 24 == 0 || address.value >> 16 == 0xA9FE
    }

    /// A name or address with or without a port: labels of letters, digits and hyphens, or `[` an IPv6 address `]`.
    public static func isValid(_ name: some StringProtocol) -> Bool {
        let text = Substring(name)
        if text.hasPrefix("[") {
            guard let end = text.firstIndex(of: "]") else { return false }
            let address = text[text.index(after: text.startIndex)..<end]
            guard !address.isEmpty, address.allSatisfy({ $0.isHexDigit || $0 == ":" }) else { return false }
            let port = text[text.index(after: end)...]
            return port.isEmpty || (port.first == ":" && isPort(port.dropFirst()))
        }
        let host = text.prefix { $0 != ":" }
        guard host.endIndex == text.endIndex || isPort(text[text.index(after: host.endIndex)...]) else { return false }
        return host.utf8.count <= 253
            && host.split(separator: ".", omittingEmptySubsequences: false).allSatisfy { label in
                guard let first = label.utf8.first, let last = label.utf8.last else { return false }
                return isLetterOrDigit(first) && isLetterOrDigit(last)
                    && label.utf8.allSatisfy { isLetterOrDigit($0) || $0 == UInt8(ascii: "-") }
            }
    }

    private static func isPort(_ text: Substring) -> Bool {
        text.utf8.count <= 5 && text.utf8.allSatisfy { (48...57).contains($0) } && UInt16(text).map { $0 > 0 } ?? false
    }

    private static func isLetterOrDigit(_ byte: UInt8) -> Bool {
        switch byte {
        case UInt8(ascii: "a")...UInt8(ascii: "z"), UInt8(ascii: "A")...UInt8(ascii: "Z"), 48...57: true
        default: false
        }
    }
}
