/* SPDX-License-Identifier: Apache-2.0
 * decode.h - decode the spec files and the replies of plugins. Pure.
 *
 * Members are matched without regard to case, as Go does. */
#ifndef SWARM_AGENT_VOLUME_PLUGIN_CLIENT_DECODE_H
#define SWARM_AGENT_VOLUME_PLUGIN_CLIENT_DECODE_H

#include <jansson.h>
#include <stdbool.h>
#include <sys/socket.h>

#include "common/base/err.h"
#include "common/io/hostport.h"

#define PLUGIN_VOLUME_NAME_MAX 255 /* bytes */

struct plugin_address {
    char text[108];              /* the path of a Unix socket, or host:port */
    struct sockaddr_storage tcp; /* AF_UNSPEC for a Unix socket or an unresolved name */
    struct sw_hostport name;     /* its host is "" unless it has to be resolved */
};

/** plugin_address_unix() - the address of the socket @path. Return: 0; SW_E_UNSUPPORTED. */
[[nodiscard]] int plugin_address_unix(const char *path, struct plugin_address *out,
                                      struct sw_err *err);
/** plugin_decode_spec() - read the content of a .spec file, or of a .json file if @is_json.
 * Return: 0; SW_E_UNSUPPORTED with the reason. */
[[nodiscard]] int plugin_decode_spec(const char *text, bool is_json, struct plugin_address *out,
                                     struct sw_err *err);

/** plugin_decode_reply() - decode a response with the HTTP status @status. @out: a new object.
 * Return: 0; SW_E_INTERNAL with the plugin's message if it reports an error; SW_E_PROTOCOL. */
[[nodiscard]] int plugin_decode_reply(int status, const char *body, size_t len, json_t **out,
                                      struct sw_err *err);
/** plugin_decode_activation() - check the reply to Plugin.Activate. Return: 0 for a volume plugin;
 * SW_E_UNSUPPORTED, naming what it implements instead. */
[[nodiscard]] int plugin_decode_activation(const json_t *reply, struct sw_err *err);
/** plugin_decode_is_global() - read the scope in the reply to VolumeDriver.Capabilities. */
bool plugin_decode_is_global(const json_t *reply);
/** plugin_decode_mountpoint() - the member "Mountpoint", borrowed; NULL unless it is an absolute path
 * below the root directory and without "..". */
const char *plugin_decode_mountpoint(const json_t *object);
/** plugin_volume_name_is_valid() - whether @name, which may be NULL, is printable and not too long.
 * Any further rules are the plugin's. */
bool plugin_volume_name_is_valid(const char *name);

#endif
