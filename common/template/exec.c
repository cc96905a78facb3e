/* SPDX-License-Identifier: Apache-2.0
 * exec.c - walks a parsed template with a current value (the dot) and a stack of variables. */
#include <errno.h>
#include <stdio.h>
#include <strings.h>

#include "common/base/macro.h"
#include "common/template/tree.h"

#define QUOTED_MAX ((size_t)100) /* longest name that an error message quotes */
#define FEW_ARGS   8             /* arguments that need no allocation */

/* The arguments for "%.*s". */
#define QUOTE(v) (int)SW_MIN((v).len, QUOTED_MAX), (v).bytes

struct variable {
    struct sw_tmpl_value name, value;
    struct variable *below;
};

struct exec {
    const struct sw_tmpl *t;
    const struct sw_tmpl_options *options;
    struct sw_tmpl_budget budget;
    struct sw_tmpl_text out;
    struct variable *variables; /* the innermost one */
    struct variable *unused;
    unsigned undecided; /* how many of the enclosing conditions are unknown */
    bool unknown;       /* the output is unknown */
    struct sw_err *err;
};

static const struct sw_tmpl_value any_value = { .unknown = true };

static int run_list(struct exec *x, const struct sw_tmpl_node *n, struct sw_tmpl_value dot);
static int eval_pipe(struct exec *x, const struct sw_tmpl_node *n, struct sw_tmpl_value dot,
                     struct sw_tmpl_value *out);

/* ---- errors and limits ----------------------------------------------------------------------- */

static int fail_in(struct exec *x, const struct sw_tmpl_node *n, struct sw_tmpl_value context,
                   const char *reason)
{
    unsigned line, column;

    sw_tmpl_position(x->t->source, n->at, &line, &column);
    if (x->t->short_errors)
        return sw_tmpl_short_error(line, reason, x->err);
    return sw_err_set(x->err, SW_E_INVALID, "template: :%u:%u: executing \"\" at <%.*s>: %s", line,
                      column, QUOTE(context), reason);
}

static int fail(struct exec *x, const struct sw_tmpl_node *n, const char *reason)
{
    return fail_in(x, n, n->kind == TMPL_CALL ? n->value : sw_tmpl_string("pipeline"), reason);
}

/* @name is the field of the operand @n that a value does not have. */
static int fail_field(struct exec *x, const struct sw_tmpl_node *n, const struct sw_tmpl_name *name,
                      bool is_map)
{
    const char *start = n->kind == TMPL_VARIABLE ? n->value.bytes : n->names->text.bytes - 1;
    struct sw_tmpl_value chain =
        sw_tmpl_bytes(start, (size_t)(name->text.bytes - start) + name->text.len);
    char reason[2 * QUOTED_MAX];

    if (x->t->short_errors)
        (void)snprintf(reason, sizeof(reason), "no value for \"%.*s\"", QUOTE(chain));
    else if (is_map)
        (void)snprintf(reason, sizeof(reason), "map has no entry for key \"%.*s\"",
                       QUOTE(name->text));
    else
        (void)snprintf(reason, sizeof(reason), "can't evaluate field %.*s", QUOTE(name->text));
    return fail_in(x, n, chain, reason);
}

/* Takes @steps for @n. It fails if this or anything before it has exceeded a limit. */
static int spend(struct exec *x, const struct sw_tmpl_node *n, size_t steps)
{
    char reason[QUOTED_MAX];

    if (sw_tmpl_spend(&x->budget, steps))
        return 0;
    if (x->budget.arena->failed)
        return sw_err_set(x->err, -ENOMEM, "out of memory");
    if (x->budget.too_long && n->kind != TMPL_CALL)
        (void)snprintf(reason, sizeof(reason), "output too large (more than %zu bytes)",
                       x->options->max_bytes);
    else if (x->budget.too_long || x->budget.arena->exceeded)
        return fail(x, n, "values too large");
    else
        (void)snprintf(reason, sizeof(reason), "evaluation takes too long (more than %zu steps)",
                       x->options->max_steps);
    return fail(x, n, reason);
}

/* ---- variables ------------------------------------------------------------------------------- */

static int push(struct exec *x, const struct sw_tmpl_node *n, struct sw_tmpl_value name,
                struct sw_tmpl_value value)
{
    struct variable *v = x->unused;

    if (v != NULL)
        x->unused = v->below;
    else
        v = sw_tmpl_arena_alloc(x->budget.arena, 1, sizeof(*v));
    if (v != NULL) {
        *v = (struct variable){ name, value, x->variables };
        x->variables = v;
    }
    return spend(x, n, 1);
}

