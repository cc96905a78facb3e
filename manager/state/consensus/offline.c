/* SPDX-License-Identifier: Apache-2.0
 * offline.c - operations on a Raft directory while no member is running: bootstrap, seeding from a
 * backup, and recovery from lost quorum. */
#include <string.h>

#include "common/log/log.h"
#include "manager/state/consensus/core.h"

static int null_apply(void *arg, uint64_t index, const uint8_t *data, size_t len)
{
    (void)arg;
    (void)index;
    (void)data;
    (void)len;
    return 0;
}

/* The configuration in @first contains only this member. */
typedef int offline_step(struct consensus *c, struct raft_snapshot *first, struct sw_err *err);

static int explain(struct consensus *c, int code, struct sw_err *err)
{
    if (code == RAFT_CANTBOOTSTRAP)
        return sw_err_set(err, SW_E_CONFLICT, "%s already holds a raft member", c->o.dir);
    return code == 0 ? 0 : cons_dir_explain(code, c->disk->errmsg, c->o.dir, err);
}

static int bootstrap(struct consensus *c, struct raft_snapshot *first, struct sw_err *err)
{
    return explain(c, c->io.bootstrap(&c->io, &first->configuration), err);
}

static int recover(struct consensus *c, struct raft_snapshot *first, struct sw_err *err)
{
    return explain(c, c->io.recover(&c->io, &first->configuration), err);
}

static void on_put(struct raft_io_snapshot_put *req, int status)
{
    *(int *)req->data = status;
}

/* Leaves the directory in the state of a member that has just received a snapshot from a leader. */
static int seed(struct consensus *c, struct raft_snapshot *first, struct sw_err *err)
{
    int written = -1;
    struct raft_io_snapshot_put put = { .data = &written };
    struct raft_snapshot snapshot = *first;
    struct raft_buffer buf = { 0 };
    int code;

    if (cons_snap_seal_now(c, snapshot.index, &buf, err) < 0)
        return err->code;
    snapshot.bufs = &buf;
    snapshot.n_bufs = 1;
    code = c->disk->set_term(c->disk, snapshot.term);
    if (code == 0)
        code = c->disk->snapshot_put(c->disk, 0, &put, &snapshot, on_put);
    while (code == 0 && written < 0 && uv_run(c->o.loop, UV_RUN_ONCE) != 0)
        continue;
    raft_free(buf.base);
    return explain(c, code != 0 ? code : written, err);
}

/* Runs @step on a private event loop, without starting Raft. */
static int offline(const struct consensus_options *given, offline_step *step, uint64_t index,
                   struct sw_err *err)
{
    struct consensus_options o = CONSENSUS_OPTIONS_INIT;
    struct raft_snapshot first = { .index = index, .term = 1, .configuration_index = index };
    struct consensus *c = NULL;
    uv_loop_t loop;
    int r = uv_loop_init(&loop);

    if (r < 0)
        return sw_err_set(err, r, "raft directory %s", given->dir);
    o.loop = &loop;
    o.dir = given->dir;
    o.member = given->member;
    o.address = given->address;
    o.seal = given->seal;
    o.fsm = given->fsm;
    o.fsm.apply = null_apply;
    o.reserve_bytes = 0;
    raft_configuration_init(&first.configuration);
    r = cons_create(&c, &o, NULL, err);
    if (r == 0)
        r = explain(
            c, raft_configuration_add(&first.configuration, o.member, o.address, RAFT_VOTER), err);
    if (r == 0)
        r = step(c, &first, err);
    raft_configuration_close(&first.configuration);
    cons_give_up(c);
    (void)uv_run(&loop, UV_RUN_DEFAULT);
    if (uv_loop_close(&loop) < 0)
        log_warn("raft loop left open dir=%s", o.dir);
    return r;
}

int consensus_bootstrap(const char *dir, uint64_t member, const char *address, struct sw_err *err)
{
    const struct consensus_options o = { .dir = dir, .member = member, .address = address };

    if (cons_dir_is_used(dir))
        return sw_err_set(err, SW_E_CONFLICT, "%s already holds a raft member", dir);
    return offline(&o, bootstrap, 0, err);
}

int consensus_seed(const struct consensus_options *o, uint64_t index, struct sw_err *err)
{
    if (cons_dir_is_used(o->dir))
        return sw_err_set(err, SW_E_CONFLICT, "%s already holds a raft member", o->dir);
    return offline(o, seed, index, err);
}

int consensus_recover(const char *dir, uint64_t member, const char *address, struct sw_err *err)
{
    const struct consensus_options o = { .dir = dir, .member = member, .address = address };

    if (!cons_dir_is_used(dir))
        return sw_err_set(err, SW_E_NOT_FOUND, "%s holds no raft member", dir);
    return offline(&o, recover, 0, err);
}
