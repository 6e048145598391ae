// SPDX-License-Identifier: Apache-2.0
#pragma once
#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>

#define DEPTH_MAX 127

typedef struct {
    _Atomic uint64_t hash;
    _Atomic uint32_t offset, depth;
    _Atomic int64_t cpu_samples, allocated_bytes, retained_bytes;
} stack_counters;

/// Finds or adds a stack. It takes no lock, allocates nothing and never returns NULL.
stack_counters *hm_profile_counters(const uintptr_t *frames, size_t depth);

/// Zeroes static storage and returns its pages to the kernel. `start` and `bytes` are multiples of PAGE_BYTES_MAX.
void hm_profile_release(void *start, size_t bytes);
#define PAGE_BYTES_MAX 65536
