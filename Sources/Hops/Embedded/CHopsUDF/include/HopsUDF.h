// SPDX-License-Identifier: Apache-2.0
#pragma once

/// The source of the Python program that runs users' transformation functions.
const char *_Nonnull hops_udf_runner(void);
/// The source of the Python module that confines that program on a server.
const char *_Nonnull hops_udf_sandbox(void);
