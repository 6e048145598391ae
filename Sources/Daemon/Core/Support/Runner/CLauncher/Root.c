// SPDX-License-Identifier: Apache-2.0
// Builds the file system that a run sees. Each path keeps its name, so arguments and error messages need no translation.
#define _GNU_SOURCE
#include "Launcher.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

/// The new root is assembled over /proc, which always exists and contains no path to keep.
#define STAGE "/proc"

static void mount_empty(const char *target) {
    if (mount("tmpfs", target, "tmpfs", MS_NOSUID | MS_NODEV, "mode=755,size=1m") != 0) launcher_fail("mount", target);
}

/// Mounts `source` at `path` in the new root.
static void bind_at(const char *source, const char *path, bool is_directory, bool is_writable) {
    char target[PATH_MAX + sizeof STAGE];
    snprintf(target, sizeof target, STAGE "%s", path);
    struct stat status;
    for (char *slash = target + sizeof STAGE; (slash = strchr(slash, '/')); slash++) {
        *slash = 0;
        mkdir(target, 0755);
        // An empty directory replaces a parent that the user could not enter.
        if (stat(target, &status) == 0 && !(status.st_mode & S_IXOTH)) mount_empty(target);
        *slash = '/';
    }
    if (is_directory) mkdir(target, 0755);
    else mknod(target, S_IFREG | 0644, 0);
    if (mount(source, target, NULL, MS_BIND | MS_REC, NULL) != 0) launcher_fail("mount", path);
    // A user namespace may forbid this. The files' permissions still apply.
    if (!is_writable) mount(NULL, target, NULL, MS_REMOUNT | MS_BIND | MS_RDONLY | MS_NOSUID, NULL);
}

/// Keeps a path, and the target of a link such as /etc/resolv.conf. Skips a missing one.
static void keep(const char *path, bool is_writable) {
    char real[PATH_MAX], staged[PATH_MAX + sizeof STAGE];
    struct stat status, existing;
    if (!realpath(path, real) || stat(real, &status) != 0 || strcmp(real, "/") == 0) return;
    bind_at(real, real, S_ISDIR(status.st_mode), is_writable);
    snprintf(staged, sizeof staged, STAGE "%s", path);
    if (lstat(staged, &existing) != 0) bind_at(real, path, S_ISDIR(status.st_mode), is_writable);
}

/// ssh exits if its user has no entry.
static void add_user(uid_t user) {
    int file = open(STAGE "/.passwd", O_WRONLY | O_CREAT | O_EXCL, 0644);
    if (file < 0) launcher_fail("create", "/etc/passwd");
    dprintf(file, "hivemind-runner:x:%u:%u::/:/bin/sh\n", user, user);
    close(file);
    mount(STAGE "/.passwd", STAGE "/etc/passwd", NULL, MS_BIND, NULL);
}

void launcher_enter_root(char *const *paths, const char *directory, uid_t user) {
    umask(022);
    mount_empty(STAGE);
    // SQLite writes to its shared memory file even when it only reads. A file's permissions protect it well enough.
    for (struct stat status; *paths; paths++) keep(*paths, stat(*paths, &status) == 0 && !S_ISDIR(status.st_mode));
    if (*directory) keep(directory, true);
    add_user(user);
    mkdir(STAGE "/proc", 0555);
    if (mount("proc", STAGE "/proc", "proc", MS_NOSUID | MS_NODEV | MS_NOEXEC, NULL) != 0) launcher_fail("mount", "/proc");
    if (chdir(STAGE) != 0) launcher_fail("enter", STAGE);
    // Detaching the old root releases the mounts of containers. A root in an initramfs allows only chroot.
    bool is_moved = syscall(SYS_pivot_root, ".", ".") == 0 ? umount2(".", MNT_DETACH) == 0 : chroot(".") == 0;
    if (!is_moved || chdir("/") != 0) launcher_fail("change", "/");
}
