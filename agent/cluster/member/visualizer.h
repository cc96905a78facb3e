/* SPDX-License-Identifier: Apache-2.0
 * visualizer.h - turn the --visualizer-* options of swarmd into a message for swarm-manager. swarmd reads
 * the password file, because the manager does not run as root. */
#ifndef SWARM_AGENT_CLUSTER_MEMBER_VISUALIZER_H
#define SWARM_AGENT_CLUSTER_MEMBER_VISUALIZER_H

#include <stdbool.h>
#include <stddef.h>

#include "common/base/err.h"
#include "swarm/v1/local.pb-c.h"

#define VISUALIZER_PASSWORD_MIN 8 /* bytes */
#define VISUALIZER_PASSWORD_MAX 256

struct visualizer_options { /* all borrowed */
    bool output;
    const char *const *hosts; /* each is a comma-separated list of names; ports are ignored */
    size_t n_hosts;
    const char *password_file; /* NULL or "": no password */
    const char *groups[2];     /* of the API sockets; NULL or "": none */
    const char *cgroup_parent; /* of containers; may be NULL */
};

/**
 * visualizer_setup_new() - validate the options and read the password file
 * @out: returned; release with pb_free()
 *
 * Return: 0; SW_E_INVALID, with the option and the cause in the message; -errno if the file cannot
 * be read.
 */
[[nodiscard]] int visualizer_setup_new(Swarm__V1__VisualizerSetup **out,
                                       const struct visualizer_options *o, struct sw_err *err);

#endif
