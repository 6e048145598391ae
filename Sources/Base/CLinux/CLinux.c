// SPDX-License-Identifier: Apache-2.0
#define _GNU_SOURCE
#include "CLinux.h"
#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <sys/ioctl.h>
#include <sys/vfs.h>
#include <link.h>
#include <malloc.h>
#include <netinet/in.h>
#include <sched.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/mman.h>
#include <sys/mount.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/timex.h>
#include <sys/xattr.h>
#include <unistd.h>

int hm_setns_net(int fd) { return setns(fd, CLONE_NEWNET) ? -errno : 0; }
int hm_unshare_net(void) { return unshare(CLONE_NEWNET) ? -errno : 0; }

int hm_unshare_mounts(void) {
    if (unshare(CLONE_FS | CLONE_NEWNS)) return -errno;
    return mount("none", "/", 0, MS_REC | MS_SLAVE, 0) ? -errno : 0;
}

int hm_sync_filesystem(int fd) { return syncfs(fd) ? -errno : 0; }

int hm_exchange_names(int directory, const char *one, const char *other) {
    return renameat2(directory, one, directory, other, RENAME_EXCHANGE) ? -errno : 0;
}

void hm_trim_memory(void) { malloc_trim(0); }

int hm_peer_pid(int socket) {
    struct ucred peer;
    socklen_t size = sizeof peer;
    return getsockopt(socket, SOL_SOCKET, SO_PEERCRED, &peer, &size) ? 0 : peer.pid;
}

int hm_clock_is_synchronized(void) {
    struct timex state = {0};
    return adjtimex(&state) >= 0 && !(state.status & STA_UNSYNC);
}

static int release_pages_of(struct dl_phdr_info *object, size_t size, void *bytes) {
    (void)size;
    uintptr_t page = (uintptr_t)sysconf(_SC_PAGESIZE);
    for (int i = 0; i < object->dlpi_phnum; i++) {
        const ElfW(Phdr) *segment = &object->dlpi_phdr[i];
        // What may be written holds what the loader relocated there, which no file has.
        if (segment->p_type != PT_LOAD || segment->p_flags & PF_W) continue;
        uintptr_t start = (object->dlpi_addr + segment->p_vaddr + page - 1) / page * page;
        uintptr_t end = (object->dlpi_addr + segment->p_vaddr + segment->p_memsz) / page * page;
        if (start < end && madvise((void *)start, end - start, MADV_DONTNEED) == 0) *(size_t *)bytes += end - start;
    }
    return 0;
}

size_t hm_release_program_pages(void) {
    size_t bytes = 0;
    // Under the loader's lock: nothing is unloaded meanwhile, and what is being loaded is not in its list yet.
    dl_iterate_phdr(release_pages_of, &bytes);
    return bytes;
}

static int open_resolving(int root, const char *path, int flags, unsigned int mode, uint64_t resolve) {
    // struct open_how of linux/openat2.h, which older headers lack.
    struct { uint64_t flags, mode, resolve; } how = {(uint64_t)(flags | O_CLOEXEC), flags & O_CREAT ? mode : 0, resolve | 0x02};
    // RESOLVE_IN_ROOT asks to try again when something was renamed meanwhile.
    for (int attempt = 0; attempt < 100; attempt++) {
        long fd = syscall(437, root, path, &how, sizeof how);
        if (fd >= 0) return (int)fd;
        if (errno != EAGAIN && errno != EINTR) return -errno;
    }
    return -EAGAIN;
}

// A container can create the node of any device, and only its cgroup keeps it from opening one. So the daemon opens an
// existing file only after it has seen that the file is regular. Any other gives -ELOOP (a link), -EISDIR or -ENODEV.
int hm_open_in_root(int root, const char *path, int flags, unsigned int mode) {
    if (flags & (O_PATH | O_DIRECTORY | O_EXCL)) return open_resolving(root, path, flags, mode, 0x10);
    // A single name needs no openat2, which a client's kernel may lack.
    int is_name = flags & O_NOFOLLOW && !strchr(path, '/');
    int handle = is_name ? openat(root, path, O_PATH | O_NOFOLLOW | O_CLOEXEC)
                         : open_resolving(root, path, O_PATH | (flags & O_NOFOLLOW), 0, 0x10);
    if (handle < 0) return is_name ? -errno : handle;
    struct stat info;
    int file;
    if (fstat(handle, &info) != 0) {
        file = -errno;
    } else if (!S_ISREG(info.st_mode)) {
        file = S_ISLNK(info.st_mode) ? -ELOOP : S_ISDIR(info.st_mode) ? -EISDIR : -ENODEV;
    } else {
        char name[32];
        snprintf(name, sizeof name, "/proc/self/fd/%d", handle);
        file = open(name, (flags & ~(O_NOFOLLOW | O_CREAT)) | O_CLOEXEC);
        // A client may run without /proc.
        if (file < 0 && errno == ENOENT && is_name) file = openat(root, path, flags | O_CLOEXEC, mode);
        if (file < 0) file = -errno;
    }
    close(handle);
    return file;
}

