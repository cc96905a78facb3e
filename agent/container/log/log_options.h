/* SPDX-License-Identifier: Apache-2.0
 * log_options.h - interprets a container's log options (--log-opt). Pure.
 *
 * - max-size and max-file limit the log. A forwarded log is also kept locally, for `docker logs`
 *   and for a slow server; cache-max-size and cache-max-file limit that copy.
 * - labels, labels-regex, env, env-regex and tag select what is sent or stored with each line and
 *   shown by `docker logs --details`.
 * - compress is ignored, because the files are limited in size anyway.
 * - mode and max-buffer-size have no effect, because no driver here can block a container.
 *
 * Source: moby daemon/logger/{loginfo.go,jsonfilelog,loggerutils/log_tag.go}. */
#ifndef SWARM_AGENT_CONTAINER_LOG_LOG_OPTIONS_H
#define SWARM_AGENT_CONTAINER_LOG_LOG_OPTIONS_H

#include "agent/image/image.h"
#include "agent/sandbox/container.h"
#include "swarm/v1/container.pb-c.h"
#include "swarm/v1/logger.pb-c.h"

#define LOG_ATTRIBUTES_MAX 4096 /* bytes per line; attributes that do not fit are omitted */

/** log_options_read() - set the log_* members of @out. Return: 0; SW_E_INVALID, naming the driver
 * or option; -ENOMEM. */
[[nodiscard]] int log_options_read(const Swarm__V1__ContainerConfig *b, struct container_spec *out,
                                   struct sw_err *err);

struct log_source { /* all borrowed */
    const Swarm__V1__ContainerConfig *ctr;
    const struct image_config *image; /* NULL if it has been removed */
    const char *const *env;           /* "K=V"; NULL if unknown */
    const char *const *argv;          /* NULL if unknown */
    const char *container_id;
    const char *hostname; /* of the node */
    int64_t created_ns;
};

/** log_attributes() - the selected attributes, sorted by name and URL-encoded, as in
 * "os=linux,tag=web"; "" if there are none. Release with sw_free(). */
char *log_attributes(const struct log_source *s);

/** log_attributes_json() - like log_attributes(), as the JSON object for the lines of json-file. */
char *log_attributes_json(const struct log_source *s);

/** log_target() - the destination and metadata for swarm-logger. Release with pb_free(); NULL if
 * there is no memory. */
Swarm__V1__LogTarget *log_target(const struct log_source *s);

#endif
