// SPDX-License-Identifier: Apache-2.0
// The Python programs that serve models, as C strings.
#pragma once

const char *_Nonnull hops_runner_source(void);
const char *_Nonnull hops_supervisor_source(void);
