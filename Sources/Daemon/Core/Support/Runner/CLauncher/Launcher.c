// SPDX-License-Identifier: Apache-2.0
// Starts one program for the runner, and ends it at a limit (docs/decisions/0040-one-runner.md). The daemon starts its own
// executable with these arguments:
//
//   --launch PARENT USER MEMORY DISK PROCESSES JOBS DIRECTORY [PATH...] (--exec PROGRAM [ARGUMENT...] | --call NAME | --call-as-root NAME)
//
// JOBS is the number of running jobs of the same namespace and kind.
// USER is 0 to keep the daemon's user and file system. DIRECTORY may be empty. The paths stay visible. After `--call`, the
// child continues into `main`. This is C because it must run before the Swift runtime starts: fork and unshare need a
// process with one thread.
#define _GNU_SOURCE
#include "Launcher.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <linux/capability.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/fsuid.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

enum { MIB = 1 << 20, NOBODY = 65534 };

static long long memory_max, disk_max, processes_max;
static const char *directory;
/// SIGCHLD, and the SIGTERM with which the daemon or its death ends a run.
static sigset_t awaited;

void launcher_fail(const char *action, const char *object) {
    dprintf(REPORT, "cannot %s `%s`: %s", action, object, strerror(errno));
    _exit(125);
}

static long long milliseconds(void) {
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return now.tv_sec * 1000LL + now.tv_nsec / 1000000;
}

static int exit_code(int status) { return WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status); }

static pid_t start_child(void) {
    pid_t child = fork();
    if (child < 0) launcher_fail("call", "fork");
    return child;
}

static void write_if_possible(const char *path, const char *text) {
    int file = open(path, O_WRONLY | O_CLOEXEC);
    if (file < 0) return;
    dprintf(file, "%s", text);
    close(file);
}

// MARK: - Limits

/// Returns the name of the exceeded limit, or NULL.
static const char *check_disk(void) {
    if (!*directory) return NULL;
    if (launcher_disk_bytes(directory, disk_max) > disk_max) return "disk";
    struct statvfs disk;
    if (statvfs(directory, &disk) != 0) return NULL;
    // The Raft log needs the rest of the disk.
    bool is_full = disk.f_bavail * disk.f_frsize < 512ULL * MIB && disk.f_bavail < disk.f_blocks / 10;
    return is_full ? "free_space" : NULL;
}

/// For a namespace's further programs, once they prove expensive. Nine at this priority weigh as much as one function.
static void demote_program(void) {
    int own = getpriority(PRIO_PROCESS, 0);
    // Only the priority of a process group applies to all threads. The watcher must keep measuring.
    setpriority(PRIO_PGRP, 0, own + 15);
    setpriority(PRIO_PROCESS, 0, own);
    write_if_possible("/proc/self/autogroup", "15");
}

static _Noreturn void watch(pid_t program, bool may_demote) {
    const char *exceeded = NULL;
    int code = -1, status;
    long long begun = milliseconds(), disk_due = begun + 100;
    while (code < 0 && !exceeded) {
        struct timespec pause = {0, (milliseconds() - begun < 10000 ? 20 : 100) * 1000000L};
        if (sigtimedwait(&awaited, NULL, &pause) == SIGTERM) break;
        for (pid_t ended; (ended = waitpid(-1, &status, WNOHANG)) > 0;) {
            if (ended == program) code = exit_code(status);
        }
        struct launcher_usage usage = launcher_processes(0);
        if (may_demote && usage.cpu_milliseconds > 100) {
            demote_program();
            may_demote = false;
        }
        long long now = milliseconds();
        if (usage.processes > processes_max) {
            exceeded = "processes";
        } else if (usage.memory_bytes > memory_max) {
            exceeded = "memory";
        } else if (code >= 0 || now >= disk_due) {
            exceeded = check_disk();
            // A large tree takes long to measure, so measuring gets at most a fifth of the time.
            disk_due = now + 100 + 5 * (milliseconds() - now);
        }
    }
    if (exceeded) dprintf(REPORT, "%s", exceeded);
    // A process can fork while the others are killed. One that is stuck in the kernel must not hold the slot.
    for (int round = 0; round < 2000 && launcher_processes(SIGKILL).processes > 0; round++) {
        usleep(1000);
        while (waitpid(-1, NULL, WNOHANG) > 0) {}
    }
    _exit(code < 0 ? 128 + SIGKILL : code);
}

static void lower_limit(int resource, rlim_t value) {
    struct rlimit limit;
    if (getrlimit(resource, &limit) == 0 && limit.rlim_max < value) value = limit.rlim_max;
    if (setrlimit(resource, &(struct rlimit){value, value}) != 0) launcher_fail("call", "setrlimit");
}

/// The kernel's limits bound what a program can take between two measurements. They are higher than the watched ones, because
/// only the watcher can name the cause.
static void limit_program(bool has_own_user, int niceness) {
    lower_limit(RLIMIT_CORE, 0);
    lower_limit(RLIMIT_FSIZE, disk_max + 64LL * MIB);
    // Unlike RLIMIT_AS, this ignores reserved address space. It does count the stack of each thread.
    lower_limit(RLIMIT_DATA, 2 * memory_max + (256 + 16 * sysconf(_SC_NPROCESSORS_ONLN)) * MIB);
    // This counts the threads of all runs of the user.
    if (has_own_user) lower_limit(RLIMIT_NPROC, 4096);
    write_if_possible("/proc/self/oom_score_adj", "1000");
    setpriority(PRIO_PROCESS, 0, getpriority(PRIO_PROCESS, 0) + niceness);
    // The daemon's umask would make checked-out files unreadable in images.
    umask(022);
}