static void pop_to(struct exec *x, const struct variable *mark)
{
    while (x->variables != mark) {
        struct variable *v = x->variables;

        x->variables = v->below;
        v->below = x->unused;
        x->unused = v;
    }
}

static struct variable *find_variable(struct exec *x, struct sw_tmpl_value name)
{
    struct variable *v = x->variables;

    for (; v != NULL; v = v->below) {
        (void)sw_tmpl_spend(&x->budget, 1 + name.len / TMPL_BYTES_PER_STEP);
        if (v->name.len == name.len && memcmp(v->name.bytes, name.bytes, name.len) == 0)
            break;
    }
    return v;
}

static int declare(struct exec *x, const struct sw_tmpl_node *pipe, struct sw_tmpl_value value)
{
    for (const struct sw_tmpl_name *name = pipe->names; name != NULL; name = name->next) {
        struct variable *v = pipe->assigns ? find_variable(x, name->text) : NULL;

        if (v != NULL)
            v->value = x->undecided > 0 ? any_value : value;
        else if (pipe->assigns)
            return fail(x, pipe, "undefined variable");
        else if (push(x, pipe, name->text, value) < 0)
            return x->err->code;
    }
    return 0;
}

/* ---- expressions ----------------------------------------------------------------------------- */

static bool get_field(struct exec *x, struct sw_tmpl_value map, struct sw_tmpl_value parent,
                      struct sw_tmpl_value name, struct sw_tmpl_value *out)
{
    const struct sw_tmpl_value *v = sw_tmpl_find_member(map, name);

    for (size_t i = 0; v == NULL && x->options->ignore_case && i < map.len; i++) {
        const char *key = map.members[i].key;

        if (strlen(key) == name.len && strncasecmp(key, name.bytes, name.len) == 0)
            v = &map.members[i].value;
    }
    if (v == NULL && map.string_map && x->undecided > 0)
        v = &any_value; /* the branch may never be taken with these keys */
    if (v != NULL)
        *out = *v;
    return v != NULL ||
           (x->options->absent != NULL && x->options->absent(x->options->arg, parent, name, out));
}

/* Replaces @v with the value that the fields of @n select in it. */
static int follow_fields(struct exec *x, const struct sw_tmpl_node *n, struct sw_tmpl_value *v)
{
    struct sw_tmpl_value parent = sw_tmpl_string("");
    const struct sw_tmpl_name *previous = NULL;

    for (const struct sw_tmpl_name *name = n->names; name != NULL; name = name->next) {
        bool is_map = v->type == SW_TMPL_MAP;

        if (spend(x, n, 1 + (is_map ? v->len * (1 + name->text.len / TMPL_BYTES_PER_STEP) : 0)) < 0)
            return x->err->code;
        if (v->nil_pointer && previous != NULL) /* Docker reports the absent field */
            return fail_field(x, n, previous, true);
        if (v->type != SW_TMPL_NIL && !(is_map && get_field(x, *v, parent, name->text, v))) {
            if (!x->options->lax)
                return fail_field(x, n, name, is_map);
            *v = (struct sw_tmpl_value){ 0 };
        }
        parent = name->text;
        previous = name;
    }
    return 0;
}

static int check_count(struct exec *x, const struct sw_tmpl_node *f, size_t argc)
{
    size_t min = f->function != NULL ? f->function->min_args : 1;
    size_t max = f->function != NULL ? f->function->max_args : 1;
    char reason[QUOTED_MAX];

    if (argc >= min && argc <= max)
        return 0;
    (void)snprintf(reason, sizeof(reason), "wrong number of args: want %zu got %zu",
                   argc < min ? min : max, argc);
    return fail(x, f, reason);
}

static int call_external(struct exec *x, const struct sw_tmpl_node *f, struct sw_tmpl_call *c)
{
    struct sw_tmpl_value argument = c->argv[0];
    char reason[2 * QUOTED_MAX];

    c->result = sw_tmpl_string(NULL);
    if (argument.unknown)
        return 0;
    if (argument.type != SW_TMPL_STRING)
        return fail(x, f, "wrong type for value; expected string");
    if (x->options->call(x->options->arg, f->value.bytes, argument, &c->result) || x->undecided > 0)
        return 0;
    /* An argument that was computed may be a secret, so only a literal one is quoted. */
    if (f->next == NULL || f->next->kind != TMPL_LITERAL)
        argument = sw_tmpl_string("...");
    (void)snprintf(reason, sizeof(reason), "no value for \"%.16s \"%.*s\"\"", f->value.bytes,
                   QUOTE(argument));
    return fail(x, f, reason);
}

