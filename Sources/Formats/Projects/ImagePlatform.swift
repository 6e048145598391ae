// SPDX-License-Identifier: Apache-2.0
package import APIClient

/// What an image runs on: `linux/arm64`, or `linux/arm/v7`.
package struct ImagePlatform: Hashable, Sendable {
    package var os: String
    package var architecture: String
    package var variant: String?

    /// Of this machine, where a root file system was most likely made.
    package static var own: Self {
        #if arch(arm64)
            Self(os: "linux", architecture: "arm64")
        #else
            Self(os: "linux", architecture: "amd64")
        #endif
    }

    package init(os: String, architecture: String, variant: String? = nil) {
        self.os = os
        self.architecture = architecture
        self.variant = variant
    }

    package init(_ text: String) throws(CLIError) {
        let parts = text.parts(between: "/").map { String($0) }
        let isPlain = parts.allSatisfy { part in
            !part.isEmpty && part.allSatisfy { $0.isASCIIAlphanumeric(or: "_") }
        }
        guard isPlain, parts.count == 2 || parts.count == 3 else {
            throw .usage(
                "invalid --platform `\(text)`: expected OS/ARCH[/VARIANT]",
                hint: "use a platform such as linux/amd64 or linux/arm64")
        }
        self.init(os: parts[0], architecture: parts[1], variant: parts.count == 3 ? parts[2] : nil)
    }
}
