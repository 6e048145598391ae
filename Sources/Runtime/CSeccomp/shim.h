// SPDX-License-Identifier: Apache-2.0
#pragma once
#include <seccomp.h>
#include <stdbool.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

/// Whether the kernel is known to run no programs of the x32 ABI. A process under a filter does not ask: that may end it.
static inline bool hm_lacks_x32(void) {
#ifdef __x86_64__
    return prctl(PR_GET_SECCOMP) == 0 && syscall(0x40000000 | SYS_getpid) < 0;
#else
    return true;
#endif
}
