/* SPDX-License-Identifier: Apache-2.0
 * check.h - finds what the managers would refuse, before any object of the stack is created.
 *
 * The rules come from common/rules, which the managers use too, but here each message has the
 * position in the file. Nothing that depends on the state of the cluster is checked. An int result is
 * 0, or SW_E_INVALID with x->err filled. */
#ifndef SWARM_CLI_STACKFILE_CHECK_H
#define SWARM_CLI_STACKFILE_CHECK_H

#include "cli/stackfile/convert.h"

/** check_services() - names, resources, durations, ports, mounts and enumerated values. */
[[nodiscard]] int check_services(struct convert *x);
/** check_service_labels() - record the wrong labels of @service and its container. @labels: its
 * deploy.labels, plus the labels that stand for other keys. @spec: the converted service. */
void check_service_labels(struct convert *x, const struct yn *service, const struct yn *labels,
                          const json_t *spec);
/** check_other_labels() - record the wrong labels of networks and volumes. */
void check_other_labels(struct convert *x);
/** check_networks() - names, drivers and subnets of the networks that would be created. */
[[nodiscard]] int check_networks(struct convert *x);
/** check_data() - name and size of a secret or config. @at: where it is declared. */
[[nodiscard]] int check_data(struct convert *x, const struct yn *at, bool secret, const char *name,
                             size_t bytes);

#endif
