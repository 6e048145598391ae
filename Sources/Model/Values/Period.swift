// SPDX-License-Identifier: Apache-2.0

/// The periods and back-offs that tests of real daemons may shorten, with `HIVEMIND_TEST_SPEEDUP`.
///
/// Never use it for a deadline or for failure detection: a busy machine would then fail the tests.
public enum Period {
    /// Divides each period. The daemon sets it once, before it starts any work.
    nonisolated(unsafe) public static var speedup: Int64 = 1

    public static func milliseconds(_ full: Int64) -> Int64 { full / speedup }
    public static func seconds(_ full: Int64) -> Duration { .milliseconds(milliseconds(full * 1_000)) }
}
