/* SPDX-License-Identifier: Apache-2.0
 * config.h - the files with which HAProxy starts. Pure. */
#ifndef SWARM_AGENT_HTTPS_PROXY_MODEL_CONFIG_H
#define SWARM_AGENT_HTTPS_PROXY_MODEL_CONFIG_H

#define PROXY_BACKENDS_MAX 65536

/* The empty files that the configuration needs in HAProxy's working directory. */
#define PROXY_EMPTY_FILES 9
extern const char *const proxy_empty_files[PROXY_EMPTY_FILES];

extern const char proxy_actions_text[]; /* actions.lua, which is in that directory too */

/** proxy_config() - haproxy.cfg with the spare backends "b0" to "b<@backends - 1>". Release it with
 * sw_free(). */
char *proxy_config(unsigned backends);

#endif
