// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import CStorePage

/// The files of the web UI. They contain no data of the store, so they need no key.
enum WebUI {
    private static let types = [
        "html": "text/html", "css": "text/css", "js": "text/javascript", "svg": "image/svg+xml",
    ]
    private static let policy =
        "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; "
        + "base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'"

    static func response(for request: RequestHead) -> WebResponse? {
        guard request.segments.count == 1, !request.segments[0].containsBytes("\0") else { return nil }
        let name = request.segments[0].isEmpty ? "index.html" : request.segments[0]
        var count = 0
        guard let bytes = store_page_file(name, &count), let type = types[name.splitBytes(at: ".").last ?? ""] else {
            return nil
        }
        var response = WebResponse(
            type: type + "; charset=utf-8", body: Array(UnsafeBufferPointer(start: bytes, count: count)))
        response.headers += [("Content-Security-Policy", policy), ("Referrer-Policy", "no-referrer")]
        return response
    }
}
