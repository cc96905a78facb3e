/* SPDX-License-Identifier: Apache-2.0
 * volume_servers.h - DNS lookup of the file servers in volume options, as in
 * "type=nfs,o=addr=files.example.com".
 *
 * The kernel accepts only addresses, and swarm-shim cannot resolve names, so swarmd looks up each
 * server once before it creates the sandbox. Source: moby volume/local getMountOptions(). */
#ifndef SWARM_AGENT_CONTAINER_VOLUME_SERVERS_H
#define SWARM_AGENT_CONTAINER_VOLUME_SERVERS_H

#include <stdbool.h>

#include "common/base/err.h"
#include "swarm/v1/objects.pb-c.h"

#define VOLUME_SERVERS_NAME_MAX 254 /* a DNS name with its NUL */

struct uv_loop_s;
struct servers; /* opaque */

/** volume_servers_name() - the server name of an nfs or cifs volume, from "addr=", "ip=" or the
 * cifs device "//server/share". Return: false if there is none or if it is an IP address. */
bool volume_servers_name(const Swarm__V1__Mount *m, char name[VOLUME_SERVERS_NAME_MAX]);

/** volume_servers_options() - the volume's mount options with @address in place of the server's
 * name. Release with sw_free(). */
char *volume_servers_options(const Swarm__V1__Mount *m, const char *address);

/**
 * volume_servers_find() - look up the servers of all volumes of @c
 * @out:  returned; release with volume_servers_free() at any time. NULL if there is nothing to look
 *        up
 * @done: called once on the loop, but not after volume_servers_free(); @err has the code 0, or
 *        names the server that was not found or timed out
 *
 * Return: 0; UV_E*.
 */
[[nodiscard]] int volume_servers_find(struct servers **out, struct uv_loop_s *loop,
                                      const Swarm__V1__ContainerSpec *c,
                                      void (*done)(void *arg, const struct sw_err *err), void *arg,
                                      struct sw_err *err);
void volume_servers_free(struct servers *s);

/** volume_servers_address() - the address found for @name, borrowed; NULL if it was not looked
 * up. */
const char *volume_servers_address(const struct servers *s, const char *name);

#endif
