// SPDX-License-Identifier: Apache-2.0
#pragma clang diagnostic ignored "-Wc23-extensions"
#include "CPredictor.h"

static const unsigned char runner[] = {
#embed "../../../Python/hops_predictor/model_runner.py"
    , 0};
static const unsigned char supervisor[] = {
#embed "../../../Python/hops_predictor/supervisor.py"
    , 0};

const char *hops_runner_source(void) { return (const char *)runner; }
const char *hops_supervisor_source(void) { return (const char *)supervisor; }
