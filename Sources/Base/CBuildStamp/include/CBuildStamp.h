// SPDX-License-Identifier: Apache-2.0

/// The commit, the build time and the compiler, each on a line; empty in a program that scripts/build did not stamp.
const char *_Nonnull hm_build_stamp(void);
