/* SPDX-License-Identifier: Apache-2.0
 * sort.h - sorting with the same result on every system. Pure. */
#ifndef SWARM_CLI_BASE_SORT_H
#define SWARM_CLI_BASE_SORT_H

#include "cli/base/js.h"

/** sort_stable() - like qsort(3), but equal @values keep their order, also on macOS. Otherwise a
 * service's specification would depend on the computer that deploys it. */
void sort_stable(json_t **values, size_t n, int (*compare)(const void *, const void *));

#endif
