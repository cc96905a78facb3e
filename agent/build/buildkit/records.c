/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/build/buildkit/records.h"

#include <errno.h>
#include <string.h>

#include "agent/build/buildkit/filesync/files_kept.h"
#include "agent/build/buildkit/solve.h"
#include "common/base/alloc.h"
#include "common/base/time.h"

struct merging {
    const struct solve_host *host;
    struct build_prune what;
    build_records *done;
    void *arg;
    bool unfinished; /* pruning the steps was not enough */
};

/* All cached contexts appear as one record, because their cache keys mean nothing to a user. */
static struct build_record contexts_record(uint64_t bytes, bool in_use)
{
    int64_t now = sw_now_ns();

    return (struct build_record){ .id = "c11e27f11e5",
                                  .type = "source.local",
                                  .description = "files of clients, for their next builds",
                                  .bytes = bytes,
                                  .created_ns = now,
                                  .used_ns = now,
                                  .uses = 1,
                                  .in_use = in_use };
}

/* Reports @v followed by @more, the record for the contexts, which is omitted if its size is 0. */
static void report_records(const struct merging *m, const struct build_record *v, size_t n,
                           const struct build_record *more)
{
    SW_CLEANUP(sw_free_ptr) struct build_record *all = sw_calloc(n + 1, sizeof(*all));

    for (size_t i = 0; i < n; i++)
        all[i] = v[i];
    all[n] = *more;
    if (m->done != NULL)
        m->done(m->arg, all, n + (more->bytes > 0));
}

static void on_usage(void *arg, const struct build_record *v, size_t n)
{
    struct merging *m = arg;
    uint64_t bytes = files_kept_bytes(m->host->kept, false);
    const struct build_record r =
        contexts_record(bytes, files_kept_bytes(m->host->kept, true) == 0);

    report_records(m, v, n, &r);
    sw_free(m);
}

int records_usage(const struct solve_host *host, build_records *done, void *arg, struct sw_err *err)
{
    struct merging *m = sw_calloc(1, sizeof(*m));
    int r;

    *m = (struct merging){ .host = host, .done = done, .arg = arg };
    r = builds_usage(host->builds, on_usage, m, err);
    if (r < 0)
        sw_free(m);
    return r;
}

static bool on_spare(void *arg, const struct build_record *r)
{
    const struct merging *m = arg;

    return m->what.spare(m->arg, r);
}

static void on_pruned(void *arg, const struct build_record *v, size_t n)
{
    struct merging *m = arg;
    struct build_record r = contexts_record(files_kept_bytes(m->host->kept, true), false);

    if (r.bytes == 0 || !m->unfinished || (m->what.spare != NULL && m->what.spare(m->arg, &r)))
        r.bytes = 0;
    else
        r.bytes = files_kept_prune(m->host->kept);
    report_records(m, v, n, &r);
    sw_free(m);
}

int records_prune(const struct solve_host *host, const struct build_prune *what, struct sw_err *err)
{
    struct merging *m = sw_calloc(1, sizeof(*m));
    struct build_prune inner = *what;
    int r;

    *m = (struct merging){ .host = host, .what = *what, .done = what->done, .arg = what->arg };
    inner.done = on_pruned;
    inner.arg = m;
    inner.other_bytes = files_kept_bytes(host->kept, false);
    inner.unfinished = &m->unfinished;
    if (what->spare != NULL)
        inner.spare = on_spare;
    r = builds_prune(host->builds, &inner, err);
    if (r < 0)
        sw_free(m);
    return r;
}
