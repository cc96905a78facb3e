/* SPDX-License-Identifier: Apache-2.0
 * normalize.h - one way to write each thing: short forms become long, lists become maps.
 *
 * After normalization, ports, volumes, secrets and configs are in their long form, environment
 * and labels are mappings, commands are lists and sizes are in bytes. */
#ifndef SWARM_CLI_SCHEMA_NORMALIZE_H
#define SWARM_CLI_SCHEMA_NORMALIZE_H

#include "cli/schema/schema.h"
#include "cli/spec/parts.h"

/* The message about a command with yn.cut_at, which is its argument. */
#define NORMALIZE_CUT "no shell runs the command, so it ends at \"%c\"; use quotes, or sh -c '...'"

/* Where file contents and the environment come from. */
struct compose_world {
    env_lookup getenv;
    /* The content of @path, appended to @out. Return: 0 or < 0 with @err filled. */
    int (*read)(void *arg, const char *path, struct sw_buf *out, struct sw_err *err);
    void (*warn)(void *arg, const char *text); /* NULL: nobody wants to know */
    void (*hint)(void *arg,
                 const char *text); /* warnings that Docker does not print; may be NULL */
    void *arg;                      /* for all of them */
    json_t *unset;                  /* for cli/yaml/unset.h, in place of warnings; may be NULL */
};

struct normalizer {
    enum file_format format;
    const char *dir; /* the directory that relative paths are resolved against */
    const struct compose_world *world;
    struct sw_err *err;
};

/**
 * normalize() - bring a value and everything below it into its long form
 * @n: may be replaced; remains the caller's, also on failure
 * @s: the row that describes @n
 *
 * A compose file is also validated here. A stack file must have passed validate_stack_file().
 *
 * Return: 0; SW_E_INVALID.
 */
[[nodiscard]] int normalize(const struct normalizer *x, struct yn **n, const struct schema *s);
/** normalize_source() - like normalize_path(), but also expands a leading "~". Returned. */
char *normalize_source(const char *s, const char *dir, const struct compose_world *w);
/** normalize_path() - @path seen from @dir, cleaned. Returned. */
char *normalize_path(const char *path, const char *dir);

#endif
