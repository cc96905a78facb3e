/* SPDX-License-Identifier: Apache-2.0
 * compose.h - compose files to what the Engine API is asked for. Pure: texts, environment and
 * files come in as arguments.
 *
 *   texts -> yaml -> interpolate -> validate -> normalize -> merge -> convert -> JSON
 *
 * Every message that is about a place in a file begins with "file:line: ". */
#ifndef SWARM_CLI_STACKFILE_COMPOSE_H
#define SWARM_CLI_STACKFILE_COMPOSE_H

#include "cli/base/js.h"
#include "cli/schema/normalize.h"

#define STACK_LABEL "com.docker.stack.namespace"

struct compose_source {
    const char *name;    /* for messages */
    const char *dir;     /* absolute; what relative paths mean */
    struct sw_buf *text; /* the file's bytes; modified by compose_load() */
};

struct compose {
    struct yn *root;         /* merged and normalized */
    struct strv unsupported; /* options that are ignored, sorted, once each */
    struct strv deprecated;  /* "option: why", sorted, once each */
    struct strv refusals;    /* of adapt_project() */
    const char *project_dir; /* set by adapt_project(); NULL for a stack file */
};

/** compose_load() - @sources: borrowed, names must outlive @out. @interpolate: replace variables.
 * Return: 0; SW_E_INVALID, @out is then empty. */
[[nodiscard]] int compose_load(struct compose *out, const struct compose_source *sources, size_t n,
                               bool interpolate, const struct compose_world *world,
                               struct sw_err *err);
void compose_fini(struct compose *c);

/** compose_convert() - what a stack of this name consists of.
 * @out: returned, {"networks": [create bodies], "external": [network names], "secrets": [specs],
 *       "configs": [specs], "services": [specs, secrets and configs without ids],
 *       "places": {"service st_web": "stack.yml:3: services.web", ...},
 *       "settings": {"st_web": {"places": {label: "stack.yml:9"}}, ...}}
 *       "refusals", if present, has texts with file and line; the result must then not be deployed.
 *       "volume_names", if present, maps the key of each declared volume that is mounted to its name.
 *       A project may also have "always_pulled": [service names].
 * Return: 0; SW_E_INVALID. */
[[nodiscard]] int compose_convert(const struct compose *c, const char *stack,
                                  const struct compose_world *world, json_t **out,
                                  struct sw_err *err);

/** compose_dump() - the merged file as YAML, as "stack config" prints it. */
void compose_dump(const struct compose *c, struct sw_buf *out);

/** compose_scope() - "<stack>_<name>". Returned. */
char *compose_scope(const char *stack, const char *name);
/** compose_stack_name() - letters, digits, '-' and '_'. Return: 0 or SW_E_INVALID. */
[[nodiscard]] int compose_stack_name(const char *s, struct sw_err *err);

/** compose_warn() - pass a text to @world->warn, with control characters escaped. */
void compose_warn(const struct compose_world *world, const char *fmt, ...)
    __attribute__((format(printf, 2, 3)));

/** compose_has_name_alias() - whether a service's name resolves on the network of its @attachment, which
 * may be NULL. */
bool compose_has_name_alias(const struct yn *attachment);

#endif
