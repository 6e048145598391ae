// SPDX-License-Identifier: Apache-2.0
// Samples of allocations. During a profile, the entries for malloc and its relatives in the global offset table point to the
// hooks in this file. At all other times they point to the C library, so the profiler costs nothing.
#define _GNU_SOURCE
#include "CProfiler.h"
#include "stacks.h"

#include <dlfcn.h>
#include <errno.h>
#include <link.h>
#include <pthread.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

/// On average, one sample stands for this many bytes.
enum { SAMPLE_BYTES = 16 << 10, BUCKETS = 1 << 15, BUCKET_SIZE = 4 };

/// The sampled blocks that have not been freed.
static _Alignas(PAGE_BYTES_MAX) struct {
    _Atomic(void *) blocks[BUCKETS][BUCKET_SIZE];
    struct {
        _Atomic(stack_counters *) stack;
        _Atomic int64_t bytes;
    } samples[BUCKETS][BUCKET_SIZE];
} live;

static atomic_bool is_active;
static _Atomic uint64_t seeds;
static _Thread_local uint64_t random_state;
static _Thread_local uintptr_t stack_low, stack_high;

static size_t bucket_of(void *block) { return ((uintptr_t)block * 0x9e3779b97f4a7c15 >> 32) % BUCKETS; }

static void find_stack_bounds(void) {
    int saved = errno;
    pthread_attr_t attributes;
    if (pthread_getattr_np(pthread_self(), &attributes) == 0) {
        void *low;
        size_t bytes;
        if (pthread_attr_getstack(&attributes, &low, &bytes) == 0) {
            stack_low = (uintptr_t)low;
            stack_high = stack_low + bytes;
        }
        pthread_attr_destroy(&attributes);
    }
    errno = saved;
}

/// Libraries without frame pointers leave arbitrary values in the chain, so this reads only the used part of the stack.
static size_t walk(uintptr_t frame, uintptr_t *frames) {
    if (!stack_high) find_stack_bounds();
    size_t depth = 0;
    uintptr_t lowest = stack_low;
    while (depth < DEPTH_MAX && frame >= lowest && frame % 8 == 0 && frame < stack_high && stack_high - frame >= 16) {
        const uintptr_t *record = (const uintptr_t *)frame;
        frames[depth++] = record[1] - 1;
        lowest = frame + 16;
        frame = record[0];
    }
    return depth;
}

static void *note(void *block, size_t size, void *frame) {
    if (!block || !atomic_load_explicit(&is_active, memory_order_relaxed)) return block;
    if (!random_state) random_state = ++seeds * 0x9e3779b97f4a7c15;
    random_state = random_state * 6364136223846793005 + 1442695040888963407;
    // The chance is proportional to the size, and the weight of a sample makes up for the chance.
    if ((random_state >> 40) % SAMPLE_BYTES >= size) return block;
    int64_t bytes = size > SAMPLE_BYTES ? (int64_t)size : SAMPLE_BYTES;
    uintptr_t frames[DEPTH_MAX];
    stack_counters *stack = hm_profile_counters(frames, walk((uintptr_t)frame, frames));
    stack->allocated_bytes += bytes;
    for (size_t bucket = bucket_of(block), index = 0; index < BUCKET_SIZE; index++) {
        void *empty = NULL;
        if (!atomic_compare_exchange_strong(&live.blocks[bucket][index], &empty, block)) continue;
        live.samples[bucket][index].stack = stack;
        live.samples[bucket][index].bytes = bytes;
        stack->retained_bytes += bytes;
        break;
    }
    return block;
}

static void forget(void *block) {
    if (!block || !atomic_load_explicit(&is_active, memory_order_relaxed)) return;
    for (size_t bucket = bucket_of(block), index = 0; index < BUCKET_SIZE; index++) {
        if (live.blocks[bucket][index] != block) continue;
        stack_counters *stack = live.samples[bucket][index].stack;
        if (stack) stack->retained_bytes -= live.samples[bucket][index].bytes;
        live.blocks[bucket][index] = NULL;
    }
}

enum { MALLOC, CALLOC, REALLOC, POSIX_MEMALIGN, FREE, HOOKS };
static const char *const names[HOOKS] = {"malloc", "calloc", "realloc", "posix_memalign", "free"};
static void *originals[HOOKS];
#define ORIGINAL(index, hook) ((__typeof__(hook) *)originals[index])

// `note` reads the hook's frame, so it must not be a tail call.
#define HOOK __attribute__((disable_tail_calls)) static

