// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport
package import Logging
internal import Model
package import Replication

/// Makes room on a disk that fills, as long as the node runs.
package struct ImageCleaner: NodeLoop {
    package let disk: NodeDisk
    package let log: Logger

    package init(disk: NodeDisk, log: Logger) {
        self.disk = disk
        self.log = log
    }

    package var pace: Pace { .pause(.seconds(60)) }

    package func report(_ error: any Error) {
        log.warning("cannot check for unused images", metadata: ["reason": "\(reason(for: error).message)"])
    }

    package func round() async throws -> Wake {
        try await disk.runtime.discardPartialPulls(all: false)
        if let room = disk.room { try await clean(room, now: Clock.now()) }
        return .onTimer
    }

    func clean(_ room: DiskRoom, now: Timestamp) async throws {
        let cleanup = ImageCleanup(room: room)
        guard cleanup.isDue else { return }
        let names = cleanup.removals(try await disk.replaceableImages(), now: now)
        guard !names.isEmpty else { return }
        for image in try await disk.remove(images: Set(names)) where image.refusal == nil {
            log.notice(
                "removed an unused image because the disk is nearly full",
                metadata: ["image": "\(image.name)", "bytes": "\(image.sizeBytes)", "free": "\(room.freeBytes)"])
        }
    }
}
