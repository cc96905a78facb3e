/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/cdi/discover.h"

#include <errno.h>

#include "common/base/alloc.h"

#define WHAT "read the CDI files"

static void discovery_free(void *data)
{
    struct cdi_discovery *d = data;

    sw_strs_fini(&d->dirs);
    sw_strs_fini(&d->names);
    sw_strs_fini(&d->warnings);
    sw_free(d);
}

static int discover(void *data, struct sw_err *err)
{
    struct cdi_discovery *d = data;
    const struct cdi_dirs dirs = { (const char *const *)d->dirs.v, d->dirs.n };
    struct cdi_registry *registry = NULL;
    const struct sw_strs *warnings;

    if (cdi_load(&registry, &dirs, err) < 0)
        return err->code;
    cdi_names(registry, &d->names);
    warnings = cdi_warnings(registry);
    for (size_t i = 0; i < warnings->n; i++)
        sw_strs_add(&d->warnings, warnings->v[i]);
    cdi_free(registry);
    if (sw_strs_failed(&d->names) || sw_strs_failed(&d->warnings))
        return sw_err_set(err, -ENOMEM, WHAT ": out of memory");
    return 0;
}

int cdi_discover(struct sw_thread_job **out, struct uv_loop_s *loop, const struct cdi_dirs *dirs,
                 void (*done)(void *arg, void *discovery, const struct sw_err *err), void *arg,
                 struct sw_err *err)
{
    struct cdi_discovery *d = sw_calloc(1, sizeof(*d));
    const struct sw_thread_job_ops job = {
        .work = discover,
        .done = done,
        .free = discovery_free,
        .data = d,
        .arg = arg,
        .deadline_ms = CDI_DISCOVER_TIMEOUT_MS,
        .what = WHAT,
    };
    int r;

    if (d == NULL)
        return sw_err_set(err, -ENOMEM, WHAT ": out of memory");
    for (size_t i = 0; i < dirs->n; i++)
        sw_strs_add(&d->dirs, dirs->paths[i]);
    r = sw_strs_failed(&d->dirs) ? sw_err_set(err, -ENOMEM, WHAT ": out of memory")
                                 : sw_thread_job_start(out, loop, &job, err);
    if (r < 0)
        discovery_free(d);
    return r;
}
