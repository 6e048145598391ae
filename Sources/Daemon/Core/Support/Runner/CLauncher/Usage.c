// SPDX-License-Identifier: Apache-2.0
// Measures what a run uses. It reads /proc, which works with either version of cgroups and without them.
#define _GNU_SOURCE
#include "Launcher.h"

#include <dirent.h>
#include <fcntl.h>
#include <ftw.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

/// Leaves out mapped files, such as git's packs, because the kernel can drop their pages.
static long long memory_bytes(pid_t process) {
    char path[32], text[4096];
    snprintf(path, sizeof path, "/proc/%d/status", process);
    int file = open(path, O_RDONLY | O_CLOEXEC);
    if (file < 0) return 0;
    ssize_t length = read(file, text, sizeof text - 1);
    close(file);
    text[length > 0 ? length : 0] = 0;
    long long kilobytes = 0;
    for (const char **field = (const char *[]){"\nRssAnon:", "\nRssShmem:", "\nVmSwap:", NULL}; *field; field++) {
        const char *found = strstr(text, *field);
        if (found) kilobytes += atoll(found + strlen(*field));
    }
    return kilobytes * 1024;
}

static long long cpu_milliseconds(pid_t process) {
    clockid_t clock;
    struct timespec used;
    if (clock_getcpuclockid(process, &clock) != 0 || clock_gettime(clock, &used) != 0) return 0;
    return used.tv_sec * 1000LL + used.tv_nsec / 1000000;
}

struct launcher_usage launcher_processes(int signal) {
    struct launcher_usage usage = {0, 0, 0};
    pid_t own = getpid();
    DIR *entries = opendir("/proc");
    if (!entries) launcher_fail("open", "/proc");
    for (struct dirent *entry; (entry = readdir(entries));) {
        pid_t process = atoi(entry->d_name);
        if (process <= 0 || process == own || (own != 1 && getsid(process) != own)) continue;
        usage.processes++;
        if (signal) {
            kill(process, signal);
            continue;
        }
        usage.memory_bytes += memory_bytes(process);
        usage.cpu_milliseconds += cpu_milliseconds(process);
    }
    closedir(entries);
    return usage;
}

static long long disk_bytes, disk_limit;

static int add_entry(const char *path, const struct stat *status, int kind, struct FTW *place) {
    (void)path;
    (void)place;
    // Each entry counts as at least one block, which also limits the number of inodes.
    if (kind != FTW_NS) disk_bytes += status->st_size > 4096 ? status->st_size : 4096;
    return disk_bytes > disk_limit;
}

long long launcher_disk_bytes(const char *directory, long long limit) {
    disk_bytes = 0;
    disk_limit = limit;
    nftw(directory, add_entry, 64, FTW_PHYS | FTW_MOUNT);
    return disk_bytes;
}
