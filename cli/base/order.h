/* SPDX-License-Identifier: Apache-2.0
 * order.h - the order of names and versions: "web.2" before "web.10". Pure. */
#ifndef SWARM_CLI_BASE_ORDER_H
#define SWARM_CLI_BASE_ORDER_H

/** natural_compare() - runs of digits compare as numbers. Return: < 0, 0, > 0. */
int natural_compare(const char *a, const char *b);

#endif
