// SPDX-License-Identifier: Apache-2.0
#pragma once

/// The source of the Python program that runs joins on Spark.
const char *_Nonnull hops_spark_program(void);
/// The source of the Python program that runs in the containers of the Spark app.
const char *_Nonnull hops_spark_app_program(void);
