/* SPDX-License-Identifier: Apache-2.0
 * export_copy.h - a local copy of one volume as of one instant, from which an export is read.
 *
 * It is made like that of a backup, so the writers are paused only for the final pass. */
#ifndef SWARM_AGENT_API_VOLUME_EXPORT_COPY_H
#define SWARM_AGENT_API_VOLUME_EXPORT_COPY_H

#include "agent/api/api_priv.h"

struct export_copy; /* opaque */

struct export_copy_options {
    const char *name, *path; /* of the volume and its files; copied */
    int64_t pause_limit_ns;
    /** done() - called once, on the loop, never inside export_copy_start(); may free the copy.
     * @dir: borrowed from the copy; NULL with @err. */
    void (*done)(void *arg, const char *dir, const struct sw_err *err);
    void *arg;
};

/** export_copy_start() - Return: release with export_copy_free(). */
struct export_copy *export_copy_start(const struct agent_api *a,
                                      const struct export_copy_options *o);
/** export_copy_free() - resume the writers, and remove the copy in the background. */
void export_copy_free(struct export_copy *c);

#endif