int hm_open_beneath(int root, const char *path, int flags) { return open_resolving(root, path, flags, 0, 0x08); }

int hm_is_mount_point(int directory, const char *name) {
    // RESOLVE_NO_XDEV also stops at a bind mount from the same file system, which st_dev does not show.
    struct { uint64_t flags, mode, resolve; } how = {O_PATH | O_NOFOLLOW | O_CLOEXEC, 0, 0x01};
    long fd = syscall(437, directory, name, &how, sizeof how);
    if (fd < 0) return errno == EXDEV;
    close((int)fd);
    return 0;
}

int hm_pidfd_open(int pid) {
    long fd = syscall(434, pid, 0);
    return fd < 0 ? -errno : (int)fd;
}

int hm_spawn_close_from(posix_spawn_file_actions_t *actions, int first) {
    return posix_spawn_file_actions_addclosefrom_np(actions, first);
}

// Only paths lead to attributes of links, pipes and devices: this one begins at the directory whatever that is called by now.
static int path_below(char *path, size_t size, int directory, const char *name) {
    int count = snprintf(path, size, "/proc/self/fd/%d/%s", directory, name);
    return count > 0 && (size_t)count < size ? 0 : -ENAMETOOLONG;
}

long hm_list_attributes(int directory, const char *name, char *names, size_t size) {
    char path[512];
    if (path_below(path, sizeof path, directory, name)) return -ENAMETOOLONG;
    ssize_t count = llistxattr(path, names, size);
    return count < 0 ? -errno : count;
}

long hm_get_attribute(int directory, const char *name, const char *attribute, void *value, size_t size) {
    char path[512];
    if (path_below(path, sizeof path, directory, name)) return -ENAMETOOLONG;
    ssize_t count = lgetxattr(path, attribute, value, size);
    return count < 0 ? -errno : count;
}

int hm_set_attribute(int directory, const char *name, const char *attribute, const void *value, size_t size) {
    char path[512];
    if (path_below(path, sizeof path, directory, name)) return -ENAMETOOLONG;
    return lsetxattr(path, attribute, value, size, 0) ? -errno : 0;
}

int hm_accept(int listener, void *peer, unsigned int *length) {
    int fd = accept4(listener, peer, length, SOCK_NONBLOCK | SOCK_CLOEXEC);
    return fd < 0 ? -errno : fd;
}

_Static_assert(HM_READ == EPOLLIN && HM_WRITE == EPOLLOUT, "the header says what epoll means");

int hm_watch_open(void) {
    int fd = epoll_create1(EPOLL_CLOEXEC);
    return fd < 0 ? -errno : fd;
}

int hm_watch_change(int watch, int fd, unsigned long long token, unsigned int before, unsigned int after) {
    if (before == after) return 0;
    struct epoll_event event = {.events = after, .data.u64 = token};
    // One that is watched for nothing would still be told broken, again and again.
    int change = !after ? EPOLL_CTL_DEL : !before ? EPOLL_CTL_ADD : EPOLL_CTL_MOD;
    return epoll_ctl(watch, change, fd, &event) ? -errno : 0;
}

int hm_watch_wait(int watch, unsigned long long *tokens, int most, int milliseconds) {
    struct epoll_event events[64];
    int count = epoll_wait(watch, events, most < 64 ? most : 64, milliseconds);
    for (int i = 0; i < count; i++) tokens[i] = events[i].data.u64;
    return count < 0 ? -errno : count;
}

int hm_bell_open(void) {
    int fd = eventfd(0, EFD_CLOEXEC);
    return fd < 0 ? -errno : fd;
}

enum { HM_FILES_MAX = 253 };  // the kernel's limit for one message

int hm_send_files(int socket, const int *files, int count) {
    if (count < 1 || count > HM_FILES_MAX) return -EINVAL;
    union {
        struct cmsghdr head;
        char room[CMSG_SPACE(sizeof(int) * HM_FILES_MAX)];
    } control = {0};
    char byte = 0;
    struct iovec data = {&byte, 1};
    struct msghdr message = {.msg_iov = &data, .msg_iovlen = 1, .msg_control = &control};
    message.msg_controllen = CMSG_SPACE(sizeof(int) * count);
    struct cmsghdr *head = CMSG_FIRSTHDR(&message);
    head->cmsg_level = SOL_SOCKET;
    head->cmsg_type = SCM_RIGHTS;
    head->cmsg_len = CMSG_LEN(sizeof(int) * count);
    memcpy(CMSG_DATA(head), files, sizeof(int) * count);
    return sendmsg(socket, &message, MSG_NOSIGNAL) == 1 ? 0 : -errno;
}

