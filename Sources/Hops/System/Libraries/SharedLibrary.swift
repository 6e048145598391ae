// SPDX-License-Identifier: Apache-2.0
internal import Glibc
public import HopsModel

/// A C library that is loaded on first use, so that `hops` starts without it. It is never unloaded.
public struct SharedLibrary {
    private let name: String
    private let handle: UnsafeMutableRawPointer

    /// - Parameters:
    ///   - name: the file name with its version, such as `libpq.so.5`.
    ///   - package: the Debian package that has the library.
    public init(_ name: String, package: String) throws(HopsError) {
        guard let handle = dlopen(name, RTLD_NOW | RTLD_LOCAL) else {
            throw HopsError(
                .failed, "cannot load \(dlerror().map { String(cString: $0) } ?? name)",
                hint: "install it with `apt-get install \(package)`")
        }
        (self.name, self.handle) = (name, handle)
    }

    /// `Function` must be the `@convention(c)` type that the library's header declares.
    public func function<Function>(_ symbol: String) throws(HopsError) -> Function {
        guard let address = dlsym(handle, symbol) else {
            throw HopsError(.failed, "\(name) has no function `\(symbol)`", hint: "install a newer version of it")
        }
        return unsafeBitCast(address, to: Function.self)
    }
}
