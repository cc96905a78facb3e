/* SPDX-License-Identifier: Apache-2.0
 * service.h - templates in a service's hostname, environment and mounts, and in the contents of its
 * secrets and configs. Managers check with it, and nodes expand with it. Pure.
 *
 * Source: SwarmKit template/context.go (the fields and functions). */
#ifndef SWARM_COMMON_TEMPLATE_SERVICE_H
#define SWARM_COMMON_TEMPLATE_SERVICE_H

#include "common/template/template.h"
#include "swarm/v1/objects.pb-c.h"

/* What a template can refer to. Everything is borrowed, and a string that is NULL is unknown. */
struct sw_template {
    const char *service_id, *service_name;
    const char *node_id, *node_hostname, *node_os, *node_arch;
    const char *task_id, *task_name, *task_slot;
    Swarm__V1__Label *const *labels; /* of the service */
    size_t n_labels;
    bool labels_unknown;
    /** call() - evaluate @function ("secret", "config" or "env") for @name. NULL where these
     * functions are not available. Return: true if @out was set to a string. */
    bool (*call)(const void *arg, const char *function, struct sw_tmpl_value name,
                 struct sw_tmpl_value *out);
    const void *call_arg;
};

struct sw_template_result {
    struct sw_tmpl_arena arena; /* the caller may set its allocator; the rest must be zero */
    struct sw_tmpl_value text;  /* in @arena */
};

/**
 * sw_template_fill() - evaluate the template @source, which may have any bytes
 * @max_bytes: limit of the output; the limits of time and memory are derived from it
 * @out:       release with sw_template_result_fini(), also after a failure
 *
 * Return: 0; SW_E_INVALID, with a message that quotes at most one action; -ENOMEM.
 */
[[nodiscard]] int sw_template_fill(struct sw_tmpl_value source, const struct sw_template *t,
                                   size_t max_bytes, struct sw_template_result *out,
                                   struct sw_err *err);
/** sw_template_result_fini() - wipe and free the memory of @r. */
void sw_template_result_fini(struct sw_template_result *r);

#define SW_TEMPLATE_UNKNOWN 1

/**
 * sw_template_expand() - evaluate the template in a hostname, a variable or a path
 * @out: returned, release with sw_free()
 *
 * Return: 0; SW_TEMPLATE_UNKNOWN if the result depends on an unknown value, with @out unchanged;
 * SW_E_INVALID; -ENOMEM.
 */
[[nodiscard]] int sw_template_expand(const char *text, const struct sw_template *t, char **out,
                                     struct sw_err *err);

/** sw_template_check() - like sw_template_expand(), but discard the result. 
 * Return: 0; SW_E_INVALID; -ENOMEM. */
[[nodiscard]] int sw_template_check(const char *text, const struct sw_template *t,
                                    struct sw_err *err);

/** sw_template_has_secret() - whether the value of @variable, "NAME=value", calls "secret" in any
 * branch. It is false if NAME is empty or has a template or a slash. */
bool sw_template_has_secret(const char *variable);

/** sw_template_fill_variable() - like sw_template_fill(), for the value of a @variable for which
 * sw_template_has_secret() is true. @t->call is used only for "secret". */
[[nodiscard]] int sw_template_fill_variable(const char *variable, const struct sw_template *t,
                                            struct sw_template_result *out, struct sw_err *err);

/** sw_template_calls_secret() - whether @text has an action that begins with "secret" and a name.
 * Where nothing expands that, the text itself would become the password. */
bool sw_template_calls_secret(struct sw_tmpl_value text);
#define SW_TEMPLATE_OF_OTHERS "For a template of another program, write {{(secret ...)}}"

/** sw_template_check_driver() - refuse @content that calls "secret" if @driver is "".
 * Return: 0; SW_E_INVALID, with a message that quotes none of it. */
[[nodiscard]] int sw_template_check_driver(const char *driver, struct sw_tmpl_value content,
                                           struct sw_err *err);

#endif
