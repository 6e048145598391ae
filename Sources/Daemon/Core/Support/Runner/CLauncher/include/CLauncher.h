// SPDX-License-Identifier: Apache-2.0
// Nothing to call: the target is linked for its constructor. Launcher.c describes the arguments.
