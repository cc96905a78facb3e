/* SPDX-License-Identifier: Apache-2.0
 * tree.h - a parsed template and the functions that it can call (private to the folder). */
#ifndef SWARM_COMMON_TEMPLATE_TREE_H
#define SWARM_COMMON_TEMPLATE_TREE_H

#include "common/template/print.h"
#include "common/template/template.h"

enum sw_tmpl_kind {
    /* statements, which are linked by @next */
    TMPL_TEXT,   /* value */
    TMPL_ACTION, /* pipe */
    TMPL_IF,     /* pipe, children, other */
    TMPL_RANGE,  /* likewise */
    TMPL_WITH,   /* likewise */
    /* expressions */
    TMPL_PIPE,     /* children are commands; names are the variables that it declares */
    TMPL_COMMAND,  /* children are a function and its arguments, or one operand */
    TMPL_FIELD,    /* names: the fields of .a.b.c; none for the dot itself */
    TMPL_VARIABLE, /* value: the name, with its dollar sign; names: the fields after it */
    TMPL_CHAIN,    /* pipe: in parentheses; names: the fields after it */
    TMPL_CALL,     /* value: the name; function */
    TMPL_LITERAL,  /* value */
};

struct sw_tmpl_name {
    struct sw_tmpl_value text;
    struct sw_tmpl_name *next;
};

struct sw_tmpl_node {
    enum sw_tmpl_kind kind;
    bool assigns; /* a pipe with "=" instead of ":=" */
    size_t at;    /* offset in the source */
    struct sw_tmpl_value value;
    struct sw_tmpl_name *names;
    const struct sw_tmpl_function *function; /* NULL if the caller implements it */
    struct sw_tmpl_node *next, *children, *pipe, *other;
};

/** sw_tmpl_position() - the line (from 1) and column (in bytes, from 0) of the offset @at. */
void sw_tmpl_position(struct sw_tmpl_value source, size_t at, unsigned *line, unsigned *column);
/** sw_tmpl_short_error() - set @err for sw_tmpl_syntax.short_errors. Return: SW_E_INVALID. */
[[nodiscard]] int sw_tmpl_short_error(unsigned line, const char *reason, struct sw_err *err);

struct sw_tmpl_call {
    const struct sw_tmpl_options *options;
    struct sw_tmpl_budget *budget;
    const struct sw_tmpl_value *argv; /* the last one may come from the pipeline */
    size_t argc;                      /* within the function's limits */
    struct sw_tmpl_value result;
};

struct sw_tmpl_function {
    const char *name;
    /* Sets @c->result. NULL for "and" and "or", which do not evaluate all of their arguments.
     * Return: 0; SW_E_INVALID. The caller checks the budget. */
    int (*run)(struct sw_tmpl_call *c, struct sw_err *err);
    size_t min_args, max_args;
    bool compares; /* it fails only because of the types of its arguments */
};

/** sw_tmpl_find_function() - the built-in function @name, or NULL. */
const struct sw_tmpl_function *sw_tmpl_find_function(struct sw_tmpl_value name);
/** sw_tmpl_is_true() - whether "if" takes its first branch for @v. */
bool sw_tmpl_is_true(struct sw_tmpl_value v);
/** sw_tmpl_find_member() - the value of @key in @map, borrowed; NULL if it is missing. */
const struct sw_tmpl_value *sw_tmpl_find_member(struct sw_tmpl_value map, struct sw_tmpl_value key);

#endif
