// SPDX-License-Identifier: Apache-2.0
// The files of the web page, part of the program.
#pragma once
#include <stddef.h>

struct page_file {
    const char *name;
    const unsigned char *bytes;
    size_t count;
};

/// In no order.
/// - Returns: NULL from the first number on that none has.
const struct page_file *page_file_at(size_t number);

/// The same for the third-party libraries that the page loads on demand.
const struct page_file *page_library_at(size_t number);
