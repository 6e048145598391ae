// SPDX-License-Identifier: Apache-2.0
#pragma once
#include <stdbool.h>
#include <sys/types.h>

/// The descriptor on which the daemon learns why the launcher has ended a run.
enum { REPORT = 3 };

/// Reports that a system call failed, with errno, and exits.
_Noreturn void launcher_fail(const char *action, const char *object);

/// Replaces the root of the mount namespace with one that has only `paths`, which end with NULL, and `directory`.
void launcher_enter_root(char *const *paths, const char *directory, uid_t user);

/// The sum over all other processes of this PID namespace, or of this session.
struct launcher_usage {
    long long processes, memory_bytes, cpu_milliseconds;
};

/// Also sends `signal` to each process, unless it is 0.
struct launcher_usage launcher_processes(int signal);

/// The size of a tree. It stops counting above `limit`.
long long launcher_disk_bytes(const char *directory, long long limit);
