/* SPDX-License-Identifier: Apache-2.0
 * log_options.h - what the options of a container's log mean here. Pure.
 *
 * max-size max-file                      bound the log. One that is sent away is kept here, too, for
 *                                        `docker logs` and for a server that is late: as
 *                                        cache-max-size and cache-max-file have it
 * labels labels-regex env env-regex tag  are sent with each line, and shown by `logs --details`
 * compress                               saves disk space there; our files are bounded as they are
 * mode max-buffer-size                   for drivers that may keep a container waiting; none of ours
 *                                        does
 * Source: moby daemon/logger/{loginfo.go,jsonfilelog,loggerutils/log_tag.go}. */
#ifndef SWARM_AGENT_CONTAINER_LOG_LOG_OPTIONS_H
#define SWARM_AGENT_CONTAINER_LOG_LOG_OPTIONS_H

#include "agent/image/image.h"
#include "agent/sandbox/container.h"
#include "swarm/v1/container.pb-c.h"
#include "swarm/v1/logger.pb-c.h"

#define LOG_ATTRIBUTES_MAX 4096 /* bytes; they go with each line, so what is beyond is left out */

/** log_options_read() - sets @out's log_*. Return: 0; SW_E_INVALID naming driver or option;
 * -ENOMEM. */
int log_options_read(const Swarm__V1__ContainerConfig *b, struct container_spec *out,
                     struct sw_err *err);

struct log_source { /* all borrowed */
    const Swarm__V1__ContainerConfig *ctr;
    const struct image_config *image; /* NULL: gone */
    const char *const *env;           /* "K=V"; NULL: none is known */
    const char *const *argv;          /* NULL: it is not known either */
    const char *container_id;
    const char *hostname; /* of the node */
    int64_t created_ns;
};

/** log_attributes() - "os=linux,tag=web", by name, escaped as in a query; "" without such options.
 * Return: sw_free(); NULL: memory is gone. */
char *log_attributes(const struct log_source *s);

/** log_target() - what swarm-logger is told. Return: pb_free(); NULL: memory is gone. */
Swarm__V1__LogTarget *log_target(const struct log_source *s);

#endif
