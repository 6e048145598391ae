// SPDX-License-Identifier: Apache-2.0
// An empty package of ICU's data, in the place of the 34 MB that Foundation brings into a program linked statically. They hold
// languages, calendars and time zones; this program writes numbers, times and names in one way everywhere and asks for none of them.
//
// The name is that of ICU 76, which Swift 6.3 has. With another version the whole data is linked again, and nothing else changes.
#include <stdint.h>

extern const struct {
    uint16_t header_size;
    uint8_t magic[2];
    uint16_t info_size, reserved;
    uint8_t is_big_endian, charset_family, size_of_character, reserved_byte;
    uint8_t format[4], format_version[4], data_version[4];
    uint32_t count, entries[4];
} icudt76_dat;

__typeof__(icudt76_dat) icudt76_dat = {
    32, {0xda, 0x27}, 20, 0, 0, 0, 2, 0, {'C', 'm', 'n', 'D'}, {1, 0, 0, 0}, {0, 0, 0, 0}, 0, {0},
};
