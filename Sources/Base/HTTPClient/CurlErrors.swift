// SPDX-License-Identifier: Apache-2.0
internal import CCurl
internal import Glibc

/// Tables from libcurl's codes to ours.
enum CurlErrors {
    static func libraryMissing(_ reason: String) -> HTTPError {
        HTTPError(
            code: .libraryMissing, message: "cannot use libcurl: \(reason)",
            hint: "install the package libcurl4 (libcurl4t64 on Debian 13, Ubuntu 24.04 and later)")
    }

    static func error(_ code: CURLcode, detail: String, request: HTTPRequest, source: UploadSource?) -> HTTPError {
        let address = request.unixSocket.map { "socket \($0)" } ?? request.url
        let text = detail.isEmpty ? String(cString: hm_easy_strerror(code)) : detail
        func make(_ ours: HTTPError.Code, _ message: String, hint: String? = nil) -> HTTPError {
            HTTPError(code: ours, message: message, hint: hint, curlCode: code.rawValue)
        }
        switch code {
        case CURLE_COULDNT_CONNECT, CURLE_COULDNT_RESOLVE_HOST, CURLE_COULDNT_RESOLVE_PROXY:
            return make(
                .couldNotConnect, "cannot connect to \(address): \(text)",
                hint: "check that the server is running and that the address is correct")
        case CURLE_OPERATION_TIMEDOUT:
            return make(
                .timeout, "\(request.method) \(address): \(text)", hint: "try again; the server is slow or unreachable")
        case CURLE_SSL_CONNECT_ERROR, CURLE_PEER_FAILED_VERIFICATION, CURLE_SSL_CERTPROBLEM, CURLE_SSL_CACERT_BADFILE,
            CURLE_SSL_ISSUER_ERROR, CURLE_SSL_CIPHER, CURLE_SSL_ENGINE_INITFAILED, CURLE_SSL_CRL_BADFILE,
            CURLE_SSL_INVALIDCERTSTATUS:
            return make(
                .tls, "cannot establish a TLS connection to \(address): \(text)",
                hint: "check the certificate, or set SSL_CERT_FILE to a bundle of trusted CA certificates")
        case CURLE_TOO_MANY_REDIRECTS: return make(.tooManyRedirects, "too many redirects from \(address)")
        case CURLE_URL_MALFORMAT, CURLE_UNSUPPORTED_PROTOCOL, CURLE_BAD_FUNCTION_ARGUMENT:
            return make(.badRequest, "invalid URL `\(request.url)`: \(text)")
        case CURLE_ABORTED_BY_CALLBACK, CURLE_READ_ERROR:
            guard let source, source.failure != 0 else { return .cancelled }
            return make(.badRequest, "cannot read the request body: \(String(cString: strerror(source.failure)))")
        case CURLE_OUT_OF_MEMORY: return make(.libraryMissing, "libcurl ran out of memory")
        default:
            return make(
                .connectionLost, "\(request.method) \(address): \(text)",
                hint: "try again; the connection was interrupted")
        }
    }

    static func checkURL(_ url: String) throws(HTTPError) {
        let isPrintable = url.utf8.allSatisfy { $0 > 32 && $0 < 127 }
        let lower = url.prefix(8).lowercased()
        guard isPrintable, lower.hasPrefix("http://") || lower.hasPrefix("https://") else {
            throw HTTPError(
                code: .badRequest, message: "`\(url)` is not an http or https URL",
                hint: "percent-encode everything that is not printable ASCII")
        }
    }
}
