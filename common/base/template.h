/* SPDX-License-Identifier: Apache-2.0
 * template.h - placeholders in a service's hostname, environment and mounts, and in the contents of
 * its secrets and configs. Pure.
 *
 * The subset of Go's text/template that Docker documents for services: {{.Service.ID}}
 * {{.Service.Name}} {{.Service.Labels.k}} {{index .Service.Labels "a.b"}} {{.Node.ID}}
 * {{.Node.Hostname}} {{.Node.Platform.OS}} {{.Node.Platform.Architecture}} {{.Task.ID}}
 * {{.Task.Name}} {{.Task.Slot}}; in contents also {{secret "target"}} {{config "target"}}
 * {{env "NAME"}}. Managers check with it, nodes expand with it. */
#ifndef SWARM_COMMON_BASE_TEMPLATE_H
#define SWARM_COMMON_BASE_TEMPLATE_H

#include <stddef.h>

#include "common/base/err.h"

struct sw_template_data {
    const void *p; /* NULL if there is no value */
    size_t len;
};

struct sw_template { /* all borrowed */
    const char *service_id, *service_name;
    const char *node_id, *node_hostname, *node_os, *node_arch;
    const char *task_id, *task_name, *task_slot;
    /** label() - the service's label @key (@n bytes). Return: NULL when it has none. */
    const char *(*label)(const void *arg, const char *key, size_t n);
    const void *arg;
    /** call() - evaluate @function ("secret", "config" or "env") for @name (@n bytes). NULL where
     * these functions are not available. */
    struct sw_template_data (*call)(const void *arg, const char *function, const char *name,
                                    size_t n);
    const void *call_arg;
};

/** sw_template_expand() - @out: sw_free(). Return: 0; SW_E_INVALID naming what is unknown; -ENOMEM.
 */
int sw_template_expand(const char *text, const struct sw_template *t, char **out,
                       struct sw_err *err);

/**
 * sw_template_fill() - like sw_template_expand(), for arbitrary bytes and a caller's buffer
 * @out:     has room for *@out_len bytes; NULL to compute the length only
 * @out_len: set to the length of the result
 *
 * Return: 0; SW_E_INVALID. The message names the unknown placeholder but does not quote the text
 * around it.
 */
int sw_template_fill(const void *text, size_t len, const struct sw_template *t, char *out,
                     size_t *out_len, struct sw_err *err);

#endif