// MARK: - The user

/// False without root, and for an ID that this user namespace lacks.
static bool can_become(uid_t user) {
    if (geteuid() != 0) return false;
    setfsuid(user);
    return (uid_t)setfsuid(0) == user;
}

/// Gives the user the directory and the entries that the daemon has put there.
static void hand_over_directory(uid_t user) {
    DIR *entries = opendir(directory);
    if (!entries) launcher_fail("open", directory);
    for (struct dirent *entry; (entry = readdir(entries));) {
        if (strcmp(entry->d_name, "..") == 0) continue;
        if (fchownat(dirfd(entries), entry->d_name, user, user, AT_SYMLINK_NOFOLLOW) != 0) {
            launcher_fail("change the owner of", entry->d_name);
        }
    }
    closedir(entries);
}

static void become(uid_t user, const char *mode) {
    prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0);
    if (setgroups(0, NULL) != 0 && errno != EPERM) launcher_fail("call", "setgroups");
    if (setgid(user) != 0) launcher_fail("call", "setgid");
    // The function opens its files first, and then takes the user with the ID of its group.
    if (strcmp(mode, "--call-as-root") == 0) return;
    bool executes = strcmp(mode, "--exec") == 0;
    prctl(PR_SET_KEEPCAPS, executes);
    if (setuid(user) != 0) launcher_fail("call", "setuid");
    if (!executes) return;
    // Only root may be allowed to execute the program's file. The exec drops this capability.
    struct __user_cap_header_struct header = {_LINUX_CAPABILITY_VERSION_3, 0};
    struct __user_cap_data_struct kept[2] = {{1 << CAP_DAC_OVERRIDE, 1 << CAP_DAC_OVERRIDE, 0}};
    syscall(SYS_capset, &header, kept);
}

// MARK: - The start

/// Continues as the first process of new PID and mount namespaces, whose end kills all others. The caller's process stays
/// outside and waits. Returns false if this process may not create namespaces.
static bool enter_namespaces(void) {
    if (unshare(CLONE_NEWNS) != 0 || mount(NULL, "/", NULL, MS_REC | MS_SLAVE, NULL) != 0) return false;
    if (unshare(CLONE_NEWPID) != 0) return false;
    pid_t first = start_child();
    if (first == 0) {
        prctl(PR_SET_PDEATHSIG, SIGKILL);
        return true;
    }
    int status;
    while (waitpid(first, &status, WNOHANG) != first) {
        if (sigwaitinfo(&awaited, NULL) == SIGTERM) kill(first, SIGKILL);
    }
    _exit(exit_code(status));
}

/// glibc passes the arguments of `main` to constructors. The priority puts this one before those of the Swift runtime.
__attribute__((constructor(101))) static void launch(int count, char **words) {
    if (count < 11 || strcmp(words[1], "--launch") != 0) return;
    sigemptyset(&awaited);
    sigaddset(&awaited, SIGCHLD);
    sigaddset(&awaited, SIGTERM);
    sigprocmask(SIG_BLOCK, &awaited, NULL);
    uid_t user = (uid_t)atoll(words[3]);
    if (user && !can_become(user)) user = can_become(NOBODY) ? NOBODY : 0;
    // Only now, because the change of credentials in `can_become` clears this setting.
    prctl(PR_SET_PDEATHSIG, SIGTERM);
    // The watcher kills its whole session, so it must have its own.
    if (getppid() != atoi(words[2]) || getsid(0) != getpid()) _exit(125);
    fcntl(REPORT, F_SETFD, FD_CLOEXEC);

    memory_max = atoll(words[4]);
    disk_max = atoll(words[5]);
    processes_max = atoll(words[6]);
    directory = words[8];
    int end = 9;
    while (end < count - 2 && words[end][0] == '/') end++;
    const char *mode = words[end];
    bool executes = strcmp(mode, "--exec") == 0;
    // A namespace runs only one or two functions of a kind at a time, but up to ten git commands.
    const char *niceness = executes ? "8" : "5";
    // Outside a CPU cgroup, Linux may schedule by session, and then ignores the priority of the program alone.
    write_if_possible("/proc/self/autogroup", niceness);

    if (user && enter_namespaces()) {
        char **paths = calloc(end, sizeof *paths);
        if (!paths) launcher_fail("call", "calloc");
        launcher_enter_root(memcpy(paths, words + 9, (end - 9) * sizeof *paths), directory, user);
    } else if (executes || *directory) {
        // Without its own mounts, another user could not reach a directory inside the data directory.
        user = 0;
    }
    if (user && *directory) hand_over_directory(user);
    prctl(PR_SET_CHILD_SUBREAPER, 1);
    pid_t program = start_child();
    if (program > 0) watch(program, executes && atoi(words[7]) > 1);

    if (chdir(*directory ? directory : "/") != 0) launcher_fail("enter", directory);
    limit_program(user != 0, atoi(niceness));
    if (user) become(user, mode);
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    sigprocmask(SIG_UNBLOCK, &awaited, NULL);
    if (!executes) {
        close(REPORT);
        return;
    }
    execvp(words[end + 1], words + end + 1);
    dprintf(2, "cannot run `%s`: %s\n", words[end + 1], strerror(errno));
    _exit(127);
}
