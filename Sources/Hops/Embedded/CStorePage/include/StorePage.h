// SPDX-License-Identifier: Apache-2.0
// The files of the feature store's web UI.
#pragma once
#include <stddef.h>

/// - Returns: the bytes of a file, or NULL if there is none of this name.
const unsigned char *store_page_file(const char *name, size_t *count);
