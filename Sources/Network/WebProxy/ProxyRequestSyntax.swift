// SPDX-License-Identifier: Apache-2.0

/// Lets the web proxy accept raw UTF-8 in a path or query, as curl sends it and nginx accepts it.
///
/// HAProxy's only switch for that also accepts malformed header names, and a `Host` that contradicts the request line. An app
/// could read such a request differently than the proxy does, so these rules reject them again.
enum ProxyRequestSyntax {
    static let lines: [String] = [
        "    option accept-invalid-http-request",
        #"    http-request deny deny_status 400 if { req.hdr_names(:) -m reg '[^-!#$%&*+.^_`|~0-9A-Za-z:'\'']' }"#,
        "    http-request deny deny_status 400 if { url -m sub '#' } || !{ req.ver -m str 1.0 1.1 2.0 }",
        "    acl names_host url -m reg '^[^/]*://'",
        "    http-request set-var(txn.authority) url,field(3,/),field(1,?),regsub(:[0-9]*$,),lower if names_host",
        "    http-request deny deny_status 400 if names_host "
            + "!{ req.fhdr(host),regsub(:[0-9]*$,),lower,strcmp(txn.authority) eq 0 }",
    ]
}
