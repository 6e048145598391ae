// SPDX-License-Identifier: Apache-2.0

/// Stops SQLite from counting its memory, for which every allocation of every connection takes one global lock.
/// SQLite's heap limits then have no effect. Call it before the first use of SQLite.
void hm_sqlite_stop_counting_memory(void);
