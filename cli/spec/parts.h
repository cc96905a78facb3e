/* SPDX-License-Identifier: Apache-2.0
 * parts.h - the other small syntaxes of a service: networks, secrets, configs, limits. Pure.
 *
 * Each x_parse() turns one argument into the JSON object that stands for it in a service spec
 * (returned, release with json_decref()); each x_check() is the same for its error alone. */
#ifndef SWARM_CLI_SPEC_PARTS_H
#define SWARM_CLI_SPEC_PARTS_H

#include "cli/base/js.h"
#include "common/base/err.h"

/** network_parse() - "on1" or "name=on1,alias=web,driver-opt=k=v" -> {Target, Aliases, DriverOpts}.
 */
[[nodiscard]] int network_parse(const char *s, json_t **out, struct sw_err *err);
[[nodiscard]] int network_check(const char *s, struct sw_err *err);
/** endpoint_parse() - like network_parse(), for a container's --network, which also accepts ip,
 * ip6, link-local-ip, mac-address and gw-priority -> Target and the members of
 * EndpointSettings. */
[[nodiscard]] int endpoint_parse(const char *s, json_t **out, struct sw_err *err);
[[nodiscard]] int endpoint_check(const char *s, struct sw_err *err);

/** file_ref_parse() - a secret or config: "name" or "source=a,target=b,uid=0,gid=0,mode=0400".
 * @kind: "Secret" or "Config" -> {File{Name,UID,GID,Mode}, SecretName}; the id is looked up later
 */
[[nodiscard]] int file_ref_parse(const char *s, const char *kind, json_t **out, struct sw_err *err);
[[nodiscard]] int secret_check(const char *s, struct sw_err *err);
[[nodiscard]] int config_check(const char *s, struct sw_err *err);

/** ulimit_parse() - "nofile=1024:2048" -> {Name, Hard, Soft}. */
[[nodiscard]] int ulimit_parse(const char *s, json_t **out, struct sw_err *err);
[[nodiscard]] int ulimit_check(const char *s, struct sw_err *err);

/** pref_parse() - "spread=node.labels.zone" -> {Spread{SpreadDescriptor}}. */
[[nodiscard]] int pref_parse(const char *s, json_t **out, struct sw_err *err);
[[nodiscard]] int pref_check(const char *s, struct sw_err *err);

/** generic_parse() - "gpu=2" or "gpu=all" -> {DiscreteResourceSpec{Kind, Value}}. */
[[nodiscard]] int generic_parse(const char *s, json_t **out, struct sw_err *err);
[[nodiscard]] int generic_check(const char *s,
                                struct sw_err *err); /* the form alone: "kind=value" */

/** host_parse() - "name:10.0.0.9" -> "10.0.0.9 name". @out: returned. */
[[nodiscard]] int host_parse(const char *s, char **out, struct sw_err *err);
[[nodiscard]] int host_check(const char *s, struct sw_err *err);

[[nodiscard]] int label_check(const char *s, struct sw_err *err); /* the name must not be empty */
[[nodiscard]] int env_check(const char *s, struct sw_err *err);
[[nodiscard]] int words_check(const char *s, struct sw_err *err);
[[nodiscard]] int ip_check(const char *s, struct sw_err *err);

/* What the environment says for a name; NULL when it is not set. */
typedef const char *(*env_lookup)(void *arg, const char *name);

/** env_resolve() - "K" becomes "K=<value>" when the environment has it; else @s. Returned. */
char *env_resolve(const char *s, env_lookup lookup, void *arg);
struct env_source {
    env_lookup lookup;
    void (*warn)(void *arg, const char *text); /* NULL: nobody wants to know */
    void *arg;                                 /* for both */
};

/**
 * env_file_parse() - parse an env file and append its variables to @out
 * @text: the raw file; converted in place by sw_text_clean()
 * @name: the file name, for messages
 *
 * Lines are "K=V" or "#" comments. A bare "K" is taken from the environment, or omitted if it is
 * not set. Values are literal, including quotes and whitespace. The first value that other dotenv
 * parsers would read differently causes a warning.
 */
[[nodiscard]] int env_file_parse(struct sw_buf *text, const char *name,
                                 const struct env_source *from, struct strv *out,
                                 struct sw_err *err);
/** env_merge() - @add after @list; a later value of a name replaces the earlier entry. */
void env_merge(struct strv *list, const char *add);

/** caps_normal() - append the capabilities of @in to @out, normalized ("net_admin" ->
 * "CAP_NET_ADMIN"), sorted and without duplicates. */
void caps_normal(const struct strv *in, struct strv *out);
/** caps_effective() - normalise ("net_admin" -> "CAP_NET_ADMIN"), drop duplicates, sort; what is
 * added is not also dropped; "ALL" alone stands for all. Either array is left out when empty. */
void caps_effective(const struct strv *add, const struct strv *drop, json_t *container);

#endif
