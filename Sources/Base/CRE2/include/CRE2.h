// SPDX-License-Identifier: Apache-2.0
#pragma once
#include <stdbool.h>
#include <stddef.h>

// RE2 has only a C++ interface.
#ifdef __cplusplus
extern "C" {
#endif

/// Returns an object for an invalid pattern too. `bytes_max` limits the program and the cache of its matches.
void *_Nonnull hm_re2_compile(const char *_Nonnull pattern, size_t count, long bytes_max);
void hm_re2_free(void *_Nonnull re);
/// NULL if the syntax is valid.
const char *_Nullable hm_re2_syntax_error(const void *_Nonnull re);
/// The number of instructions, or -1 if the pattern did not compile.
int hm_re2_size(const void *_Nonnull re);
/// Several threads may search with one object.
bool hm_re2_search(const void *_Nonnull re, const char *_Nonnull text, size_t count);

#ifdef __cplusplus
}
#endif
