// SPDX-License-Identifier: Apache-2.0
internal import CCurl
internal import Glibc

/// One transfer as its worker thread sees it: sets libcurl up, runs its loop, and takes its callbacks.
/// Lives and dies on that thread.
final class Exchange {
    private let transfer: Transfer
    private let settings: TransferSettings
    private var request: HTTPRequest { transfer.request }
    private var status = 0
    private var headers = HTTPHeaders()
    private var hasDeliveredHead = false
    /// The body of a gRPC response, which waits for its trailers.
    private var heldBody: [UInt8] = []
    private var source: UploadSource?
    private var lastProgress = ContinuousClock.now
    private var headerList: UnsafeMutablePointer<curl_slist>?
    private var addressList: UnsafeMutablePointer<curl_slist>?
    private var errorText = [CChar](repeating: 0, count: Int(CURL_ERROR_SIZE) + 1)
    private var easy: UnsafeMutableRawPointer?
    /// Of a libcurl that reads authorities from a file only.
    private var authorityFile: Int32 = -1
    private let started = ContinuousClock.now
    /// The one in use; nil for none.
    private var proxy: String?
    /// Where a redirect leads that needs another proxy, or none. libcurl keeps to one for all of a transfer, and knows
    /// no ranges among the exceptions before 7.86: the transfer is begun anew there.
    private var detour: String?
    private var detours = 0
    private var hasAvoidedAddress = false
    private static let redirectsMax = 10

    init(transfer: Transfer, settings: TransferSettings) {
        self.transfer = transfer
        self.settings = settings
    }

    func run(easy: UnsafeMutableRawPointer, multi: UnsafeMutableRawPointer) {
        guard transfer.attach(multi) else { return transfer.finish(.failure(.cancelled)) }
        self.easy = easy
        var result: Result<Void, HTTPError> = attempt(request.url, easy: easy, multi: multi)
        while let url = detour {
            detour = nil
            detours += 1
            result = attempt(url, easy: easy, multi: multi)
        }
        transfer.finish(result)
    }

    private func attempt(
        _ url: String, easy: UnsafeMutableRawPointer, multi: UnsafeMutableRawPointer
    ) -> Result<Void, HTTPError> {
        hm_easy_reset(easy)
        defer {
            hm_easy_reset(easy)
            hm_slist_free(headerList)
            hm_slist_free(addressList)
            (headerList, addressList) = (nil, nil)
            if authorityFile >= 0 { close(authorityFile) }
            authorityFile = -1
        }
        let result: Result<Void, HTTPError> = errorText.withUnsafeMutableBufferPointer { text in
            do throws(HTTPError) {
                try configure(easy, url: url)
                _ = hm_easy_set_pointer(easy, CURLOPT_ERRORBUFFER, text.baseAddress)
                try check(hm_multi_add(multi, easy) == CURLM_OK, "libcurl rejected the request")
                defer { _ = hm_multi_remove(multi, easy) }
                let code = try loop(easy: easy, multi: multi)
                if code == CURLE_OK {
                    deliverHead()
                    if !heldBody.isEmpty { _ = heldBody.withUnsafeBytes { transfer.deliver($0) } }
                    return .success(())
                }
                if hasAvoidedAddress, code == CURLE_COULDNT_CONNECT {
                    return .failure(
                        HTTPError(
                            code: .badRequest,
                            message: "\(request.url) resolves to a loopback or link-local address, which is not "
                                + "allowed"))
                }
                let detail = text.baseAddress.map { String(cString: $0) } ?? ""
                return .failure(CurlErrors.error(code, detail: detail, request: request, source: source))
            } catch {
                return .failure(error)
            }
        }
        return result
    }

    private func loop(
        easy: UnsafeMutableRawPointer, multi: UnsafeMutableRawPointer
    ) throws(HTTPError) -> CURLcode {
        lastProgress = .now
        while true {
            var running: Int32 = 0
            try check(hm_multi_perform(multi, &running) == CURLM_OK, "libcurl failed")
            var code = CURLE_OK
            if hm_multi_ended(multi, &code) == 1 { return code }
            if transfer.isAborted { throw .cancelled }
            if transfer.takeResume() {
                lastProgress = .now
                _ = hm_easy_resume(easy)
                continue
            }
            var wait: Int32 = 1000
            if transfer.isPaused { lastProgress = .now }
            if let stall = request.limits.stall {
                let left = stall - (ContinuousClock.now - lastProgress)
                guard left > .zero else {
                    throw HTTPError(
                        code: .timeout,
                        message: "\(request.method) \(request.url): no data was transferred for \(stall)",
                        hint: "check the network and the server, then try again")
                }
                wait = min(wait, Int32(clamping: left.milliseconds + 1))
            }
            _ = hm_multi_poll(multi, wait)
        }
    }

