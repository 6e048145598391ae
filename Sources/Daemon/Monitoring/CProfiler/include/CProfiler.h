// SPDX-License-Identifier: Apache-2.0
// Samples the call stacks of this process. One thread at a time may call these functions.
#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/// A distinct call stack and the amounts that were sampled in it.
typedef struct {
    /// Addresses of instructions, innermost first. Samples that found the table full have none.
    const uintptr_t *frames;
    size_t depth;
    int64_t cpu_samples, allocated_bytes, retained_bytes;
} hm_profile_stack;

/// \return 0, or an errno value.
int hm_profile_cpu_start(int samples_per_second);
/// Moves new samples from the kernel's buffers into the table. Call it at least 20 times a second.
void hm_profile_cpu_collect(void);
void hm_profile_cpu_stop(void);

/// \return 0, or an errno value.
int hm_profile_memory_start(void);
void hm_profile_memory_stop(void);

/// Iterates over the table. `cursor` starts at 0.
bool hm_profile_next(size_t *cursor, hm_profile_stack *stack);
/// Empties the table and returns its memory to the kernel.
void hm_profile_clear(void);

/// Finds the demangled name of the function at each address. The caller frees the names.
/// \param addresses in ascending order.
/// \param names NULL on entry, and still NULL for an address outside of all programs and libraries.
void hm_profile_names(const uintptr_t *addresses, size_t count, char **names);
