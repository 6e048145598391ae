// SPDX-License-Identifier: Apache-2.0
package import HummingbirdCore
package import Logging
package import NIOCore
internal import Synchronization

/// A connection on its way to the server's loop. NIO drops it if the server closes in between, and traps when the writer of
/// an open connection is released. So a connection that was never taken is closed, and lives until then.
package final class Accepted<Connection: ServerChildChannelValue>: ServerChildChannelValue {
    private let connection: Connection
    private let isTaken: Atomic<Bool> = Atomic(false)

    package init(_ connection: Connection) { self.connection = connection }

    package var channel: any Channel { connection.channel }

    package func take() -> Connection {
        isTaken.store(true, ordering: .relaxed)
        return connection
    }

    deinit {
        guard !isTaken.load(ordering: .relaxed) else { return }
        connection.channel.closeFuture.whenComplete { [connection] _ in withExtendedLifetime(connection) {} }
        connection.channel.close(promise: nil)
    }
}

/// Lets Hummingbird's server stop safely while clients connect.
package struct AcceptedChannel<Child: ServerChildChannel>: ServerChildChannel {
    private let child: Child

    package init(_ child: Child) { self.child = child }

    package func setup(channel: any Channel, logger: Logger) -> EventLoopFuture<Accepted<Child.Value>> {
        child.setup(channel: channel, logger: logger).map { Accepted($0) }
    }

    package func handle(value: Accepted<Child.Value>, logger: Logger) async {
        await child.handle(value: value.take(), logger: logger)
    }
}
