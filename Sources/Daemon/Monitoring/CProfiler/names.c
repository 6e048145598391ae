// SPDX-License-Identifier: Apache-2.0
// Function names from the program's symbol table, which the packages keep, and from the exported symbols of libraries.
#define _GNU_SOURCE
#include "CProfiler.h"

#include <dlfcn.h>
#include <fcntl.h>
#include <link.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

char *swift_demangle(const char *name, size_t length, char *output, size_t *output_bytes, uint32_t flags);

static char *demangled(const char *name) {
    char *result = NULL;
    if (strncmp(name, "$s", 2) == 0) result = swift_demangle(name, strlen(name), NULL, NULL, 0);
    if (strncmp(name, "_Z", 2) == 0) {
        char *(*demangle)(const char *, char *, size_t *, int *) = dlsym(RTLD_DEFAULT, "__cxa_demangle");
        if (demangle) result = demangle(name, NULL, NULL, NULL);
    }
    return result ? result : strdup(name);
}

static size_t first_at_or_after(uintptr_t address, const uintptr_t *addresses, size_t count) {
    size_t low = 0, high = count;
    while (low < high) {
        size_t middle = (low + high) / 2;
        if (addresses[middle] < address) low = middle + 1;
        else high = middle;
    }
    return low;
}

/// The first object is the program.
static int find_program_base(struct dl_phdr_info *object, size_t size, void *base) {
    *(uintptr_t *)base = object->dlpi_addr;
    return 1;
}

static void name_from_program(const char *file, size_t bytes, const uintptr_t *addresses, size_t count, char **names) {
    const ElfW(Ehdr) *header = (const void *)file;
    if (header->e_shoff + header->e_shnum * sizeof(ElfW(Shdr)) > bytes) return;
    const ElfW(Shdr) *sections = (const void *)(file + header->e_shoff);
    uintptr_t base = 0;
    dl_iterate_phdr(find_program_base, &base);
    for (const ElfW(Shdr) *table = sections; table < sections + header->e_shnum; table++) {
        if (table->sh_type != SHT_SYMTAB || table->sh_link >= header->e_shnum) continue;
        const ElfW(Shdr) *strings = &sections[table->sh_link];
        if (table->sh_offset + table->sh_size > bytes || strings->sh_offset + strings->sh_size > bytes) continue;
        const ElfW(Sym) *symbols = (const void *)(file + table->sh_offset);
        for (const ElfW(Sym) *symbol = symbols; symbol < symbols + table->sh_size / sizeof *symbols; symbol++) {
            if (ELF64_ST_TYPE(symbol->st_info) != STT_FUNC || symbol->st_name >= strings->sh_size) continue;
            uintptr_t start = base + symbol->st_value;
            const char *name = NULL;
            size_t index = first_at_or_after(start, addresses, count);
            for (; index < count && addresses[index] < start + symbol->st_size; index++) {
                if (names[index]) continue;
                name = names[index] = name ? strdup(name) : demangled(file + strings->sh_offset + symbol->st_name);
            }
        }
    }
}

void hm_profile_names(const uintptr_t *addresses, size_t count, char **names) {
    // This is the running program even after an upgrade has replaced its file.
    int descriptor = open("/proc/self/exe", O_RDONLY | O_CLOEXEC);
    struct stat facts;
    if (descriptor >= 0 && fstat(descriptor, &facts) == 0) {
        size_t bytes = (size_t)facts.st_size;
        void *file = mmap(NULL, bytes, PROT_READ, MAP_PRIVATE, descriptor, 0);
        if (file != MAP_FAILED) {
            name_from_program(file, bytes, addresses, count, names);
            munmap(file, bytes);
        }
    }
    if (descriptor >= 0) close(descriptor);
    for (size_t index = 0; index < count; index++) {
        Dl_info found;
        if (names[index] || !dladdr((void *)addresses[index], &found) || !found.dli_fname) continue;
        if (found.dli_sname) names[index] = demangled(found.dli_sname);
        else if (asprintf(&names[index], "[%s]", basename(found.dli_fname)) < 0) names[index] = NULL;
    }
}
