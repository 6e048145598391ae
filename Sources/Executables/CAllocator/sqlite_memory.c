// SPDX-License-Identifier: Apache-2.0
#include "CAllocator.h"

#include <sqlite3.h>

// Swift cannot call a variadic function.
void hm_sqlite_stop_counting_memory(void) { sqlite3_config(SQLITE_CONFIG_MEMSTATUS, 0); }
