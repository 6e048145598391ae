// SPDX-License-Identifier: Apache-2.0
// CPU samples from perf_event_open(2). The kernel follows the frame pointers itself, so no signal interrupts a system call
// and no code runs on the sampled threads.
#define _GNU_SOURCE
#include "CProfiler.h"
#include "stacks.h"

#include <dirent.h>
#include <errno.h>
#include <linux/perf_event.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

enum { RING_BYTES = 256 << 10, THREADS_MAX = 1024 };

/// A new thread gets its first sample only after a whole period, and the daemon starts a thread for each short blocking job.
/// So the kernel samples this many times as often as requested, and the table keeps one sample in this many.
enum { OVERSAMPLING = 8 };

/// The events of all threads on one CPU share a ring buffer.
typedef struct {
    struct perf_event_mmap_page *page;
    int descriptor;
} ring;

static ring *rings;
static int *descriptors;
static size_t ring_count, descriptor_count, samples_seen;

static size_t mapped_bytes(void) { return (size_t)sysconf(_SC_PAGESIZE) + RING_BYTES; }

/// Lists the threads before any event exists: a thread that inherited an event must not get a second one.
static size_t list_other_threads(pid_t *threads) {
    DIR *directory = opendir("/proc/self/task");
    if (!directory) return 0;
    size_t count = 0;
    for (struct dirent *entry; count < THREADS_MAX && (entry = readdir(directory));) {
        pid_t thread = atoi(entry->d_name);
        if (thread > 0 && thread != gettid()) threads[count++] = thread;
    }
    closedir(directory);
    return count;
}

static int watch(struct perf_event_attr *event, pid_t thread, int cpu) {
    int descriptor = (int)syscall(SYS_perf_event_open, event, thread, cpu, -1, PERF_FLAG_FD_CLOEXEC);
    if (descriptor < 0 && errno == EACCES && !event->exclude_kernel) {
        // Without privileges, the time in system calls is not sampled.
        event->exclude_kernel = 1;
        return watch(event, thread, cpu);
    }
    if (descriptor < 0 && errno == EINVAL && event->inherit_thread) {
        // Before Linux 5.13, child processes inherit the event too. `take` drops their samples.
        event->inherit_thread = 0;
        return watch(event, thread, cpu);
    }
    // The thread has ended, or the CPU is offline.
    if (descriptor < 0) return errno == ESRCH || errno == ENODEV ? 0 : errno;
    descriptors[descriptor_count++] = descriptor;
    if (rings[cpu].page) return ioctl(descriptor, PERF_EVENT_IOC_SET_OUTPUT, rings[cpu].descriptor) == 0 ? 0 : errno;
    void *page = mmap(NULL, mapped_bytes(), PROT_READ | PROT_WRITE, MAP_SHARED, descriptor, 0);
    if (page == MAP_FAILED) return errno;
    rings[cpu] = (ring){page, descriptor};
    return 0;
}

int hm_profile_cpu_start(int samples_per_second) {
    struct perf_event_attr event = {
        .size = sizeof event,
        .type = PERF_TYPE_SOFTWARE,
        .config = PERF_COUNT_SW_CPU_CLOCK,
        .sample_period = 1000000000 / OVERSAMPLING / (uint64_t)samples_per_second,
        .sample_type = PERF_SAMPLE_TID | PERF_SAMPLE_CALLCHAIN,
        .inherit = 1,
        .inherit_thread = 1,
        .exclude_callchain_kernel = 1,
    };
    pid_t threads[THREADS_MAX];
    size_t thread_count = list_other_threads(threads), cpus = (size_t)sysconf(_SC_NPROCESSORS_CONF);
    if (thread_count == 0) return ESRCH;
    // The daemon must keep enough descriptors for its own work.
    struct rlimit limit;
    if (getrlimit(RLIMIT_NOFILE, &limit) == 0 && thread_count * cpus > limit.rlim_cur / 2) return EMFILE;
    rings = calloc(cpus, sizeof *rings);
    descriptors = calloc(cpus * thread_count, sizeof *descriptors);
    int error = rings && descriptors ? 0 : ENOMEM;
    ring_count = error ? 0 : cpus;
    for (size_t index = 0; !error && index < cpus * thread_count; index++) {
        error = watch(&event, threads[index / cpus], (int)(index % cpus));
    }
    if (error) hm_profile_cpu_stop();
    return error;
}

/// Records are aligned to words, and may wrap around the end of the ring.
static uint64_t word_at(const struct perf_event_mmap_page *page, uint64_t position) {
    return *(const uint64_t *)((const char *)page + page->data_offset + position % RING_BYTES);
}

/// A sample consists of a header, the process and thread IDs, the number of addresses and the addresses.
static void take(const struct perf_event_mmap_page *page, uint64_t start) {
    union { uint64_t word; uint32_t ids[2]; } owner = {word_at(page, start + 8)};
    if (owner.ids[0] != (uint32_t)getpid() || ++samples_seen % OVERSAMPLING != 0) return;
    uintptr_t frames[DEPTH_MAX];
    size_t depth = 0;
    for (uint64_t index = 0, count = word_at(page, start + 16); index < count && depth < DEPTH_MAX; index++) {
        uint64_t address = word_at(page, start + 24 + 8 * index);
        if (address >= (uint64_t)PERF_CONTEXT_MAX) continue;
        // A return address may already belong to the next function.
        frames[depth] = depth ? address - 1 : address;
        depth++;
    }
    hm_profile_counters(frames, depth)->cpu_samples++;
}

void hm_profile_cpu_collect(void) {
    for (size_t cpu = 0; cpu < ring_count; cpu++) {
        struct perf_event_mmap_page *page = rings[cpu].page;
        if (!page) continue;
        uint64_t head = __atomic_load_n(&page->data_head, __ATOMIC_ACQUIRE);
        for (uint64_t tail = page->data_tail; tail < head;) {
            union { uint64_t word; struct perf_event_header header; } record = {word_at(page, tail)};
            if (record.header.size == 0) break;
            if (record.header.type == PERF_RECORD_SAMPLE) take(page, tail);
            if (record.header.type == PERF_RECORD_LOST) {
                uintptr_t none = 0;
                hm_profile_counters(&none, 0)->cpu_samples += (int64_t)word_at(page, tail + 16) / OVERSAMPLING;
            }
            tail += record.header.size;
        }
        __atomic_store_n(&page->data_tail, head, __ATOMIC_RELEASE);
    }
}

void hm_profile_cpu_stop(void) {
    hm_profile_cpu_collect();
    for (size_t cpu = 0; cpu < ring_count; cpu++) {
        if (rings[cpu].page) munmap(rings[cpu].page, mapped_bytes());
    }
    for (size_t index = 0; index < descriptor_count; index++) close(descriptors[index]);
    free(rings);
    free(descriptors);
    rings = NULL;
    descriptors = NULL;
    ring_count = descriptor_count = 0;
}
