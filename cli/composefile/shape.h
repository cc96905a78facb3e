/* SPDX-License-Identifier: Apache-2.0
 * shape.h - the keys of the Compose Specification as tables, and what the files of this folder do by them. */
#ifndef SWARM_CLI_COMPOSEFILE_SHAPE_H
#define SWARM_CLI_COMPOSEFILE_SHAPE_H

#include "cli/composefile/project.h"

enum form {
    FORM_TEXT,
    FORM_PATH, /* here; made absolute */
    FORM_INT,
    FORM_REAL,
    FORM_BOOL,
    FORM_BYTES, /* "64m" -> "67108864" */
    FORM_TIME,  /* "90s" -> "1m30s" */
    FORM_MODE,  /* "0440" */
    FORM_MAP,   /* has members */
    FORM_REFUSED,
};

enum {
    SHAPE_LIST = 1 << 0,  /* a list of such; one may stand alone */
    SHAPE_NAMED = 1 << 1, /* a mapping of names to such, or a list of "name" and "name=value" */
    SHAPE_NULL = 1 << 2,  /* a name without a value stays so */
    SHAPE_WHOLE = 1 << 3, /* a later file replaces it */
    SHAPE_NEEDED = 1 << 4,
    SHAPE_ZERO = 1 << 5,   /* in the model also when it is 0, false or empty */
    SHAPE_ALWAYS = 1 << 6, /* in the model also when it is absent */
    SHAPE_UNLESS = 1 << 7, /* true unless it is said: in the model only when false */
    SHAPE_UPPER = 1 << 8,  /* its key in the model begins with a capital */
};

struct reading {
    const char *dir; /* what relative paths mean */
    const struct compose_world *world;
    struct sw_err *err;
};

/* Replaces a short form in @n by the long one; leaves anything else for the check to find. */
typedef int shape_expand(const struct reading *r, struct yn **n);

struct shape {
    const char *key; /* NULL ends a table */
    enum form form;
    unsigned flags;
    const struct shape *members;
    const char *brief;    /* the member that a scalar stands for */
    const char *standard; /* in the model when nothing is said */
    const char *words;    /* FORM_TEXT: all that it may be, "a, b"; FORM_REFUSED: why */
    shape_expand *expand;
    char *(*identity)(
        const struct yn *item); /* of items in a list with the same, the last counts */
};

extern const struct shape shape_root;

/** shape_member() - NULL: @s has none of that name. */
const struct shape *shape_member(const struct shape *s, const char *key);
/** shape_one() - of one item of a list or a mapping of names. */
struct shape shape_one(const struct shape *s);
/** shape_read() - check @n and spell it the one way; it may be replaced. Return: 0; SW_E_INVALID. */
int shape_read(const struct reading *r, struct yn **n, const struct shape *s);
/** shape_replace() - free @n; @with (owned) takes its place and its tag. */
void shape_replace(struct yn **n, struct yn *with);

/* shape_short.c */
shape_expand short_command, short_count, short_devices, short_external, short_gpus, short_hosts,
    short_mounts, short_ports, short_ssh, short_test;
char *identity_port(const struct yn *item);
char *identity_target(const struct yn *item);

/** overlay() - a copy of @over onto @base, which may be replaced. Both have passed shape_read(). */
void overlay(struct yn **base, const struct yn *over, const struct shape *s);
/** overlay_end() - when all is merged: what was reset or is said twice goes. Return: 0; SW_E_INVALID:
 * something is lacking. */
int overlay_end(struct yn *n, const struct shape *s, struct sw_err *err);

/** settle_variables() - names without a value in the mapping @pairs (may be NULL) get the world's. */
void settle_variables(struct yn *pairs, const struct compose_world *w);
/** settle() - the merged files become the project. @dormant: added to. Return: 0; SW_E_INVALID. */
int settle(struct yn *root, const struct project_options *o, json_t *dormant, struct sw_err *err);
/** model_of() - Returned. */
json_t *model_of(const struct yn *n, const struct shape *s);

#endif
