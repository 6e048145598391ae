// SPDX-License-Identifier: Apache-2.0
#pragma once

/// Makes SIGQUIT, SIGABRT and the other crash signals end the program after its backtrace, also when `kill` or a terminal
/// sends them. Call it once, first in `main`. Linking this target is enough for the backtrace itself.
void hm_crash_reports_start(void);
