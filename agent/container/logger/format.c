/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/container/logger/format.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "common/base/macro.h"

const struct format_ops *format_find(const char *driver)
{
    static const struct format_ops *const all[] = { &syslog_ops, &journald_ops, &gelf_ops,
                                                    &fluentd_ops };

    for (size_t i = 0; i < SW_ARRAY_LEN(all); i++) {
        if (strcmp(all[i]->driver, driver) == 0)
            return all[i];
    }
    return NULL;
}

const char *format_option(const Swarm__V1__LogTarget *t, const char *key)
{
    for (size_t i = 0; t->driver != NULL && i < t->driver->n_options; i++) {
        if (strcmp(t->driver->options[i]->key, key) == 0)
            return t->driver->options[i]->value;
    }
    return "";
}

int format_init(struct format *f, const struct format_ops *ops, const Swarm__V1__LogTarget *target,
                const char *scheme, int pid, const char *epoch, struct sw_err *err)
{
    *f = (struct format){ .target = target, .pid = pid };
    (void)snprintf(f->epoch, sizeof(f->epoch), "%s", epoch);
    f->counted = strcmp(scheme, "tcp+tls") == 0;
    f->gelf = strcmp(scheme, "tcp") == 0 ? GELF_TCP : GELF_GZIP;
    ops->prepare(f);
    if (!sw_buf_failed(&f->fixed))
        return 0;
    format_fini(f);
    return sw_err_set(err, -ENOMEM, "out of memory");
}

void format_fini(struct format *f)
{
    sw_buf_fini(&f->fixed);
}
