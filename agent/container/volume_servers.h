/* SPDX-License-Identifier: Apache-2.0
 * volume_servers.h - file servers that a container's volumes name: "type=nfs,o=addr=files.example.com".
 *
 * The kernel takes addresses only, and the container's parent can look nothing up: the node does
 * before it makes the container, once for each. Source: moby volume/local getMountOptions(). */
#ifndef SWARM_AGENT_CONTAINER_VOLUME_SERVERS_H
#define SWARM_AGENT_CONTAINER_VOLUME_SERVERS_H

#include <stdbool.h>

#include "common/base/err.h"
#include "swarm/v1/objects.pb-c.h"

#define VOLUME_SERVERS_NAME_MAX 254 /* of a DNS name, with its end */

struct uv_loop_s;
struct servers; /* opaque */

/** volume_servers_name() - the server of a volume of type nfs or cifs, by name: from "addr=" or "ip=", or
 * from cifs' "//server/share". Return: false when it has none, or an address. */
bool volume_servers_name(const Swarm__V1__Mount *m, char name[VOLUME_SERVERS_NAME_MAX]);

/** volume_servers_options() - the volume's options with @address for the server's name. Return: sw_free();
 * NULL: memory is gone. */
char *volume_servers_options(const Swarm__V1__Mount *m, const char *address);

/**
 * volume_servers_find() - look up all that the volumes of @c name
 * @out:  volume_servers_free(), at any time; NULL when there is nothing to look up
 * @done: once, on the loop, not after volume_servers_free(); @err names the server that was not found, or
 *        about which nobody answered in time
 * Return: 0; -ENOMEM, UV_E*.
 */
int volume_servers_find(struct servers **out, struct uv_loop_s *loop,
                        const Swarm__V1__ContainerSpec *c,
                        void (*done)(void *arg, const struct sw_err *err), void *arg,
                        struct sw_err *err);
void volume_servers_free(struct servers *s);

/** volume_servers_address() - what was found for @name, borrowed; NULL: it was not looked up. */
const char *volume_servers_address(const struct servers *s, const char *name);

#endif
