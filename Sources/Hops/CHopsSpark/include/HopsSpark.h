// SPDX-License-Identifier: Apache-2.0
#pragma once

/// The source of the Python program that runs joins on Spark, and the services of the Spark app.
const char *_Nonnull hops_spark_program(void);