    // MARK: Set-up

    private func configure(_ easy: UnsafeMutableRawPointer, url: String) throws(HTTPError) {
        try CurlErrors.checkURL(url)
        func set(_ option: CURLoption, _ value: Int) { _ = hm_easy_set_long(easy, option, value) }
        func set(_ option: CURLoption, _ value: String) { _ = hm_easy_set_string(easy, option, value) }
        set(CURLOPT_URL, url)
        // An escaped `..` is a name. Newer versions of libcurl would remove it, together with the segment before it.
        if url.lowercased().contains("%2e") { set(CURLOPT_PATH_AS_IS, 1) }
        set(CURLOPT_NOSIGNAL, 1)
        if request.isGRPC { set(CURLOPT_HTTP_VERSION, Int(CURL_HTTP_VERSION_2_PRIOR_KNOWLEDGE)) }
        try check(hm_easy_set_protocols(easy) == CURLE_OK, "cannot restrict libcurl to http and https")
        set(CURLOPT_USERAGENT, settings.userAgent)
        set(CURLOPT_SUPPRESS_CONNECT_HEADERS, 1)
        set(CURLOPT_BUFFERSIZE, 256 << 10)
        set(CURLOPT_CONNECTTIMEOUT_MS, request.limits.connect.milliseconds)
        if let total = request.limits.total {
            let spent: Duration = ContinuousClock.now - started
            let left: Int = detours == 0 ? total.milliseconds : max(1, (total - spent).milliseconds)
            set(CURLOPT_TIMEOUT_MS, left)
        }
        if request.unixSocket == nil {
            // What translates addresses on the way forgets silent connections, and a side that vanishes says nothing.
            set(CURLOPT_TCP_KEEPALIVE, 1)
            set(CURLOPT_TCP_KEEPIDLE, 60)
            set(CURLOPT_TCP_KEEPINTVL, 15)
        }
        set(CURLOPT_FOLLOWLOCATION, request.followsRedirects ? 1 : 0)
        set(CURLOPT_MAXREDIRS, Self.redirectsMax - detours)
        switch request.trust {
        case .system:
            if let bundle = settings.caBundle ?? Self.environment("SSL_CERT_FILE") { set(CURLOPT_CAINFO, bundle) }
        case .authority(let text):
            try believe(text, easy)
            set(CURLOPT_SSL_VERIFYHOST, 0)
        case .authorities(let text): try believe(text, easy)
        case .unverified:
            set(CURLOPT_SSL_VERIFYPEER, 0)
            set(CURLOPT_SSL_VERIFYHOST, 0)
        }
        proxy = settings.proxies.proxy(for: url)
        if let socket = request.unixSocket {
            // The kernel's limit of a socket address; libcurl says only "bad argument".
            try check(
                !socket.isEmpty && socket.utf8.count < 108,
                "invalid socket path `\(socket)`: it must be 1 to 107 bytes long")
            set(CURLOPT_UNIX_SOCKET_PATH, socket)
            set(CURLOPT_PROXY, "")
        } else if let proxy {
            set(CURLOPT_PROXY, proxy)
            // For the redirects that libcurl follows itself.
            let exceptions: [String] = [settings.proxies.exceptions] + HTTPProxies.standingExceptions
            let list: String = exceptions.filter { !$0.isEmpty }.joined(separator: ",")
            set(CURLOPT_NOPROXY, list)
        } else {
            // Else libcurl would look for one itself.
            set(CURLOPT_PROXY, "")
        }
        if let address = request.address {
            addressList = hm_slist_append(nil, "::\(address):")
            _ = hm_easy_set_list(easy, CURLOPT_CONNECT_TO, addressList)
        }
        try setHeaders(easy)
        try setBody(easy)
        let me = Unmanaged.passUnretained(self).toOpaque()
        if settings.avoidsLocalAddresses {
            _ = hm_easy_set_pointer(easy, CURLOPT_OPENSOCKETDATA, me)
            _ = hm_easy_set_open(easy) { context, _, address in
                guard let context, let address else { return -1 }
                return Unmanaged<Exchange>.fromOpaque(context).takeUnretainedValue().openSocket(address)
            }
        }
        _ = hm_easy_set_pointer(easy, CURLOPT_HEADERDATA, me)
        _ = hm_easy_set_pointer(easy, CURLOPT_WRITEDATA, me)
        _ = hm_easy_set_io(easy, CURLOPT_HEADERFUNCTION) { buffer, size, count, context in
            guard let buffer, let context else { return 0 }
            let exchange = Unmanaged<Exchange>.fromOpaque(context).takeUnretainedValue()
            exchange.header(UnsafeRawBufferPointer(start: buffer, count: size * count))
            // Taking less than was given ends the transfer.
            return exchange.detour == nil ? size * count : 0
        }
        _ = hm_easy_set_io(easy, CURLOPT_WRITEFUNCTION) { buffer, size, count, context in
            guard let buffer, let context else { return 0 }
            let exchange = Unmanaged<Exchange>.fromOpaque(context).takeUnretainedValue()
            return exchange.body(UnsafeRawBufferPointer(start: buffer, count: size * count))
                ? size * count : hm_write_pause
        }
    }

