/* SPDX-License-Identifier: Apache-2.0
 * host_options.h - the labels that give a service the options --device, --privileged, --shm-size,
 * --ipc and --pid of "docker run". Pure. */
#ifndef SWARM_COMMON_RULES_SERVICE_HOST_OPTIONS_H
#define SWARM_COMMON_RULES_SERVICE_HOST_OPTIONS_H

#include "common/rules/settings/settings.h"

/* A comma-separated list of PATH[:PATH][:PERMISSIONS] and names of CDI devices. */
#define SW_LABEL_DEVICES    "swarm.devices"
#define SW_LABEL_PRIVILEGED "swarm.privileged"
#define SW_LABEL_SHM_SIZE   "swarm.shm-size"
#define SW_LABEL_IPC        "swarm.ipc" /* private, shareable, host or none */
#define SW_LABEL_PID        "swarm.pid" /* private or host */

#define SW_DEVICES_MAX 64

struct sw_device {
    const char *source;      /* a path on the node, or the qualified name of a CDI device */
    const char *target;      /* the path in the container; NULL for a CDI device */
    const char *permissions; /* some of "rwm"; NULL for a CDI device */
};

struct sw_host_options { /* {0}: none */
    bool privileged;
    bool host_pid, host_ipc, ipc_shareable;
    bool no_shm;       /* no /dev/shm */
    int64_t shm_bytes; /* 0: the node's default */
    size_t n_devices;
    struct sw_device devices[SW_DEVICES_MAX];
    char *text; /* what @devices point into */
};

extern const struct sw_setting_group sw_host_options_group;

/** sw_host_options_parse() - read the labels of @l. A later device replaces an earlier one with the
 * same path in the container. @out: release with sw_host_options_fini(), also on failure.
 * Return: 0; SW_E_INVALID. */
[[nodiscard]] int sw_host_options_parse(const struct sw_labels *l, struct sw_host_options *out,
                                        struct sw_label_err *e);
void sw_host_options_fini(struct sw_host_options *o);

#endif
