// SPDX-License-Identifier: Apache-2.0
internal import ArgumentParser

struct NoEncryptOption: ParsableArguments {
    @Flag(help: "Accept unencrypted container traffic on public addresses, if the cluster does not encrypt.")
    var noEncrypt: Bool = false

    /// The field of the request. Nil leaves the decision to the daemon.
    var encrypt: Bool? { noEncrypt ? false : nil }
}
