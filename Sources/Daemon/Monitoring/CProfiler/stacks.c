// SPDX-License-Identifier: Apache-2.0
// The table of sampled stacks. It is static, so a thread that is still inside a hook after the profile has ended writes to
// valid memory. Its pages take no memory until they are used.
#define _GNU_SOURCE
#include "stacks.h"
#include "CProfiler.h"

#include <string.h>
#include <sys/mman.h>

enum { STACKS_MAX = 1 << 16, FRAMES_MAX = 1 << 21, PROBES_MAX = 32 };

static _Alignas(PAGE_BYTES_MAX) struct {
    /// The first entry counts the samples that did not fit.
    stack_counters stacks[STACKS_MAX];
    uintptr_t frames[FRAMES_MAX];
} table;
static _Atomic size_t frames_used;

stack_counters *hm_profile_counters(const uintptr_t *frames, size_t depth) {
    uint64_t hash = depth;
    for (size_t index = 0; index < depth; index++) {
        hash = (hash ^ frames[index]) * 0x9e3779b97f4a7c15;
        hash ^= hash >> 29;
    }
    hash |= 1ull << 63;
    for (size_t probe = 0; probe < PROBES_MAX; probe++) {
        stack_counters *entry = &table.stacks[1 + (hash + probe) % (STACKS_MAX - 1)];
        uint64_t found = 0;
        if (atomic_compare_exchange_strong(&entry->hash, &found, hash)) {
            size_t offset = atomic_fetch_add(&frames_used, depth);
            if (offset + depth > FRAMES_MAX) return entry;
            memcpy(&table.frames[offset], frames, depth * sizeof *frames);
            entry->offset = (uint32_t)offset;
            entry->depth = (uint32_t)depth;
            return entry;
        }
        if (found == hash) return entry;
    }
    return &table.stacks[0];
}

bool hm_profile_next(size_t *cursor, hm_profile_stack *stack) {
    while (*cursor < STACKS_MAX) {
        stack_counters *entry = &table.stacks[(*cursor)++];
        if (!entry->cpu_samples && !entry->allocated_bytes) continue;
        size_t depth = entry->depth, offset = entry->offset;
        *stack = (hm_profile_stack){
            .frames = &table.frames[offset],
            .depth = offset + depth <= FRAMES_MAX ? depth : 0,
            .cpu_samples = entry->cpu_samples,
            .allocated_bytes = entry->allocated_bytes,
            .retained_bytes = entry->retained_bytes,
        };
        return true;
    }
    return false;
}

void hm_profile_release(void *start, size_t bytes) {
    if (madvise(start, bytes, MADV_DONTNEED) != 0) memset(start, 0, bytes);
}

void hm_profile_clear(void) {
    _Static_assert(sizeof table % PAGE_BYTES_MAX == 0, "the table must fill whole pages");
    hm_profile_release(&table, sizeof table);
    frames_used = 0;
}
