// SPDX-License-Identifier: Apache-2.0
internal import CLinux
package import Discovery
internal import Glibc
internal import Logging
internal import Model
internal import NIOPosix
internal import Programs
internal import Synchronization

/// A stand-in that answers, as the next daemon finds it.
package struct FormerStandIn: Sendable {
    package let sockets: NameSockets
    private let link: Int32

    /// Nil when there is none. Waits some seconds for one that is just beginning.
    package static func find(dataDirectory: String) async -> FormerStandIn? {
        await withCheckedContinuation { continuation in
            let status = PlainThread.start { continuation.resume(returning: FormerStandIn(dataDirectory)) }
            if status != 0 { continuation.resume(returning: nil) }
        }
    }

    private init?(_ dataDirectory: String) {
        guard let link = NameStandIn.connect(dataDirectory) else { return nil }
        var files = [Int32](repeating: -1, count: NameStandIn.socketsMax)
        let count = hm_receive_files(link, &files, Int32(files.count))
        guard count > 0 else {
            close(link)
            return nil
        }
        self.link = link
        sockets = NameSockets(descriptors: Array(files.prefix(Int(count))))
    }

    /// It ends: somebody else answers.
    package func dismiss() {
        send(link, "!", 1, Int32(MSG_NOSIGNAL))
        close(link)
    }

    /// It goes on.
    package func leave() {
        sockets.close()
        close(link)
    }
}
