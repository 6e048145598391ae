// SPDX-License-Identifier: Apache-2.0
// glibc creates up to eight malloc arenas for each CPU and binds each thread to one. Tasks move between threads, so every
// arena ends up with a few live objects on many pages, which malloc_trim cannot return. Few arenas keep the heap dense, and
// glibc's per-thread caches serve most allocations without an arena's lock.
#include <malloc.h>
#include <stdlib.h>
#include <unistd.h>

/// Runs before the first thread starts, because glibc reads the limit only once.
__attribute__((constructor)) static void limit_arenas(void) {
    if (getenv("MALLOC_ARENA_MAX")) return;
    long half = sysconf(_SC_NPROCESSORS_ONLN) / 2;
    mallopt(M_ARENA_MAX, half > 2 ? (int)half : 2);
}

/// After it frees a large buffer, glibc would serve buffers of up to 32 MiB from the heap and keep twice that unused.
__attribute__((constructor)) static void return_large_buffers(void) {
    if (getenv("MALLOC_MMAP_THRESHOLD_")) return;
    mallopt(M_MMAP_THRESHOLD, 1 << 20);
    mallopt(M_TRIM_THRESHOLD, 4 << 20);
}