static int call_builtin(struct exec *x, const struct sw_tmpl_node *f, struct sw_tmpl_call *c)
{
    bool unknown = false;
    bool types_known = true;
    struct sw_err reason;

    for (size_t i = 0; i < c->argc; i++) {
        unknown |= c->argv[i].unknown;
        types_known &= !c->argv[i].unknown || c->argv[i].type != SW_TMPL_NIL;
    }
    /* A comparison of unknown values still runs, to find mistakes such as: eq .Task.Slot 1 */
    if ((!unknown || (types_known && f->function->compares)) && f->function->run(c, &reason) < 0)
        return fail(x, f, reason.msg);
    if (unknown)
        c->result = any_value;
    return 0;
}

static int call(struct exec *x, const struct sw_tmpl_node *f, const struct sw_tmpl_value *argv,
                size_t argc, struct sw_tmpl_value *out)
{
    struct sw_tmpl_call c = { x->options, &x->budget, argv, argc, { 0 } };
    size_t steps = 1;

    for (size_t i = 0; i < argc; i++)
        steps += argv[i].type == SW_TMPL_STRING ? argv[i].len / TMPL_BYTES_PER_STEP : 0;
    if (check_count(x, f, argc) < 0 || spend(x, f, steps) < 0 ||
        (f->function != NULL ? call_builtin(x, f, &c) : call_external(x, f, &c)) < 0)
        return x->err->code;
    *out = c.result;
    return spend(x, f, 0);
}

static int eval_operand(struct exec *x, const struct sw_tmpl_node *n, struct sw_tmpl_value dot,
                        struct sw_tmpl_value *out)
{
    const struct variable *v;

    if (spend(x, n, 1) < 0)
        return x->err->code;
    if (n->kind == TMPL_CALL)
        return call(x, n, &dot, 0, out);
    *out = n->kind == TMPL_LITERAL ? n->value : dot;
    if (n->kind == TMPL_CHAIN && eval_pipe(x, n->pipe, dot, out) < 0)
        return x->err->code;
    if (n->kind == TMPL_VARIABLE) {
        v = find_variable(x, n->value);
        if (v == NULL)
            return fail(x, n, "undefined variable");
        *out = v->value;
    }
    return follow_fields(x, n, out);
}

/* "and" and "or" stop at the first operand that decides the result. */
static int eval_logic(struct exec *x, const struct sw_tmpl_node *f, struct sw_tmpl_value dot,
                      const struct sw_tmpl_value *piped, struct sw_tmpl_value *out)
{
    const unsigned undecided = x->undecided;
    bool is_and = sw_tmpl_equals(f->value, "and");
    const struct sw_tmpl_node *n = f->next;

    if (n == NULL && piped == NULL)
        return check_count(x, f, 0);
    for (; n != NULL; n = n->next) {
        if (eval_operand(x, n, dot, out) < 0)
            return x->err->code;
        x->undecided += out->unknown;
        if (!out->unknown && sw_tmpl_is_true(*out) != is_and)
            break;
    }
    if (n == NULL && piped != NULL)
        *out = *piped;
    if (x->undecided > undecided)
        *out = any_value;
    x->undecided = undecided;
    return 0;
}

static int eval_command(struct exec *x, const struct sw_tmpl_node *f, struct sw_tmpl_value dot,
                        const struct sw_tmpl_value *piped, struct sw_tmpl_value *out)
{
    struct sw_tmpl_value few[FEW_ARGS] = { 0 };
    struct sw_tmpl_value *argv = few;
    size_t argc = 0;

    if (f->kind != TMPL_CALL)
        return piped != NULL ? fail(x, f, "can't give argument to non-function")
                             : eval_operand(x, f, dot, out);
    if (f->function != NULL && f->function->run == NULL)
        return spend(x, f, 1) < 0 ? x->err->code : eval_logic(x, f, dot, piped, out);
    for (const struct sw_tmpl_node *n = f->next; n != NULL; n = n->next)
        argc++;
    if (argc >= FEW_ARGS)
        argv = sw_tmpl_arena_alloc(x->budget.arena, argc + 1, sizeof(*argv));
    if (argv == NULL)
        return spend(x, f, 0);
    argc = 0;
    for (const struct sw_tmpl_node *n = f->next; n != NULL; n = n->next) {
        if (eval_operand(x, n, dot, &argv[argc++]) < 0)
            return x->err->code;
    }
    if (piped != NULL)
        argv[argc++] = *piped;
    return call(x, f, argv, argc, out);
}

/* Declarations are left to the caller, which knows their scope. */
static int eval_pipe(struct exec *x, const struct sw_tmpl_node *n, struct sw_tmpl_value dot,
                     struct sw_tmpl_value *out)
{
    struct sw_tmpl_value piped = { 0 };

