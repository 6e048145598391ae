// SPDX-License-Identifier: Apache-2.0
#pragma clang diagnostic ignored "-Wc23-extensions"
#include "HopsSpark.h"

static const unsigned char program[] = {
#embed "../../../Python/hops_spark/hops_spark.py"
    , 0};

static const unsigned char app[] = {
#embed "../../../Python/hops_spark/hops_spark_app.py"
    , 0};

const char *hops_spark_app_program(void) { return (const char *)app; }
const char *hops_spark_program(void) { return (const char *)program; }
