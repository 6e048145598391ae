/* SPDX-License-Identifier: Apache-2.0 */
/* A tenth of the program would be tables for unwinding. Nothing in it catches an exception of C++, and debuggers and profilers
   follow Swift by its frame pointers. The hashes of modules are the compiler's. */
SECTIONS { /DISCARD/ : { *(.eh_frame) *(.gcc_except_table .gcc_except_table.*) *(.swift_modhash) } } INSERT AFTER .text;
