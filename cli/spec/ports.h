/* SPDX-License-Identifier: Apache-2.0
 * ports.h - published ports, short and long form. Pure.
 *
 * Short: "8080:80/tcp", "8000-8010:8000-8010", "80" (published port chosen by the cluster),
 *        "127.0.0.1:8080:80", "[::1]::80".
 * Long:  "published=8080,target=80,protocol=tcp,mode=ingress,host_ip=127.0.0.1". */
#ifndef SWARM_CLI_SPEC_PORTS_H
#define SWARM_CLI_SPEC_PORTS_H

#include "cli/base/js.h"
#include "common/base/err.h"

/** ports_parse() - append the PortConfig objects of @s to the array @out.
 * Return: 0; SW_E_INVALID, @out may then hold a part. */
[[nodiscard]] int ports_parse(const char *s, json_t *out, struct sw_err *err);
/** ports_parse_short() - the short form alone. */
[[nodiscard]] int ports_parse_short(const char *s, json_t *out, struct sw_err *err);
[[nodiscard]] int ports_check(const char *s, struct sw_err *err); /* ports_parse() for its error */
/** ports_range() - "80" or "80-90". Return: 0 or SW_E_INVALID. */
[[nodiscard]] int ports_range(const char *s, int *from, int *to, struct sw_err *err);
/** ports_publish() - parse a container's -p: "[[address:]published:]target[/protocol]", with
 * optional ranges, or the long form. Adds to @exposed (ExposedPorts) and @bindings
 * (PortBindings). */
[[nodiscard]] int ports_publish(const char *s, json_t *exposed, json_t *bindings,
                                struct sw_err *err);
/** ports_expose() - parse --expose ("80", "80-90/udp") and add the ports to @exposed. */
[[nodiscard]] int ports_expose(const char *s, json_t *exposed, struct sw_err *err);
json_t *ports_config(const char *protocol, int target, int published, const char *mode);
/** ports_host_text() - the address of a PortConfig as lists show it: "*", "10.0.0.1" or "[::1]".
 * Return: a new string. */
char *ports_host_text(const json_t *port);
/** ports_have_host_ip() - whether a port of the ServiceSpec @spec has an address. */
bool ports_have_host_ip(const json_t *spec);
/** ports_is_database() - whether sw_host_ip_database() knows the target of the PortConfig @port. */
bool ports_is_database(const json_t *port);
/** ports_have_database() - whether that holds for any port of the ServiceSpec @spec. */
bool ports_have_database(const json_t *spec);
/** ports_given_host_ip() - the address of @port of the ServiceSpec @spec, whose labels take precedence,
 * without the default, as the stored specification will show it. Borrowed; "" if it has none. */
const char *ports_given_host_ip(const json_t *spec, const json_t *port);
/** ports_has_default() - whether neither @port nor a label of @spec gives it an address. */
bool ports_has_default(const json_t *spec, const json_t *port);
/** ports_mark_default() - for an update: ask for the default for those of the array @ports that have no
 * address. They would otherwise keep their present ones. */
void ports_mark_default(json_t *ports);

#endif
