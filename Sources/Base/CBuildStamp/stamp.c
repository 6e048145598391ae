// SPDX-License-Identifier: Apache-2.0
// scripts/lib/build_stamp.py writes the build data behind the marker, in the linked program. A new commit therefore
// compiles and links nothing.
#include "CBuildStamp.h"

#define MARKER "hivemind-build-stamp-v1:"

// Neither const nor static, so that the compiler cannot assume its content.
char hm_build_stamp_bytes[256] = MARKER;

const char *hm_build_stamp(void) { return hm_build_stamp_bytes + sizeof MARKER - 1; }