    *out = piped;
    for (const struct sw_tmpl_node *c = n->children; c != NULL; c = c->next) {
        if (eval_command(x, c->children, dot, c != n->children ? &piped : NULL, out) < 0)
            return x->err->code;
        piped = *out;
    }
    return 0;
}

/* ---- statements ------------------------------------------------------------------------------ */

static int run_iteration(struct exec *x, const struct sw_tmpl_node *n, struct sw_tmpl_value key,
                         struct sw_tmpl_value item)
{
    const struct variable *mark = x->variables;
    int r = spend(x, n, 1);

    for (const struct sw_tmpl_name *name = n->pipe->names; r == 0 && name != NULL;
         name = name->next)
        r = push(x, n, name->text, name->next != NULL ? key : item);
    if (r == 0)
        r = run_list(x, n->children, item);
    pop_to(x, mark);
    return r;
}

static int run_range(struct exec *x, const struct sw_tmpl_node *n, struct sw_tmpl_value v,
                     struct sw_tmpl_value dot)
{
    const struct sw_tmpl_member *members;
    int r = 0;

    if (v.type != SW_TMPL_MAP && v.type != SW_TMPL_LIST && v.type != SW_TMPL_NIL)
        return fail(x, n->pipe, "range can't iterate over this value");
    if (v.unknown && run_iteration(x, n, any_value, any_value) < 0)
        return x->err->code;
    if (v.len == 0)
        return run_list(x, n->other, dot);
    members = v.type == SW_TMPL_MAP ? sw_tmpl_sorted(&x->budget, v) : NULL;
    if (v.type == SW_TMPL_MAP && members == NULL)
        return spend(x, n, 0);
    for (size_t i = 0; r == 0 && i < v.len; i++) {
        const struct sw_tmpl_value index = { .type = SW_TMPL_INT, .integer = (int64_t)i };

        r = members != NULL ? run_iteration(x, n, sw_tmpl_string(members[i].key), members[i].value)
                            : run_iteration(x, n, index, v.items[i]);
    }
    return r;
}

static int run_condition(struct exec *x, const struct sw_tmpl_node *n, struct sw_tmpl_value v,
                         struct sw_tmpl_value dot)
{
    int r = declare(x, n->pipe, v);
    const struct variable *mark = x->variables;

    if (r == 0 && (v.unknown || sw_tmpl_is_true(v)))
        r = run_list(x, n->children, n->kind == TMPL_WITH ? v : dot);
    pop_to(x, mark);
    if (r == 0 && (v.unknown || !sw_tmpl_is_true(v)))
        r = run_list(x, n->other, dot);
    return r;
}

static int run_statement(struct exec *x, const struct sw_tmpl_node *n, struct sw_tmpl_value dot)
{
    const struct variable *mark = x->variables;
    struct sw_tmpl_value v = n->value;
    int r;

    if (n->kind != TMPL_TEXT && eval_pipe(x, n->pipe, dot, &v) < 0)
        return x->err->code;
    if (n->kind == TMPL_ACTION && n->pipe->names != NULL)
        return declare(x, n->pipe, v);
    x->unknown |= v.unknown;
    if (n->kind == TMPL_TEXT || n->kind == TMPL_ACTION) {
        if (!x->unknown)
            sw_tmpl_print(&x->out, v);
        return spend(x, n, 1);
    }
    x->undecided += v.unknown;
    r = n->kind == TMPL_RANGE ? run_range(x, n, v, dot) : run_condition(x, n, v, dot);
    x->undecided -= v.unknown;
    pop_to(x, mark);
    return r;
}

static int run_list(struct exec *x, const struct sw_tmpl_node *n, struct sw_tmpl_value dot)
{
    int r = 0;

    for (; r == 0 && n != NULL; n = n->next)
        r = run_statement(x, n, dot);
    return r;
}

int sw_tmpl_exec(const struct sw_tmpl *t, struct sw_tmpl_value dot,
                 const struct sw_tmpl_options *options, struct sw_tmpl_arena *arena,
                 struct sw_tmpl_value *out, struct sw_err *err)
{
    struct variable root = { sw_tmpl_string("$"), dot, NULL };
    struct exec x = { .t = t,
                      .options = options,
                      .budget = { arena, options->max_steps, options->max_bytes, false },
                      .out = { .budget = &x.budget },
                      .variables = &root,
                      .err = err };
    int r = run_list(&x, t->root, dot);

    *out = x.unknown ? sw_tmpl_string(NULL) : sw_tmpl_result(&x.out);
    return r;
}