    /// - Returns: -1 for an address that must not be used. The administrator's proxy may be on this machine.
    private func openSocket(_ wanted: UnsafeMutablePointer<curl_sockaddr>) -> Int32 {
        // The address is longer than its field in the structure.
        let start = UnsafeRawPointer(wanted) + MemoryLayout<curl_sockaddr>.size - MemoryLayout<sockaddr>.size
        let bytes = Array(UnsafeRawBufferPointer(start: start, count: Int(wanted.pointee.addrlen)))
        guard let target = SocketTarget(sockaddr: bytes),
            !target.isLocal || proxy.map(SocketTarget.port(ofProxy:)) == target.port
        else {
            hasAvoidedAddress = true
            return -1
        }
        return socket(
            wanted.pointee.family, wanted.pointee.socktype | Int32(SOCK_CLOEXEC.rawValue), wanted.pointee.protocol)
    }

    private func believe(_ authorities: String, _ easy: UnsafeMutableRawPointer) throws(HTTPError) {
        let bytes = Array(authorities.utf8)
        let code = hm_easy_set_authorities(
            easy, bytes, bytes.count, settings.keepsAuthoritiesInFile ? 1 : 0, &authorityFile)
        // Without them the system's authorities would be believed, and any name.
        try check(code == CURLE_OK, "libcurl rejected the CA certificate")
    }

    private func setHeaders(_ easy: UnsafeMutableRawPointer) throws(HTTPError) {
        // No pause before an upload for a `100 Continue` that most servers never send.
        headerList = hm_slist_append(nil, "Expect:")
        for field in request.headers.fields {
            // As libcurl has it for the redirects it follows: these are for the first host alone.
            if detours > 0, ["authorization", "cookie", "host"].contains(field.name.lowercased()) { continue }
            let isClean = !field.name.isEmpty && (field.name + field.value).utf8.allSatisfy { $0 >= 32 && $0 != 127 }
            try check(isClean, "header `\(field.name)` contains a control character or has no name")
            let line = field.value.isEmpty ? "\(field.name);" : "\(field.name): \(field.value)"
            headerList = hm_slist_append(headerList, line)
        }
        _ = hm_easy_set_list(easy, CURLOPT_HTTPHEADER, headerList)
    }

    private func setBody(_ easy: UnsafeMutableRawPointer) throws(HTTPError) {
        let isBodyExpected = ["POST", "PUT", "PATCH"].contains(request.method)
        switch transfer.requestBody {
        case .none: source = isBodyExpected ? UploadSource(bytes: []) : nil
        case .bytes(let bytes): source = UploadSource(bytes: bytes)
        case .file(let path): source = try UploadSource(path: path)
        }
        if request.method == "HEAD" {
            _ = hm_easy_set_long(easy, CURLOPT_NOBODY, 1)
        } else if let source {
            _ = hm_easy_set_long(easy, CURLOPT_UPLOAD, 1)
            _ = hm_easy_set_offset(easy, CURLOPT_INFILESIZE_LARGE, curl_off_t(source.count))
            _ = hm_easy_set_string(easy, CURLOPT_CUSTOMREQUEST, request.method)
            let me = Unmanaged.passUnretained(self).toOpaque()
            _ = hm_easy_set_pointer(easy, CURLOPT_READDATA, me)
            _ = hm_easy_set_pointer(easy, CURLOPT_SEEKDATA, me)
            _ = hm_easy_set_io(easy, CURLOPT_READFUNCTION) { buffer, size, count, context in
                guard let buffer, let context else { return hm_read_abort }
                return Unmanaged<Exchange>.fromOpaque(context).takeUnretainedValue()
                    .read(UnsafeMutableRawBufferPointer(start: buffer, count: size * count))
            }
            _ = hm_easy_set_seek(easy) { context, offset, origin in
                guard let context, origin == SEEK_SET else { return CURL_SEEKFUNC_FAIL }
                let source = Unmanaged<Exchange>.fromOpaque(context).takeUnretainedValue().source
                return source?.seek(to: Int64(offset)) == false ? CURL_SEEKFUNC_FAIL : CURL_SEEKFUNC_OK
            }
        } else if request.method != "GET" {
            _ = hm_easy_set_string(easy, CURLOPT_CUSTOMREQUEST, request.method)
        }
    }

