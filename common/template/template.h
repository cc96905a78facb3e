/* SPDX-License-Identifier: Apache-2.0
 * template.h - Go's text/template, with limits on time, memory and output. README.md lists the
 * actions and functions. Pure; any thread. */
#ifndef SWARM_COMMON_TEMPLATE_TEMPLATE_H
#define SWARM_COMMON_TEMPLATE_TEMPLATE_H

#include "common/base/err.h"
#include "common/template/arena.h"
#include "common/template/value.h"

struct sw_tmpl_node;

struct sw_tmpl_syntax {
    /* Names of the functions that sw_tmpl_options.call() implements, ending with NULL; or NULL. */
    const char *const *functions;
    /** placeholder() - offered the text of each action outside blocks, without surrounding spaces,
     * before it is parsed. It lets the caller accept forms that are not valid in Go. May be NULL.
     * Return: true to replace the action with the string @out, which must outlive the template. */
    bool (*placeholder)(void *arg, struct sw_tmpl_value text, struct sw_tmpl_value *out);
    void *arg;
    bool
        *names_function; /* set when one of @functions is read, even if an error follows; or NULL */
    bool short_errors;   /* the reason alone, or with its line if that is not the first */
};

struct sw_tmpl {
    struct sw_tmpl_value source;
    const struct sw_tmpl_node *root;
    bool short_errors;
    bool has_actions; /* other than those that sw_tmpl_syntax.placeholder() replaced */
};

/**
 * sw_tmpl_parse() - parse @source, in time and memory that are linear in its length
 * @out:    valid as long as @arena and the bytes of @source
 * @syntax: borrowed for the call
 *
 * Return: 0; SW_E_INVALID; -ENOMEM.
 */
[[nodiscard]] int sw_tmpl_parse(struct sw_tmpl *out, struct sw_tmpl_value source,
                                const struct sw_tmpl_syntax *syntax, struct sw_tmpl_arena *arena,
                                struct sw_err *err);

struct sw_tmpl_options {
    /* A step is one node of the template, or 64 bytes or one item that a function handles. */
    size_t max_steps;
    size_t max_bytes; /* of the output, and of each string that a function returns */
    bool ignore_case; /* a field is also found without regard to case: "ID" finds "Id" */
    bool header;      /* for a table's header: upper, json and the like return their argument */
    bool json_order;  /* json keeps the order of keys instead of sorting them */
    bool lax;         /* a missing field is nil instead of an error */
    /** absent() - supply the missing field @field. @parent is the field before it, or "". May be
     * NULL. Return: true if @out was set. */
    bool (*absent)(void *arg, struct sw_tmpl_value parent, struct sw_tmpl_value field,
                   struct sw_tmpl_value *out);
    /** call() - evaluate one of sw_tmpl_syntax.functions, which take one string and return one.
     * Return: true if @out was set; false if there is no value for @argument. */
    bool (*call)(void *arg, const char *function, struct sw_tmpl_value argument,
                 struct sw_tmpl_value *out);
    void *arg;
};

/**
 * sw_tmpl_exec() - evaluate @t with the data @dot
 * @out: a string in @arena, followed by a zero byte. It is unknown if it depends on an unknown
 *       value. After a failure it has the output up to that point.
 *
 * Return: 0; SW_E_INVALID, also if a limit was exceeded; -ENOMEM.
 */
[[nodiscard]] int sw_tmpl_exec(const struct sw_tmpl *t, struct sw_tmpl_value dot,
                               const struct sw_tmpl_options *options, struct sw_tmpl_arena *arena,
                               struct sw_tmpl_value *out, struct sw_err *err);

#endif
