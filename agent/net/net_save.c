/* SPDX-License-Identifier: Apache-2.0
 * net_save.c - saves the tables, so that a node can set up its networks while no manager is
 * reachable.
 *
 * table_journal.h describes the files, which hold addresses and names but no secrets. Changes are saved
 * after a short delay, so that a burst costs one write.
 *
 * A killed swarmd can therefore restart with a table that is SAVE_DELAY_MS out of date, until it
 * reaches a manager. */
#include <dirent.h>
#include <string.h>

#include "agent/net/net_priv.h"
#include "agent/net/table_journal.h"
#include "common/base/alloc.h"
#include "common/base/parse.h"
#include "common/log/log.h"

#define SAVE_DELAY_MS 200
#define SAVE_RETRY_MS 10000

enum save_action { SAVE_NOTHING, SAVE_SNAPSHOT, SAVE_DIFF, SAVE_REMOVE };

struct save_file {
    uint64_t key;
    enum save_action action;
    struct sw_buf data;
    bool failed; /* result */
};

struct save_job {
    struct net_job job;
    size_t n;
    struct save_file files[];
};

static int save_one(const char *dir, const struct save_file *f, struct sw_err *err)
{
    switch (f->action) {
    case SAVE_SNAPSHOT:
        return table_journal_write(dir, f->key, &f->data, err);
    case SAVE_DIFF:
        return table_journal_append(dir, f->key, &f->data, err);
    case SAVE_REMOVE:
        return table_journal_remove(dir, f->key, err);
    case SAVE_NOTHING:
        break;
    }
    return 0;
}

static void save_run(struct net_job *j)
{
    struct save_job *s = (struct save_job *)j;
    const char *dir = j->net->save_dir;
    struct sw_err err;

    for (size_t i = 0; i < s->n; i++) {
        struct save_file *f = &s->files[i];

        f->failed = save_one(dir, f, &err) < 0;
        if (f->failed) {
            j->result = err.code;
            j->err = err;
        }
    }
}

static void remove_done(struct net_job *j)
{
    if (j->result < 0)
        log_warn("cannot remove a saved network table error=%s", j->err.msg);
}

static void save_done(struct net_job *j)
{
    struct save_job *s = (struct save_job *)j;
    struct net *net = j->net;

    net->saving = false;
    for (size_t i = 0; i < s->n; i++) {
        struct net_table *t = sw_map_get(&net->tables, s->files[i].key);

        if (t != NULL && s->files[i].failed)
            replica_rewind(t->replica, REPLICA_DISK);
        sw_buf_fini(&s->files[i].data);
    }
    if (j->result < 0)
        log_warn("network tables not saved error=%s", j->err.msg);
    if (j->result < 0 && !net->closing)
        sw_timer_start(&net->save, SAVE_RETRY_MS);
    else
        net_save_soon(net);
}

static struct save_job *save_new(size_t n)
{
    return sw_calloc(1, sizeof(struct save_job) + n * sizeof(struct save_file));
}

/* Take what is unsaved out of @t. If memory runs out, it remains unread. */
static enum save_action take_unsaved(struct net_table *t, struct sw_buf *out)
{
    if (!replica_has_unread(t->replica, REPLICA_DISK))
        return SAVE_NOTHING;
    if (!replica_is_rewound(t->replica, REPLICA_DISK))
        return replica_read(t->replica, REPLICA_DISK, SIZE_MAX, out) == 0 ? SAVE_DIFF
                                                                          : SAVE_NOTHING;
    if (replica_encode(t->replica, out) < 0)
        return SAVE_NOTHING;
    replica_skip(t->replica, REPLICA_DISK);
    return SAVE_SNAPSHOT;
}

static void save_submit(struct net *net)
{
    struct save_job *s = save_new(net->tables.len);
    struct net_table *t;

    for (size_t it = 0; (t = sw_map_next(&net->tables, &it)) != NULL; s->n++) {
        s->files[s->n].key = t->key;
        s->files[s->n].action = take_unsaved(t, &s->files[s->n].data);
    }
    net->saving = true;
    net_job_submit(net, &s->job, save_run, save_done);
}

void net_save_fire(void *arg)
{
    /* The next swarmd does not look for host listeners on the ports of a saved table. */
    net_flush_now(arg);
    save_submit(arg);
}

/* Only one save is under way at a time, because nothing may be appended after a failed write. */
void net_save_soon(struct net *net)
{
    const struct net_table *t;

    if (net->closing || net->saving || sw_timer_is_running(&net->save))
        return;
    for (size_t it = 0; (t = sw_map_next(&net->tables, &it)) != NULL;) {
        if (replica_has_unread(t->replica, REPLICA_DISK)) {
            sw_timer_start(&net->save, SAVE_DELAY_MS);
            return;
        }
    }
}

void net_save_close(struct net *net)
{
    struct net_table *t;

    for (size_t it = 0; net->saving && (t = sw_map_next(&net->tables, &it)) != NULL;)
        replica_rewind(t->replica, REPLICA_DISK); /* the save under way may yet fail */
    save_submit(net);
}

void net_save_remove(struct net *net, uint64_t key)
{
    struct save_job *s = save_new(1);

    s->files[s->n++] = (struct save_file){ .key = key, .action = SAVE_REMOVE };
    net_job_submit(net, &s->job, save_run, remove_done);
}

/* ---- start ----------------------------------------------------------------------------------- */

static void load_one(struct net *net, uint64_t key)
{
    struct replica *replica = NULL;
    bool has_journal;
    struct sw_err err;
    int r = table_journal_load(net->save_dir, key, &replica, &has_journal, &err);

    if (r == 0)
        net_table_add(net, replica);
    if (r == 0 && !has_journal)
        replica_skip(replica, REPLICA_DISK);
    if (r < 0 && r != SW_E_NOT_FOUND)
        log_warn("saved network table not usable path=%s/%llu.table error=%s", net->save_dir,
                 (unsigned long long)key, err.msg);
    /* A journal has no snapshot if the removal of its network was interrupted. */
    if (r == SW_E_NOT_FOUND || r == SW_E_CORRUPT || r == SW_E_INVALID)
        (void)table_journal_remove(net->save_dir, key, &err);
}

void net_save_load(struct net *net)
{
    DIR *d = opendir(net->save_dir);
    const struct dirent *e;

    if (d == NULL)
        return;
    while ((e = readdir(d)) != NULL) {
        const char *suffix = e->d_name;
        uint64_t key;

        if (sw_uint_scan(&suffix, 10, &key) == 0 &&
            (strcmp(suffix, ".table") == 0 || strcmp(suffix, ".journal") == 0) &&
            sw_map_get(&net->tables, key) == NULL)
            load_one(net, key);
    }
    closedir(d);
    net_save_soon(net);
}
