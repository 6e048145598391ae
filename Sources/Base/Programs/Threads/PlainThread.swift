// SPDX-License-Identifier: Apache-2.0
internal import Glibc

/// Threads for what blocks, or changes what belongs to the thread it runs on: a pool's thread would carry that into
/// unrelated work.
public enum PlainThread {
    private final class Body {
        let run: @Sendable () -> Void
        init(_ run: @escaping @Sendable () -> Void) { self.run = run }
    }

    /// Runs `body` on a thread that ends with it, and goes on.
    /// - Returns: 0, or the errno with which there is no thread; `body` does not run then.
    public static func start(_ body: @escaping @Sendable () -> Void) -> Int32 {
        var thread = pthread_t()
        let status = create(&thread, body)
        if status == 0 { pthread_detach(thread) }
        return status
    }

    /// The same, and waits for its end. About 20 µs.
    public static func run(_ body: @escaping @Sendable () -> Void) -> Int32 {
        var thread = pthread_t()
        let status = create(&thread, body)
        if status == 0 { pthread_join(thread, nil) }
        return status
    }

    private static func create(_ thread: inout pthread_t, _ body: @escaping @Sendable () -> Void) -> Int32 {
        let context = Unmanaged.passRetained(Body(body))
        let status = pthread_create(
            &thread, nil,
            { context in
                guard let context else { return nil }
                Unmanaged<Body>.fromOpaque(context).takeRetainedValue().run()
                return nil
            }, context.toOpaque())
        if status != 0 { context.release() }
        return status
    }
}