HOOK void *sampled_malloc(size_t size) {
    return note(ORIGINAL(MALLOC, sampled_malloc)(size), size, __builtin_frame_address(0));
}

HOOK void *sampled_calloc(size_t count, size_t size) {
    return note(ORIGINAL(CALLOC, sampled_calloc)(count, size), count * size, __builtin_frame_address(0));
}

HOOK void *sampled_realloc(void *block, size_t size) {
    forget(block);
    return note(ORIGINAL(REALLOC, sampled_realloc)(block, size), size, __builtin_frame_address(0));
}

HOOK int sampled_posix_memalign(void **block, size_t alignment, size_t size) {
    int error = ORIGINAL(POSIX_MEMALIGN, sampled_posix_memalign)(block, alignment, size);
    if (!error) note(*block, size, __builtin_frame_address(0));
    return error;
}

static void sampled_free(void *block) {
    forget(block);
    ORIGINAL(FREE, sampled_free)(block);
}

static void *hooks[HOOKS] = {sampled_malloc, sampled_calloc, sampled_realloc, sampled_posix_memalign, sampled_free};

typedef struct {
    void **functions;
    size_t changed;
} redirection;

/// Changes only the program and libraries that were loaded with it. Another thread may still be relocating any other library.
static int redirect(struct dl_phdr_info *object, size_t size, void *context) {
    const char *path = object->dlpi_name;
    if (*path && !strstr(path, "/libsqlite3.so") && !strstr(path, "/libstdc++.so")) return 0;
    uintptr_t page_bytes = (uintptr_t)sysconf(_SC_PAGESIZE), protected_start = 0, protected_end = 0;
    uintptr_t tags[DT_NUM] = {0};
    for (const ElfW(Phdr) *part = object->dlpi_phdr; part < object->dlpi_phdr + object->dlpi_phnum; part++) {
        uintptr_t start = object->dlpi_addr + part->p_vaddr;
        if (part->p_type == PT_GNU_RELRO) {
            protected_start = start & -page_bytes;
            protected_end = (start + part->p_memsz) & -page_bytes;
        }
        // glibc has relocated the addresses in a writable dynamic section.
        if (part->p_type != PT_DYNAMIC || !(part->p_flags & PF_W)) continue;
        for (const ElfW(Dyn) *tag = (const void *)start; tag->d_tag != DT_NULL; tag++) {
            if (tag->d_tag > 0 && tag->d_tag < DT_NUM) tags[tag->d_tag] = tag->d_un.d_val;
        }
    }
    if (tags[DT_PLTREL] != DT_RELA || tags[DT_JMPREL] < object->dlpi_addr) return 0;
    redirection *work = context;
    const ElfW(Rela) *entries = (const void *)tags[DT_JMPREL];
    const ElfW(Sym) *symbols = (const void *)tags[DT_SYMTAB];
    for (size_t entry = 0; entry < tags[DT_PLTRELSZ] / sizeof *entries; entry++) {
        const char *name = (const char *)tags[DT_STRTAB] + symbols[ELF64_R_SYM(entries[entry].r_info)].st_name;
        for (size_t index = 0; index < HOOKS; index++) {
            if (strcmp(name, names[index]) != 0) continue;
            uintptr_t slot = object->dlpi_addr + entries[entry].r_offset;
            void *page = (void *)(slot & -page_bytes);
            bool is_protected = slot >= protected_start && slot < protected_end;
            if (is_protected && mprotect(page, page_bytes, PROT_READ | PROT_WRITE) != 0) continue;
            __atomic_store_n((void **)slot, work->functions[index], __ATOMIC_RELEASE);
            if (is_protected) mprotect(page, page_bytes, PROT_READ);
            work->changed++;
        }
    }
    return 0;
}

int hm_profile_memory_start(void) {
    for (size_t index = 0; index < HOOKS; index++) {
        if (!originals[index]) originals[index] = dlsym(RTLD_NEXT, names[index]);
        if (!originals[index]) return ENOTSUP;
    }
    hm_profile_release(&live, sizeof live);
    redirection work = {hooks, 0};
    dl_iterate_phdr(redirect, &work);
    is_active = work.changed > 0;
    return is_active ? 0 : ENOTSUP;
}

void hm_profile_memory_stop(void) {
    if (!atomic_exchange(&is_active, false)) return;
    dl_iterate_phdr(redirect, &(redirection){originals, 0});
    hm_profile_release(&live, sizeof live);
}
