// SPDX-License-Identifier: Apache-2.0
// When the Swift runtime first checks whether a type conforms to a protocol, it reads every conformance in the program. The CLI has
// 16,000, and these searches took a third of the CPU time of a short command. This file answers the simple cases from an index and
// leaves all others to the runtime.
//
// The linker's `--wrap` sends the calls here. Package.swift passes it only for a program that contains the runtime and all Swift code,
// so the program's own section lists every conformance.
// Source of the layouts: include/swift/ABI/Metadata.h and MetadataValues.h of Swift, which are part of its stable ABI.
#include <pthread.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdlib.h>

/// `protocol` and `type` are offsets from their own addresses.
typedef struct {
    int32_t protocol, type, witness_table;
    uint32_t flags;
} Conformance;

/// Describes a struct or an enum. Only a generic type has the fields from `parameter_count` on.
typedef struct {
    uint32_t flags, unused[8];
    uint16_t parameter_count, requirement_count, key_argument_count, generic_flags;
    /// A byte for each parameter, padded to a word, then three words for each requirement.
    uint32_t words[];
} Descriptor;

/// Only structs and enums have a descriptor in this place.
typedef struct {
    uintptr_t kind;
    const Descriptor *descriptor;
} Metadata;

enum { kind_struct = 0x200, kind_optional = 0x202 };
enum { type_is_unique = 0x40, type_is_generic = 0x80 };
enum { requirement_kind_mask = 0x1f, requirement_inverted = 5 };
/// The other flags of a conformance mean conditions, isolation to an actor, or something that a later Swift has added.
enum { type_is_indirect = 1 << 3, is_retroactive = 1 << 6, has_resilient_witnesses = 1 << 16, has_generic_table = 1 << 17 };
enum { simple_flags = type_is_indirect | is_retroactive | has_resilient_witnesses | has_generic_table };

// Weak, so that a build without `--wrap` links too.
#define WEAK __attribute__((weak))
extern const int32_t __start_swift5_protocol_conformances[] WEAK, __stop_swift5_protocol_conformances[] WEAK;
const void *__real_swift_conformsToProtocol(const Metadata *, const void *protocol) WEAK;
const void *__real_swift_conformsToProtocolWithExecutionContext(const Metadata *, const void *protocol, void *context) WEAK;
const void *swift_getWitnessTable(const Conformance *, const Metadata *, const void *const *conditions);

/// A hash table by type and protocol, with chains. An entry is the number of a conformance, counted from 1; 0 ends a chain.
enum { bucket_count = 4093 };
static uint32_t buckets[bucket_count], *next;

static const void *target(const int32_t *field, int32_t offset, bool is_indirect) {
    const void *address = (const char *)field + offset;
    return is_indirect ? *(const void *const *)address : address;
}

static const Conformance *conformance(uint32_t number) {
    const int32_t *record = __start_swift5_protocol_conformances + number - 1;
    return target(record, *record, false);
}

static const void *type_of(const Conformance *one) { return target(&one->type, one->type, one->flags & type_is_indirect); }

static const void *protocol_of(const Conformance *one) { return target(&one->protocol, one->protocol & ~1, one->protocol & 1); }

static uint32_t *bucket_of(const void *descriptor, const void *protocol) {
    return &buckets[((uintptr_t)descriptor + (uintptr_t)protocol) % bucket_count];
}

static void make_index(void) {
    uint32_t count = __stop_swift5_protocol_conformances - __start_swift5_protocol_conformances;
    if (count == 0 || !(next = calloc(count + 1, sizeof *next))) return;
    for (uint32_t number = 1; number <= count; number++) {
        uint32_t *bucket = bucket_of(type_of(conformance(number)), protocol_of(conformance(number)));
        next[number] = *bucket;
        *bucket = number;
    }
}

/// Whether a parameter is `~Copyable` or `~Escapable`. A conformance of such a type depends on its arguments without naming a condition.
static bool has_inverted_parameter(const Descriptor *type) {
    if (!(type->flags & type_is_generic)) return false;
    const uint32_t *requirements = type->words + (type->parameter_count + 3) / 4;
    for (int index = 0; index < type->requirement_count; index++) {
        if ((requirements[3 * index] & requirement_kind_mask) == requirement_inverted) return true;
    }
    return false;
}

/// Returns false if the runtime must decide. Otherwise `table` is the witness table, or null if the type does not conform.
static bool look_up(const Metadata *type, const void *protocol, const void **table) {
    // A class inherits conformances, and a type that is imported from C may have several descriptors.
    if (type->kind < kind_struct || type->kind > kind_optional || !(type->descriptor->flags & type_is_unique)) return false;
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    pthread_once(&once, make_index);
    if (!next) return false;
    const Conformance *found = NULL;
    for (uint32_t number = *bucket_of(type->descriptor, protocol); number; number = next[number]) {
        const Conformance *one = conformance(number);
        if (type_of(one) != type->descriptor || protocol_of(one) != protocol) continue;
        if (found || (one->flags & ~simple_flags) || has_inverted_parameter(type->descriptor)) return false;
        found = one;
    }
    *table = found ? swift_getWitnessTable(found, type, NULL) : NULL;
    return true;
}

const void *__wrap_swift_conformsToProtocol(const Metadata *type, const void *protocol) {
    const void *table;
    return look_up(type, protocol, &table) ? table : __real_swift_conformsToProtocol(type, protocol);
}

/// The runtime writes to `context` only for an isolated conformance.
const void *__wrap_swift_conformsToProtocolWithExecutionContext(const Metadata *type, const void *protocol, void *context) {
    const void *table;
    return look_up(type, protocol, &table) ? table : __real_swift_conformsToProtocolWithExecutionContext(type, protocol, context);
}
