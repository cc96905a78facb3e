/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/container/log/log_driver.h"

#include <stdbool.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/rules/log_driver.h"
#include "proto/label_list.h"
#include "proto/pb.h"

/* Source: moby daemon/container.go, mergeAndVerifyLogConfig(). */
void log_driver_apply_default(Swarm__V1__LogDriver **d, const Swarm__V1__LogDriver *def)
{
    if (*d == NULL && def != NULL) {
        *d = pb_clone(def);
        return;
    }
    if (*d == NULL)
        return;
    if ((*d)->name[0] == '\0')
        pb_set_string(&(*d)->name, def != NULL ? def->name : "json-file");
    if (def == NULL || strcmp((*d)->name, def->name) != 0)
        return;
    for (size_t i = 0; i < def->n_options; i++)
        if (label_list_get((*d)->n_options, (*d)->options, def->options[i]->key) == NULL)
            pb_add(&(*d)->n_options, &(*d)->options, pb_clone(def->options[i]));
}

int log_driver_check(const Swarm__V1__LogDriver *d, struct sw_err *err)
{
    size_t n = d != NULL ? d->n_options : 0;
    SW_CLEANUP(sw_free_ptr) struct sw_log_option *o = sw_calloc(n + 1, sizeof(*o));

    for (size_t i = 0; i < n; i++)
        o[i] = (struct sw_log_option){ d->options[i]->key, d->options[i]->value };
    return d == NULL || d->name[0] == '\0' ? 0 : sw_log_driver_check(d->name, o, n, err);
}

bool log_driver_is_json(const Swarm__V1__LogDriver *d)
{
    return d == NULL || d->name[0] == '\0' || strcmp(d->name, "json-file") == 0;
}

int log_driver_readable(const Swarm__V1__LogDriver *d, struct sw_err *err)
{
    bool off = d != NULL && strcmp(d->name, "none") == 0;

    for (size_t i = 0; d != NULL && !off && i < d->n_options; i++) {
        if (sw_log_driver_sends(d->name) && strcmp(d->options[i]->key, "cache-disabled") == 0)
            (void)sw_log_true(d->options[i]->value, &off);
    }
    return off ? sw_err_set(err, SW_E_UNSUPPORTED,
                            "configured logging driver does not support reading")
               : 0;
}

static int add_option(Swarm__V1__LogDriver *d, const char *text, struct sw_err *err)
{
    const char *equals = strchr(text, '=');
    Swarm__V1__Label *l;

    if (equals == NULL)
        return sw_err_set(err, SW_E_INVALID, "log-opt: \"%s\" is not NAME=VALUE", text);
    l = pb_new(&swarm__v1__label__descriptor);
    pb_add(&d->n_options, &d->options, l);
    pb_set_string(&l->key, text);
    pb_set_string(&l->value, equals + 1);
    l->key[equals - text] = '\0';
    return 0;
}

int log_driver_parse(const char *name, const char *const *options, size_t n,
                     Swarm__V1__LogDriver **out, struct sw_err *err)
{
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__LogDriver *d = pb_new(&swarm__v1__log_driver__descriptor);
    int r = 0;

    pb_set_string(&d->name, name);
    for (size_t i = 0; r == 0 && i < n; i++)
        r = add_option(d, options[i], err);
    if (r == 0)
        r = log_driver_check(d, err);
    if (r == 0)
        *out = sw_steal(d);
    return r;
}
