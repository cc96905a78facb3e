/* SPDX-License-Identifier: Apache-2.0
 * sort.h - sorting with the same result on every system. Pure. */
#ifndef SWARM_CLI_BASE_SORT_H
#define SWARM_CLI_BASE_SORT_H

#include "cli/base/js.h"

/** sort_stable() - sort @array (may be NULL) like qsort(3) sorts json_t pointers, but equal values
 * keep their order, also on macOS. Otherwise a service's specification would depend on the computer
 * that deploys it. */
void sort_stable(json_t *array, int (*compare)(const void *, const void *));

#endif
