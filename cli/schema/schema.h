/* SPDX-License-Identifier: Apache-2.0
 * schema.h - the keys of compose files and stack files.
 *
 * Every key has one row in keys.c. The row describes the key as the Compose Specification defines
 * it, and its stack column says how stack files differ. Validation, normalization, merging and
 * printing are all driven by these rows. */
#ifndef SWARM_CLI_SCHEMA_SCHEMA_H
#define SWARM_CLI_SCHEMA_SCHEMA_H

#include "cli/yaml/tree.h"

enum file_format {
    COMPOSE_FILE, /* the Compose Specification, read by "swarm compose" */
    STACK_FILE,   /* Compose file format 3.13, read by "swarm stack" */
};

enum schema_type {
    SCHEMA_STRING,
    SCHEMA_PATH, /* a path on the client's machine; made absolute */
    SCHEMA_INT,
    SCHEMA_REAL,
    SCHEMA_BOOL,
    SCHEMA_SIZE,      /* "64m" becomes "67108864" */
    SCHEMA_DURATION,  /* "90s" becomes "1m30s" */
    SCHEMA_FILE_MODE, /* "0440" */
    SCHEMA_MAP,       /* a mapping with the keys of .members */
};

enum schema_container {
    SCHEMA_SINGLE, /* one value of the type */
    SCHEMA_LIST,   /* a list of values; a single value is short for a list of one */
    SCHEMA_NAMED,  /* a mapping of free names to values, or a list of "name" and "name=value" */
};

enum {
    SCHEMA_NULLABLE = 1 << 0, /* a name without a value stays null instead of becoming empty */
    SCHEMA_REPLACE = 1 << 1,  /* a later file replaces the value (SCHEMA_NAMED: each entry) */
    /* The remaining flags apply to compose files only. */
    SCHEMA_STACK_ONLY = 1 << 2, /* compose files do not have this key */
    SCHEMA_REQUIRED = 1 << 3,
    SCHEMA_PRINT_ZERO = 1 << 4,    /* in the model even if it is 0, false or empty */
    SCHEMA_PRINT_ABSENT = 1 << 5,  /* in the model even if no file sets it */
    SCHEMA_PRINT_FALSE = 1 << 6,   /* true by default, so it is in the model only if false */
    SCHEMA_PRINT_CAPITAL = 1 << 7, /* its key in the model starts with a capital letter */
    SCHEMA_PRINT_SORTED = 1 << 8,  /* a list of strings that is sorted in the model */
    SCHEMA_OVERRIDES =
        1 << 9, /* it is merged into another value later, so it keeps its "!reset" tags */
};

enum {
    STACK_ALLOWED = 1 << 0,   /* stack files have this key */
    STACK_IGNORED = 1 << 1,   /* a service key that is listed in "Ignoring unsupported options" */
    STACK_DROPPED = 1 << 2,   /* removed from the output of "compose config", with that warning */
    STACK_VERBATIM = 1 << 3,  /* not normalized; the members of a SCHEMA_MAP are not validated */
    STACK_REPEATS = 1 << 4,   /* a list that may contain an item twice */
    STACK_NAMES = 1 << 5,     /* the free names must satisfy schema_is_name() */
    STACK_REPLACE = 1 << 6,   /* SCHEMA_REPLACE for stack files only */
    STACK_APPEND = 1 << 7,    /* SCHEMA_REPLACE does not apply to stack files */
    STACK_UNORDERED = 1 << 8, /* printed after the other keys, in alphabetical order */
    STACK_ANY_CASE = 1 << 9,  /* a keyword that Docker takes in any letter case; made lower case */
};

#define STACK_USE_CONFIG "Run `compose config` on this file and deploy its output."
#define SCHEMA_SET_UMASK                                                                           \
    "set it in the command, as in: command: [sh, -c, \"umask 027 && exec PROGRAM\"]"

struct stack_column {
    unsigned flags;
    /* The kinds of YAML value that are accepted, as YN_BIT()s. 0 selects those that the row's
     * container and type imply. */
    unsigned kinds, item_kinds;
    bool (*is_valid)(const char *text); /* a syntax check for scalars; may be NULL */
    const char *merge_key;  /* the member that identifies a list item when files are merged */
    const char *forbidden;  /* a service key that is refused: what to use instead */
    const char *deprecated; /* a service key that causes this warning */
    const char *moved_to;   /* the path that a service key of "compose config" is moved to */
};

struct normalizer;

/* Replaces a short form in @n with its long form. Return: 0; SW_E_INVALID. */
typedef int schema_expand(const struct normalizer *x, struct yn **n);

struct schema {
    const char *key; /* NULL ends a table */
    enum schema_type type;
    enum schema_container container;
    unsigned flags;
    const struct schema *members;
    const char *short_key; /* the member that a scalar is short for */
    schema_expand *expand; /* for any other short form */
    struct stack_column stack;
    /* The remaining fields apply to compose files only. */
    const char *default_value; /* in the model if no file sets the key */
    const char *choices;       /* all valid strings, as "a, b" */
    const char *unsupported;   /* why the key is refused; also in a stack file that lacks it */
    /* The identity of a list item (returned). Of items with equal identity the last one wins. */
    char *(*identity)(const struct yn *item);
};

extern const struct schema schema_root;      /* a whole file */
extern const struct schema schema_service[]; /* the keys of a service */

/** schema_member() - the row of @key among the members of @s; NULL if @format has no such key. */
const struct schema *schema_member(const struct schema *s, const char *key,
                                   enum file_format format);
/** schema_item() - the row that describes one item of the SCHEMA_LIST or SCHEMA_NAMED row @s. */
struct schema schema_item(const struct schema *s);
/** schema_child() - the row of an item or a member of @s. @key: NULL for an item of a list.
 * A key that the schema does not describe, such as "x-foo", gets a row without any rules. */
struct schema schema_child(const struct schema *s, const char *key, enum file_format format);
/** schema_always_pulls() - whether a deploy with this pull_policy asks the registry. The time of the last pull is
 * not known, so that includes the periodic ones. */
bool schema_always_pulls(const char *policy);
/** schema_is_name() - whether @s is not empty and has only letters, digits, '.', '_' and '-'. */
bool schema_is_name(const char *s);

#endif
