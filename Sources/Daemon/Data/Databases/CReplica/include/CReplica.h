// SPDX-License-Identifier: Apache-2.0
// The files of the Python package that runs in each replica of a database, as C strings.
#pragma once

int replica_file_count(void);
const char *_Nonnull replica_file_name(int index);
const char *_Nonnull replica_file_text(int index);
