// SPDX-License-Identifier: Apache-2.0
#define _GNU_SOURCE
#include "CSocketMount.h"
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <sched.h>
#include <stdio.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

// The flags of open_tree and move_mount, which older C libraries do not declare.
enum { TREE_CLONE = 0x01, FROM_DESCRIPTOR = 0x04, TO_DESCRIPTOR = 0x40 };

struct job {
    int pid, result;
    const char *source, *target;
    int tree, descriptors, mounts, old, place;
};

static int replace(struct job *job) {
    char text[64];
    struct stat fresh, old;
    snprintf(text, sizeof text, "/proc/%d/ns/mnt", job->pid);
    if ((job->tree = (int)syscall(SYS_open_tree, AT_FDCWD, job->source, TREE_CLONE | O_CLOEXEC)) < 0) return errno;
    if ((job->descriptors = open("/proc/self/fd", O_PATH | O_CLOEXEC)) < 0) return errno;
    if ((job->mounts = open(text, O_RDONLY | O_CLOEXEC)) < 0) return errno;
    if (unshare(CLONE_FS) || setns(job->mounts, CLONE_NEWNS)) return errno;
    if ((job->old = open(job->target, O_PATH | O_CLOEXEC)) < 0) return errno;
    if (fstat(job->tree, &fresh) || fstat(job->old, &old)) return errno;
    if (old.st_dev == fresh.st_dev && old.st_ino == fresh.st_ino) return 0;
    // The container controls the path, and the pid may have been reused. Only the verified file is unmounted.
    if (!S_ISSOCK(old.st_mode) || old.st_nlink != 0 || old.st_dev != fresh.st_dev) return ENOTSOCK;
    snprintf(text, sizeof text, "%d", job->old);
    if (fchdir(job->descriptors) || umount2(text, MNT_DETACH) || chdir("/")) return errno;
    if ((job->place = open(job->target, O_PATH | O_CLOEXEC)) < 0) return errno;
    return syscall(SYS_move_mount, job->tree, "", job->place, "", FROM_DESCRIPTOR | TO_DESCRIPTOR) ? errno : 0;
}

static void *run(void *job) {
    ((struct job *)job)->result = replace(job);
    return NULL;
}

int hm_replace_socket_mount(int pid, const char *source, const char *target) {
    struct job job = {pid, 0, source, target, -1, -1, -1, -1, -1};
    // The thread ends in the container's namespace, so no other work can run there.
    pthread_t thread;
    int status = pthread_create(&thread, NULL, run, &job);
    if (status) return status;
    pthread_join(thread, NULL);
    int files[] = {job.tree, job.descriptors, job.mounts, job.old, job.place};
    for (size_t index = 0; index < sizeof files / sizeof *files; index++) {
        if (files[index] >= 0) close(files[index]);
    }
    return job.result;
}