    // MARK: Callbacks

    private func header(_ bytes: UnsafeRawBufferPointer) {
        lastProgress = .now
        guard !hasDeliveredHead else { return }
        var line = String(decoding: bytes, as: UTF8.self)[...]
        while let last = line.unicodeScalars.last, last == "\r" || last == "\n" { line.unicodeScalars.removeLast() }
        if line.hasPrefix("HTTP/") {
            headers = HTTPHeaders()
            status = line.split(separator: " ").dropFirst().first.flatMap { Int($0) } ?? 0
        } else if line.isEmpty {
            let isRedirect = request.followsRedirects && [301, 302, 303, 307, 308].contains(status)
            if isRedirect, let location = headers["Location"] {
                if needsDetour(location) { detour = location }
            } else if status >= 200, !request.isGRPC {
                deliverHead()
            }
        } else if let colon = line.utf8.firstIndex(of: UInt8(ascii: ":")), headers.fields.count < 500 {
            headers.add(
                String(line[..<colon]),
                String(line[line.index(after: colon)...].drop { $0 == " " || $0 == "\t" }))
        }
    }

    /// Only for methods that every kind of redirect keeps. A location without a scheme stays with libcurl.
    private func needsDetour(_ location: String) -> Bool {
        guard request.unixSocket == nil, request.method == "GET" || request.method == "HEAD",
            detours < Self.redirectsMax
        else { return false }
        do { try CurlErrors.checkURL(location) } catch { return false }
        return settings.proxies.proxy(for: location) != proxy
    }

    private func deliverHead() {
        guard !hasDeliveredHead else { return }
        hasDeliveredHead = true
        var pointer: UnsafeMutablePointer<CChar>?
        if let easy { _ = hm_easy_get_string(easy, CURLINFO_EFFECTIVE_URL, &pointer) }
        let url = pointer.map { String(cString: $0) } ?? request.url
        dropSentBody()
        transfer.deliver(Transfer.Head(status: status, headers: headers, url: url))
    }

    /// Until the final head, libcurl may send the body again, for a redirect or on a new connection.
    private func dropSentBody() {
        if hasDeliveredHead, source?.dropIfRead() ?? true { transfer.dropRequestBody() }
    }

    private func body(_ bytes: UnsafeRawBufferPointer) -> Bool {
        lastProgress = .now
        if request.isGRPC, heldBody.count <= request.limits.bodyBytesMax { heldBody += bytes }
        // The body of a redirect that is followed is nobody's.
        guard hasDeliveredHead else { return true }
        return transfer.deliver(bytes)
    }

    private func read(_ buffer: UnsafeMutableRawBufferPointer) -> Int {
        lastProgress = .now
        defer { dropSentBody() }
        return source?.read(into: buffer) ?? hm_read_abort
    }

    // MARK: Details

    private func check(_ condition: Bool, _ message: String) throws(HTTPError) {
        guard condition else { throw HTTPError(code: .badRequest, message: message) }
    }

    private static func environment(_ name: String) -> String? {
        guard let value = getenv(name), value.pointee != 0 else { return nil }
        return String(cString: value)
    }
}

extension String {
    /// The first position of `text`: the one function of Foundation this module would need.
    func range(of text: String) -> Range<String.Index>? {
        var start = startIndex
        while start < endIndex {
            if self[start...].hasPrefix(text) { return start..<index(start, offsetBy: text.count) }
            start = index(after: start)
        }
        return nil
    }
}

extension Duration {
    var milliseconds: Int {
        let (seconds, attoseconds) = components
        return Int(clamping: seconds.multipliedReportingOverflow(by: 1000).partialValue)
            + Int(attoseconds / 1_000_000_000_000_000)
    }
}
