// SPDX-License-Identifier: Apache-2.0
#pragma clang diagnostic ignored "-Wc23-extensions"
#include "HopsUDF.h"

static const unsigned char runner[] = {
#embed "../../../Python/hops_udf/udf_runner.py"
    , 0};

static const unsigned char sandbox[] = {
#embed "../../../Python/hops_udf/sandbox.py"
    , 0};

const char *hops_udf_sandbox(void) { return (const char *)sandbox; }
const char *hops_udf_runner(void) { return (const char *)runner; }
