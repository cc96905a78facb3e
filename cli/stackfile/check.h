/* SPDX-License-Identifier: Apache-2.0
 * check.h - what managers would refuse, found in the file before anything is made.
 *
 * The rules are those of common/rules, so that both say the same; here each message has the place
 * in the file. What depends on the cluster is not looked at. */
#ifndef SWARM_CLI_STACKFILE_CHECK_H
#define SWARM_CLI_STACKFILE_CHECK_H

#include "cli/stackfile/convert.h"

/** check_services() - names, amounts, times, ports, mounts, words. Return: 0; SW_E_INVALID. */
int check_services(struct convert *x);
/** check_networks() - names, drivers and subnets of networks that are to be made. */
int check_networks(struct convert *x);
/** check_data() - name and size of a secret or config. @at: where it is declared. */
int check_data(struct convert *x, const struct yn *at, bool secret, const char *name, size_t bytes);

#endif
