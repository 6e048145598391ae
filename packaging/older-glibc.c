// SPDX-License-Identifier: Apache-2.0
// The symbols that the Swift runtime of Debian unstable needs and Debian 12 lacks. packaging/cross links them.
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#pragma GCC visibility push(hidden)

// C23 only adds the prefix 0b.
long __isoc23_strtol(const char *text, char **end, int base) { return strtol(text, end, base); }
long long __isoc23_strtoll(const char *text, char **end, int base) { return strtoll(text, end, base); }
unsigned long __isoc23_strtoul(const char *text, char **end, int base) { return strtoul(text, end, base); }

int __isoc23_sscanf(const char *text, const char *format, ...) {
    va_list values;
    va_start(values, format);
    int count = vsscanf(text, format, values);
    va_end(values);
    return count;
}

size_t strlcpy(char *to, const char *from, size_t size) { return snprintf(to, size, "%s", from); }

size_t strlcat(char *to, const char *from, size_t size) {
    size_t used = strnlen(to, size);
    return used + strlcpy(to + used, from, size - used);
}

// `std::ios_base_library_init()`, which only marks the version of libstdc++.
void _ZSt21ios_base_library_initv(void) {}