int hm_receive_files(int socket, int *files, int most) {
    union {
        struct cmsghdr head;
        char room[CMSG_SPACE(sizeof(int) * HM_FILES_MAX)];
    } control = {0};
    char byte;
    struct iovec data = {&byte, 1};
    struct msghdr message = {
        .msg_iov = &data, .msg_iovlen = 1, .msg_control = &control, .msg_controllen = sizeof control};
    ssize_t size = recvmsg(socket, &message, MSG_CMSG_CLOEXEC);
    if (size < 0) return -errno;
    int count = 0;
    for (struct cmsghdr *head = CMSG_FIRSTHDR(&message); head; head = CMSG_NXTHDR(&message, head)) {
        if (head->cmsg_level != SOL_SOCKET || head->cmsg_type != SCM_RIGHTS) continue;
        int given = (int)((head->cmsg_len - CMSG_LEN(0)) / sizeof(int));
        for (int index = 0; index < given; index++) {
            int file;
            memcpy(&file, CMSG_DATA(head) + sizeof(int) * index, sizeof file);
            if (count < most) files[count++] = file;
            else close(file);
        }
    }
    return count;
}

struct datagram_batch {
    struct mmsghdr messages[HM_DATAGRAMS_MAX];
    struct iovec data[HM_DATAGRAMS_MAX];
    struct sockaddr_in peers[HM_DATAGRAMS_MAX];
};

static void describe(struct datagram_batch *batch, int at, void *bytes, unsigned int length) {
    batch->data[at] = (struct iovec){bytes, length};
    batch->messages[at].msg_hdr = (struct msghdr){
        .msg_name = &batch->peers[at], .msg_namelen = sizeof batch->peers[at], .msg_iov = &batch->data[at], .msg_iovlen = 1};
}

int hm_receive_datagrams(int socket, hm_datagram *datagrams, int most, unsigned int room) {
    struct datagram_batch batch;
    if (most > HM_DATAGRAMS_MAX) most = HM_DATAGRAMS_MAX;
    for (int at = 0; at < most; at++) describe(&batch, at, datagrams[at].bytes, room);
    int count = recvmmsg(socket, batch.messages, most, MSG_DONTWAIT, NULL);
    for (int at = 0; at < count; at++) {
        datagrams[at].length = batch.messages[at].msg_len;
        datagrams[at].address = ntohl(batch.peers[at].sin_addr.s_addr);
        datagrams[at].port = ntohs(batch.peers[at].sin_port);
    }
    return count < 0 ? -errno : count;
}

void hm_send_datagrams(int socket, const hm_datagram *datagrams, int count) {
    struct datagram_batch batch;
    if (count > HM_DATAGRAMS_MAX) count = HM_DATAGRAMS_MAX;
    for (int at = 0; at < count; at++) {
        batch.peers[at] = (struct sockaddr_in){
            .sin_family = AF_INET, .sin_port = htons(datagrams[at].port), .sin_addr = {htonl(datagrams[at].address)}};
        describe(&batch, at, datagrams[at].bytes, datagrams[at].length);
    }
    for (int at = 0; at < count;) {
        // The call ends before the first that fails, and fails itself when that is its first.
        int sent = sendmmsg(socket, batch.messages + at, count - at, MSG_DONTWAIT);
        at += sent > 0 ? sent : 1;
    }
}

int hm_clone_file(int source, int target) {
    // FICLONE. Its header, <linux/fs.h>, conflicts with <sys/mount.h>.
    return ioctl(target, _IOW(0x94, 9, int), source) == 0 ? 0 : -errno;
}

int hm_punch_hole(int fd, long long offset, long long length) {
    return fallocate(fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, offset, length) == 0 ? 0 : -errno;
}

int hm_track_writes(int fd) {
    struct statfs system;
    if (fstatfs(fd, &system) != 0) return -errno;
    unsigned int type = (unsigned int)system.f_type;
    if (type != EXT4_SUPER_MAGIC && type != XFS_SUPER_MAGIC && type != BTRFS_SUPER_MAGIC) return -ENOTSUP;
    unsigned int flags = SYNC_FILE_RANGE_WAIT_BEFORE | SYNC_FILE_RANGE_WRITE | SYNC_FILE_RANGE_WAIT_AFTER;
    return sync_file_range(fd, 0, 0, flags) == 0 ? 0 : -errno;
}
