/* SPDX-License-Identifier: Apache-2.0
 * value.h - the values that a template works on. A value owns nothing that it points to. */
#ifndef SWARM_COMMON_TEMPLATE_VALUE_H
#define SWARM_COMMON_TEMPLATE_VALUE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

enum sw_tmpl_type {
    SW_TMPL_NIL,
    SW_TMPL_BOOL,
    SW_TMPL_INT,
    SW_TMPL_FLOAT,
    SW_TMPL_STRING,
    SW_TMPL_LIST,
    SW_TMPL_MAP,
};

struct sw_tmpl_member;

struct sw_tmpl_value {
    enum sw_tmpl_type type;
    /* The value is not known yet; see "Unknown values" in README.md. With SW_TMPL_NIL, its type is
     * not known either. */
    bool unknown;
    bool nil_pointer; /* of nil: it is printed as "<nil>", and has no fields */
    bool string_map;  /* like Go's map[string]string: "index" gives "" for a missing key */
    size_t len;       /* bytes, items or members */
    union {
        bool boolean;
        int64_t integer;
        double real;
        const char *bytes; /* any bytes, not terminated; never NULL */
        const struct sw_tmpl_value *items;
        const struct sw_tmpl_member *members;
    };
};

struct sw_tmpl_member {
    const char *key;
    struct sw_tmpl_value value;
};

/** sw_tmpl_bytes() - a string that borrows @len bytes at @p. */
static inline struct sw_tmpl_value sw_tmpl_bytes(const void *p, size_t len)
{
    return (struct sw_tmpl_value){ .type = SW_TMPL_STRING, .len = len, .bytes = len > 0 ? p : "" };
}

/** sw_tmpl_string() - a string that borrows @s; an unknown string if @s is NULL. */
static inline struct sw_tmpl_value sw_tmpl_string(const char *s)
{
    struct sw_tmpl_value v = sw_tmpl_bytes(s, s != NULL ? strlen(s) : 0);

    v.unknown = s == NULL;
    return v;
}

/** sw_tmpl_map() - a map that borrows @n members. */
static inline struct sw_tmpl_value sw_tmpl_map(const struct sw_tmpl_member *members, size_t n)
{
    return (struct sw_tmpl_value){ .type = SW_TMPL_MAP, .len = n, .members = members };
}

/** sw_tmpl_equals() - true if @v is a string with the bytes of @s. */
static inline bool sw_tmpl_equals(struct sw_tmpl_value v, const char *s)
{
    return v.type == SW_TMPL_STRING && strlen(s) == v.len && memcmp(v.bytes, s, v.len) == 0;
}

#endif
