/* SPDX-License-Identifier: Apache-2.0
 * discover.h - list the CDI devices of this node without blocking the loop. */
#ifndef SWARM_AGENT_CONTAINER_CDI_DISCOVER_H
#define SWARM_AGENT_CONTAINER_CDI_DISCOVER_H

#include "agent/container/cdi/cdi.h"
#include "common/io/work.h"

#define CDI_DISCOVER_TIMEOUT_MS 5000

struct cdi_discovery {
    struct sw_strs dirs;     /* the directories that were searched */
    struct sw_strs names;    /* see cdi_names() */
    struct sw_strs warnings; /* see cdi_warnings() */
};

/**
 * cdi_discover() - read the CDI files on a thread
 * @out:  valid until @done is called; may be passed to sw_work_abandon()
 * @dirs: copied
 * @done: called once, on the loop. @discovery is a borrowed struct cdi_discovery if @err is NULL.
 *        The errors are SW_E_DEADLINE and -ENOMEM.
 *
 * Return: 0; SW_E_UNAVAILABLE while an earlier thread is still blocked after its timeout; -errno.
 */
[[nodiscard]] int cdi_discover(struct sw_work **out, struct uv_loop_s *loop,
                               const struct cdi_dirs *dirs,
                               void (*done)(void *arg, void *discovery, const struct sw_err *err),
                               void *arg, struct sw_err *err);

#endif
