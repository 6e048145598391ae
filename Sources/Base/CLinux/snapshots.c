// SPDX-License-Identifier: Apache-2.0
#define _GNU_SOURCE
#include "CLinux.h"
#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <linux/mount.h>
#include <signal.h>
#include <stdio.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <sys/vfs.h>
#include <unistd.h>

int hm_mount_fuse(int device) {
    char number[16];
    snprintf(number, sizeof number, "%d", device);
    const char *options[][2] = {{"fd", number}, {"rootmode", "40000"}, {"user_id", "0"}, {"group_id", "0"}};
    int context = syscall(SYS_fsopen, "fuse", FSOPEN_CLOEXEC), result = context;
    for (int i = 0; i < 4 && result >= 0; i++)
        result = syscall(SYS_fsconfig, context, FSCONFIG_SET_STRING, options[i][0], options[i][1], 0);
    if (result >= 0) result = syscall(SYS_fsconfig, context, FSCONFIG_CMD_CREATE, NULL, NULL, 0);
    unsigned int flags = MOUNT_ATTR_RDONLY | MOUNT_ATTR_NOSUID | MOUNT_ATTR_NODEV | MOUNT_ATTR_NOEXEC;
    if (result >= 0) result = syscall(SYS_fsmount, context, FSMOUNT_CLOEXEC, flags);
    if (result < 0) result = -errno;
    close(context);
    return result;
}

int hm_mount_confined(const char *path) {
    struct mount_attr attributes = {.attr_set = MOUNT_ATTR_NOSYMFOLLOW | MOUNT_ATTR_NODEV};
    int tree = syscall(SYS_open_tree, AT_FDCWD, path, OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC);
    if (tree >= 0 && syscall(SYS_mount_setattr, tree, "", AT_EMPTY_PATH, &attributes, sizeof attributes) == 0)
        return tree;
    int result = -errno;
    close(tree);
    return result;
}

int hm_lease_signals(int *thread) {
    sigset_t set;
    sigemptyset(&set);
    sigaddset(&set, SIGRTMAX);
    // The kernel sends this one if the queue is full.
    sigaddset(&set, SIGIO);
    pthread_sigmask(SIG_BLOCK, &set, NULL);
    *thread = gettid();
    return signalfd(-1, &set, SFD_CLOEXEC | SFD_NONBLOCK);
}

int hm_take_lease(int fd, int thread) {
    struct f_owner_ex owner = {F_OWNER_TID, thread};
    return fcntl(fd, F_SETOWN_EX, &owner) == 0 && fcntl(fd, F_SETSIG, SIGRTMAX) == 0 &&
           fcntl(fd, F_SETLEASE, F_RDLCK) == 0;
}

int hm_has_lease(int fd) { return fcntl(fd, F_GETLEASE) == F_RDLCK; }
void hm_end_lease(int fd) { fcntl(fd, F_SETLEASE, F_UNLCK); }

int hm_hold_files(void) {
    pid_t parent = getpid(), child = syscall(SYS_clone, SIGCHLD, 0, 0, 0, 0);
    if (child != 0) return child < 0 ? -errno : hm_pidfd_open(child);
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    while (getppid() == parent) pause();
    _exit(0);
}

int hm_held_file(int holder, int fd) { return syscall(SYS_pidfd_getfd, holder, fd, 0); }

int hm_is_in_memory(int fd) {
    struct statfs system;
    return fstatfs(fd, &system) == 0 && system.f_type == TMPFS_MAGIC;
}

int hm_spawn_in(posix_spawn_file_actions_t *actions, const char *directory) {
    return posix_spawn_file_actions_addchdir_np(actions, directory);
}
