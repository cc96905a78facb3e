/* SPDX-License-Identifier: Apache-2.0
 * tree.h - a YAML document as a tree that remembers where each value was written.
 *
 * Maps keep the order of the file. Values are owned by their parent. A lookup takes constant time,
 * so only the functions here may add, remove or reorder the items of a map. */
#ifndef SWARM_CLI_YAML_TREE_H
#define SWARM_CLI_YAML_TREE_H

#include <stdint.h>

#include "cli/base/js.h"
#include "common/base/err.h"

enum yn_kind { YN_NULL, YN_BOOL, YN_INT, YN_FLOAT, YN_STRING, YN_SEQ, YN_MAP };

#define YN_BIT(kind) (1u << (kind)) /* for sets of kinds */

/* How a value is merged with that of an earlier file: "!override" replaces the earlier value and
 * "!reset" removes it. */
enum yn_tag { YN_MERGE, YN_OVERRIDE, YN_RESET };

struct sw_map;
struct yn;
struct yn_item {
    char *key; /* NULL in a sequence */
    struct yn *value;
};

struct yn {
    enum yn_kind kind;
    enum yn_tag tag;
    char *text; /* scalars: as written, or after substitution */
    bool flag;  /* YN_BOOL */
    int64_t number;
    double real;
    bool substituted;  /* came out of a variable: may be cast to what is wanted */
    bool was_relative; /* the source of a bind mount that has been made absolute */
    char cut_at;       /* a command: the shell operator after which its text was dropped, or 0 */
    struct yn_item *items;
    size_t n, cap;
    struct sw_map *index; /* of the keys of a large mapping; private */
    const char *file;     /* borrowed from the input, NULL: made by us */
    unsigned line;        /* from 1, 0: unknown */
    char *path;           /* "services.web.ports.0"; NULL before yn_stamp() */
};

struct yn *yn_new(enum yn_kind kind,
                  const struct yn *at); /* @at: takes its place in the file, or NULL */
struct yn *yn_string(const char *s, const struct yn *at);
struct yn *yn_int(int64_t n, const struct yn *at);
struct yn *yn_bool(bool b, const struct yn *at);
struct yn *yn_copy(const struct yn *n);
void yn_free(struct yn *n);
SW_DEFINE_CLEANUP(yn_free, struct yn *);

struct yn *yn_get(const struct yn *map, const char *key); /* borrowed; NULL when absent or no map */
/** yn_at() - yn_get() along "deploy.resources.limits". */
struct yn *yn_at(const struct yn *map, const char *path);
/** yn_set() - put @value (owned) under @key, replacing what was there. */
void yn_set(struct yn *map, const char *key, struct yn *value);
/** yn_slot() - where the value of @key is stored. An absent key is added with the value NULL, which
 * the caller must replace before it uses @map again. */
struct yn **yn_slot(struct yn *map, const char *key);
/** yn_replace() - free the value in @slot and store @with (owned), which inherits its tag. */
void yn_replace(struct yn **slot, struct yn *with);
/** yn_ensure() - the value of @key, which is made an empty one of @kind if it is absent or null. */
struct yn *yn_ensure(struct yn *map, const char *key, enum yn_kind kind);
/** yn_set_default() - set the dotted @path to a copy of @value, unless it already has a value. */
void yn_set_default(struct yn *map, const char *path, const struct yn *value);
void yn_del(struct yn *map, const char *key);
/** yn_take() - remove and return the value of @key, NULL when absent. */
struct yn *yn_take(struct yn *map, const char *key);
void yn_append(struct yn *seq, struct yn *value);
void yn_sort_keys(struct yn *map);
/** yn_sort_items() - sort a mapping as qsort_r() does; @compare receives two struct yn_item. Does
 * nothing if @map is NULL or of another kind. */
void yn_sort_items(struct yn *map, int (*compare)(const void *a, const void *b, void *arg),
                   void *arg);
/** yn_bytes() - an estimate of the memory that a copy of @n takes. */
size_t yn_bytes(const struct yn *n);
bool yn_is(const struct yn *n, enum yn_kind kind); /* false for NULL */
const char *yn_text(const struct yn *n);           /* of a scalar; "" for anything else */
int64_t yn_number(const struct yn *n);     /* of YN_INT, or of YN_FLOAT without its fraction */
bool yn_is_true(const struct yn *n);       /* false for NULL and for anything but a YN_BOOL */
json_t *yn_strings(const struct yn *list); /* returned; NULL becomes [] */

static inline size_t yn_count(const struct yn *n) /* of its items; 0 for NULL */
{
    return n != NULL ? n->n : 0;
}

/** yn_cast_bool() - convert a string such as "yes" or "off". Return: whether @n is a YN_BOOL. */
bool yn_cast_bool(struct yn *n);
/** yn_type_scalar() - give a plain scalar its kind from its text: null, true, 12, 0.5, else text.
 */
void yn_type_scalar(struct yn *n);

/* Appended to a message about text that contains an invisible character. */
#define YN_HIDDEN "it contains a no-break or zero-width space, perhaps copied from a web page"

/** yn_stamp() - record in @n and every value below it its dotted path. @path: that of @n. */
void yn_stamp(struct yn *n, const char *path);

/** yn_place() - the position of @at, as "stack.yml:12: services.web.image"; "" if unknown.
 * Returned. */
char *yn_place(const struct yn *at);
/** yn_fail() - set @err to "stack.yml:12: services.web.image: <text>". The path is left out if the
 * text already contains it, and the whole prefix if @at is NULL or has no position.
 * Return: SW_E_INVALID. */
[[nodiscard]] int yn_fail(const struct yn *at, struct sw_err *err, const char *fmt, ...)
    __attribute__((format(printf, 3, 4)));

#endif
