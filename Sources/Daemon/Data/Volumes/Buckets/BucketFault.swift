// SPDX-License-Identifier: Apache-2.0
internal import HTTPClient
internal import Model

/// What a bucket answered instead of doing what it was asked.
struct BucketFault: Error, Hashable, Sendable {
    var status: Int
    /// Its own word, as `AccessDenied`; of answers without one, what their status means.
    var code: String
    var message: String
    /// Where the bucket is, when it was asked elsewhere.
    var region: String?
    /// What its clock said.
    var time: Timestamp?

    init(_ response: HTTPResponse) {
        let answer = BucketAnswer(response.body)
        // Errors also come with status 200, after a wait.
        let error = answer.elements("Error").first ?? answer
        status = response.status
        code = Self.clean(error.text("Code") ?? Self.words[response.status] ?? "status \(response.status)", 64)
        message = Self.clean(error.text("Message") ?? "", 300)
        region = (error.text("Region") ?? response.headers["x-amz-bucket-region"]).map { Self.clean($0, 64) }
        time = error.text("ServerTime").flatMap { Timestamp($0) }
    }

    /// A body is not answered to HEAD.
    private static let words = [
        401: "AccessDenied", 403: "AccessDenied", 404: "NotFound", 301: "PermanentRedirect", 307: "TemporaryRedirect",
        503: "SlowDown",
    ]

    /// Whoever answers may be anybody: a line that a terminal bears.
    private static func clean(_ text: String, _ most: Int) -> String {
        String(
            String.UnicodeScalarView(
                text.unicodeScalars.prefix(most).map { $0.value < 32 || $0.value == 127 ? " " : $0 }))
    }

    /// Our code for status 200 without the result that belongs to it.
    static let noResult = "IncompleteResponse"

    private static let passing: Set<String> = [
        noResult, "SlowDown", "InternalError", "RequestTimeout", "ServiceUnavailable", "OperationAborted",
        // Bytes that were changed on their way.
        "BadDigest", "XAmzContentSHA256Mismatch", "IncompleteBody",
    ]

    /// The same request may go well later.
    var isTransient: Bool { [429, 500, 502, 503, 504].contains(status) || Self.passing.contains(code) }

    /// - Parameters:
    ///   - what: was asked for, `s3://bucket/prefix/name`.
    ///   - host: that answered.
    ///   - now: by the clock of this node.
    func problem(_ what: String, _ host: String, _ credentials: ObjectKey?, now: Timestamp) -> Problem {
        let keys: String = credentials.map { "the keys in secret `\($0)`" } ?? "the given keys"
        func make(_ problem: Problem.Code, _ text: String, _ hint: Hint) -> Problem {
            Problem(problem, "\(text) (\(code)\(message.isEmpty ? "" : ": \(message)"))", advice: hint)
        }
        switch code {
        case "AccessDenied", "AllAccessDisabled", "AccountProblem", "Forbidden":
            return make(
                .forbidden, "`\(host)` denied access to `\(what)` with \(keys)",
                "allow these keys to read, write, list and delete objects there")
        case "InvalidAccessKeyId", "SignatureDoesNotMatch", "InvalidToken", "ExpiredToken":
            return make(
                .forbidden, "`\(host)` rejected \(keys)",
                credentials.map { "set the keys again: \(FixAction(.secretSet, $0))" }
                    ?? "check the file of --credentials-file, or name a secret with --credentials")
        case "NoSuchBucket":
            return make(
                .notFound, "`\(host)` has no bucket for `\(what)`", "create the bucket first, or specify another bucket"
            )
        case "NoSuchKey", "NotFound":
            return make(
                .notFound, "`\(what)` does not exist", "run `hivemind volume backup ls NAME` to list the backups")
        case "RequestTimeTooSkewed", "RequestExpired":
            let seconds = time.map { abs(now - $0) / 1_000 }
            return make(
                .conflict,
                "the clock of this node differs from that of `\(host)`\(seconds.map { " by \($0) s" } ?? " by more than 15 minutes")",
                "set the clock of the node: timedatectl set-ntp true")
        case "AuthorizationHeaderMalformed", "PermanentRedirect", "TemporaryRedirect",
            "IllegalLocationConstraintException":
            return make(
                .conflict, "`\(what)` is in another region or at another endpoint",
                region.map { "add --region \($0)" } ?? "specify its region with --region, or its URL with --endpoint")
        case "QuotaExceeded", "XMinioStorageFull", "InsufficientCapacity", "StorageFull", "InsufficientStorage":
            return make(
                .noSpace, "`\(host)` does not have enough space for `\(what)`",
                "free space in the bucket, or keep fewer backups")
        default:
            return make(
                isTransient ? .busy : .conflict, "`\(host)` responded with status \(status) for `\(what)`",
                isTransient ? "try again later" : "look up the error code in the storage provider's documentation")
        }
    }
}
