/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/container/cdi/discover.h"

#include <stdatomic.h>

#include "common/base/alloc.h"
#include "common/base/time.h"

#define WHAT "read the CDI files"

/* A thread that hangs in a file system outlives its request. Clients poll /info, so no further
 * thread is started while none of those that are reading has returned for a whole timeout. */
static atomic_uint readers;
static _Atomic int64_t progress_ns; /* when one last returned, or the only one began */

static bool readers_are_blocked(void)
{
    return atomic_load(&readers) > 0 &&
           sw_mono_ns() - atomic_load(&progress_ns) > CDI_DISCOVER_TIMEOUT_MS * SW_NS_PER_MS;
}

static int load(struct cdi_registry **out, const struct cdi_dirs *dirs, struct sw_err *err)
{
    int r;

    if (atomic_load(&readers) == 0)
        atomic_store(&progress_ns, sw_mono_ns());
    atomic_fetch_add(&readers, 1);
    r = cdi_load(out, dirs, err);
    atomic_store(&progress_ns, sw_mono_ns());
    atomic_fetch_sub(&readers, 1);
    return r;
}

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

    if (load(&registry, &dirs, err) < 0)
        return err->code;
    cdi_names(registry, &d->names);
    warnings = cdi_warnings(registry);
    for (size_t i = 0; i < warnings->n; i++)
        sw_strs_add(&d->warnings, warnings->v[i]);
    cdi_free(registry);
    return 0;
}

int cdi_discover(struct sw_work **out, struct uv_loop_s *loop, const struct cdi_dirs *dirs,
                 void (*done)(void *arg, void *discovery, const struct sw_err *err), void *arg,
                 struct sw_err *err)
{
    struct cdi_discovery *d = sw_calloc(1, sizeof(*d));
    const struct sw_work_ops job = {
        .work = discover,
        .done = done,
        .free = discovery_free,
        .data = d,
        .arg = arg,
        .deadline_ms = CDI_DISCOVER_TIMEOUT_MS,
        .what = WHAT,
    };
    int r;

    for (size_t i = 0; i < dirs->n; i++)
        sw_strs_add(&d->dirs, dirs->paths[i]);
    if (readers_are_blocked())
        r = sw_err_set(err, SW_E_UNAVAILABLE, WHAT ": a file system is not responding");
    else
        r = sw_work_start(out, loop, &job, err);
    if (r < 0)
        discovery_free(d);
    return r;
}
