// SPDX-License-Identifier: Apache-2.0
internal import CUnpack
internal import Crypto
internal import FoundationEssentials
internal import HTTPAPI
internal import HTTPTypes
internal import Idioms
internal import Model
internal import NIOCore
internal import PageFiles

/// A file of the web page, as it is and packed. All are packed once, when the first is asked for: some 20 ms.
struct PageFile: Sendable {
    private struct Form: Sendable {
        var tag: String
        var bytes: ByteBuffer

        init(_ bytes: [UInt8]) {
            self.bytes = ByteBuffer(bytes: bytes)
            tag = "\"\(Hexadecimal.text(Array(SHA256.hash(data: bytes).prefix(12))))\""
        }
    }

    private let type: String
    private let plain: Form
    /// Nil where it would be no smaller.
    private let packed: Form?

    private static let all = Dictionary(
        uniqueKeysWithValues: PageEdition.current.files.map { name, bytes in (name, PageFile(name, bytes)) })

    private static let libraryCount: Int = (0...).first { page_library_at($0) == nil } ?? 0
    private static let libraryNumbers: [String: Int] = Dictionary(
        uniqueKeysWithValues: (0..<libraryCount).compactMap { number in
            page_library_at(number).map { (String(cString: $0.pointee.name), number) }
        })
    /// They are larger than the whole page, so they are compressed only when the first of them is requested.
    private static let libraries: [PageFile] = (0..<libraryCount).compactMap { number in
        guard let entry = page_library_at(number)?.pointee else { return nil }
        return PageFile(String(cString: entry.name), Array(UnsafeBufferPointer(start: entry.bytes, count: entry.count)))
    }

    /// People who work on the UI set this, so that a reload shows their edits without a build.
    private static let folder: String? = ProcessInfo.processInfo.environment["HIVEMIND_PAGE_DIR"]

    /// - Parameter edition: that in the path; nil for a path that has none.
    static func reply(_ name: String, edition: String?, to headers: HTTPFields) -> APIReply? {
        // The edition does not cover the libraries, so browsers must revalidate them.
        if let library = libraryNumbers[name] { return libraries[library].reply(to: headers) }
        guard let folder, !folder.isEmpty else { return all[name]?.reply(to: headers, edition: edition) }
        guard isAsset(name), let data = fileContents("\(folder)/\(name)") else {
            return all[name]?.reply(to: headers)
        }
        return PageFile(name, Array(data)).reply(to: headers)
    }

    /// Whether a path stays inside the folder of the UI and names one of its kinds of file.
    static func isAsset(_ path: String) -> Bool {
        // By bytes, because a slash before a combining character is not a `Character` of its own.
        let parts = path.utf8.split(separator: UInt8(ascii: "/"))
        guard !path.utf8.contains(0), !parts.contains(where: { $0.first == UInt8(ascii: ".") }) else { return false }
        return [".html", ".css", ".js", ".svg"].contains(where: path.hasSuffix)
    }

    private init(_ name: String, _ bytes: [UInt8]) {
        type = Self.type(of: name)
        plain = Form(bytes)
        let small = [UInt8](unsafeUninitializedCapacity: bytes.count) { room, count in
            count = bytes.withUnsafeBufferPointer {
                hm_gzip($0.baseAddress, $0.count, room.baseAddress, room.count, 9)
            }
        }
        packed = small.isEmpty ? nil : Form(small)
    }

    private static func type(of name: String) -> String {
        switch name.split(separator: ".").last {
        case "html": "text/html; charset=utf-8"
        case "css": "text/css; charset=utf-8"
        case "js": "text/javascript; charset=utf-8"
        case "svg": "image/svg+xml"
        default: "application/octet-stream"
        }
    }

    /// Nothing but this node is asked for anything, and nothing in a page of users' text is carried out.
    private static let policy =
        "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:; connect-src 'self'; "
        + "form-action 'self'; base-uri 'none'; frame-ancestors 'none'"

    private func reply(to headers: HTTPFields, edition: String? = nil) -> APIReply {
        let packed = Self.takesGzip(headers[.acceptEncoding]) ? packed : nil
        let form = packed ?? plain
        let isKnown = headers[.ifNoneMatch] == form.tag
        var reply = APIReply(isKnown ? .notModified : .ok)
        reply.headers[.eTag] = form.tag
        reply.headers[.vary] = "Accept-Encoding"
        // A path with this edition never means other bytes. All else is asked for again each time, and answered in a word:
        // a new program has a new page.
        reply.headers[.cacheControl] =
            edition == PageEdition.current.name ? "public, max-age=31536000, immutable" : "no-cache"
        reply.headers[.contentSecurityPolicy] = Self.policy
        reply.headers[.xContentTypeOptions] = "nosniff"
        reply.headers[.referrerPolicy] = "no-referrer"
        guard !isKnown else { return reply }
        reply.headers[.contentType] = type
        if packed != nil { reply.headers[.contentEncoding] = "gzip" }
        reply.body = .bytes(form.bytes)
        return reply
    }

    /// Whether `Accept-Encoding` has gzip, by its name or by `*`, and not as `gzip;q=0`. Source: RFC 9110, 12.5.3.
    static func takesGzip(_ header: String?) -> Bool {
        var others = false
        for item in (header ?? "").split(separator: ",") {
            let parts = item.split(separator: ";").map { $0.filter { $0 != " " && $0 != "\t" }.lowercased() }
            let weight = parts.dropFirst().first { $0.hasPrefix("q=") }.flatMap { Double($0.dropFirst(2)) } ?? 1
            switch parts.first {
            case "gzip", "x-gzip": return weight > 0
            case "*": others = weight > 0
            default: break
            }
        }
        return others
    }
}

extension HTTPField.Name {
    /// - Precondition: it is a legal field name.
    fileprivate static let referrerPolicy: Self = {
        guard let name = Self("Referrer-Policy") else { preconditionFailure("invalid field name") }
        return name
    }()
}
