// SPDX-License-Identifier: Apache-2.0
#include "CRE2.h"

#include <re2/re2.h>

void *hm_re2_compile(const char *pattern, size_t count, long bytes_max) {
    RE2::Options options(RE2::Quiet);
    options.set_max_mem(bytes_max);
    options.set_never_capture(true);
    options.set_dot_nl(true);
    return new RE2({pattern, count}, options);
}

void hm_re2_free(void *re) { delete static_cast<RE2 *>(re); }

const char *hm_re2_syntax_error(const void *re) {
    auto *compiled = static_cast<const RE2 *>(re);
    bool is_valid = compiled->ok() || compiled->error_code() == RE2::ErrorPatternTooLarge;
    return is_valid ? nullptr : compiled->error().c_str();
}

int hm_re2_size(const void *re) { return static_cast<const RE2 *>(re)->ProgramSize(); }

bool hm_re2_search(const void *re, const char *text, size_t count) {
    return RE2::PartialMatch({text, count}, *static_cast<const RE2 *>(re));
}
