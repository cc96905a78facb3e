/* SPDX-License-Identifier: Apache-2.0
 * request.c - the leader's requests: entries, barriers, membership changes and transfers. */
#include "common/base/alloc.h"
#include "manager/state/consensus/libraft_0_22/driver.h"

#define BARRIER_BYTES 8

struct request { /* waits until the entry at @index is applied; one of the pointers is set */
    struct sw_list link;
    uint64_t index;
    struct raft_apply *apply;
    struct raft_barrier *barrier;
};

/* ---- completion ------------------------------------------------------------------------------ */

static void complete_change(struct consensus *c, int status)
{
    struct raft_change *req = sw_steal(c->driver->change);

    req->cb(req, status);
}

void cons_driver_complete(struct consensus *c, uint64_t index, int status)
{
    struct cons_driver *d = c->driver;

    while (!sw_list_empty(&d->requests)) {
        struct request *q = sw_list_entry(d->requests.next, struct request, link);

        if (q->index > index)
            break;
        sw_list_del(&q->link);
        if (q->apply != NULL)
            q->apply->cb(q->apply, status, NULL);
        else
            q->barrier->cb(q->barrier, status);
        sw_free(q);
    }
    if (d->change != NULL && (status != 0 || d->change->index == index))
        complete_change(c, status);
}

/* ---- entries and barriers -------------------------------------------------------------------- */

/* The buffers are owned after success. */
static int submit(struct consensus *c, enum raft_entry_type type, const struct raft_buffer bufs[],
                  unsigned n)
{
    struct raft_entry *entries = sw_calloc(n, sizeof(*entries));
    struct raft_event event = { .type = RAFT_SUBMIT, .submit = { entries, n } };
    int code;

    for (unsigned i = 0; i < n; i++)
        entries[i] = (struct raft_entry){ c->raft.current_term, type, bufs[i], bufs[i].base };
    code = cons_driver_step(c, &event);
    sw_free(entries);
    return code;
}

static int submit_request(struct consensus *c, const struct request *request,
                          const struct raft_buffer bufs[], unsigned n)
{
    struct request *q = sw_memdup(request, sizeof(*q));
    int code;

    q->index = raft_last_index(&c->raft) + 1;
    code = submit(c, q->apply != NULL ? RAFT_COMMAND : RAFT_BARRIER, bufs, n);
    if (code == 0)
        sw_list_push_back(&c->driver->requests, &q->link);
    else
        sw_free(q);
    return code;
}

int cons_compat_apply(struct consensus *c, struct raft_apply *req, const struct raft_buffer bufs[],
                      unsigned n, raft_apply_cb cb)
{
    req->cb = cb;
    return submit_request(c, &(struct request){ .apply = req }, bufs, n);
}

int cons_compat_barrier(struct consensus *c, struct raft_barrier *req, raft_barrier_cb cb)
{
    struct raft_buffer buf = { raft_calloc(1, BARRIER_BYTES), BARRIER_BYTES };
    int code;

    if (buf.base == NULL)
        return RAFT_NOMEM;
    req->cb = cb;
    code = submit_request(c, &(struct request){ .barrier = req }, &buf, 1);
    if (code != 0)
        raft_free(buf.base);
    return code;
}

/* ---- membership ------------------------------------------------------------------------------ */

/* Submits the current configuration with @server in place of the one with its id, or at the end. If
 * @server has no address, that member is removed. */
static int submit_change(struct consensus *c, struct raft_change *req,
                         const struct raft_server *server)
{
    const struct raft_configuration *now = &c->raft.configuration;
    unsigned at = cons_conf_find(now, server->id);
    struct raft_configuration next;
    struct raft_buffer buf = { 0 };
    int code = 0;

    raft_configuration_init(&next);
    for (unsigned i = 0; code == 0 && i < SW_MAX(now->n, at + 1); i++) {
        const struct raft_server *s = i == at ? server : &now->servers[i];

        if (s->address != NULL)
            code = raft_configuration_add(&next, s->id, s->address, s->role);
    }
    if (code == 0)
        code = raft_configuration_encode(&next, &buf);
    raft_configuration_close(&next);
    if (code == 0)
        code = submit(c, RAFT_CHANGE, &buf, 1);
    if (code != 0) {
        raft_free(buf.base);
        return code;
    }
    req->index = raft_last_index(&c->raft);
    c->driver->change = req;
    return 0;
}

static int submit_role(struct consensus *c, struct raft_change *req, raft_id id, int role)
{
    const struct raft_configuration *conf = &c->raft.configuration;
    struct raft_server server = conf->servers[cons_conf_find(conf, id)];

    server.role = role;
    return submit_change(c, req, &server);
}

static int may_change(const struct consensus *c, raft_id id, bool must_exist)
{
    const struct raft *r = &c->raft;
    bool exists = cons_conf_find(&r->configuration, id) < r->configuration.n;

    if (r->state != RAFT_LEADER || raft_transferee(r) != 0)
        return RAFT_NOTLEADER;
    if (c->driver->change != NULL || r->configuration_uncommitted_index != 0)
        return RAFT_CANTCHANGE;
    if (exists != must_exist)
        return exists ? RAFT_DUPLICATEID : RAFT_BADID;
    return 0;
}

int cons_compat_add(struct consensus *c, struct raft_change *req, raft_id id, const char *address,
                    raft_change_cb cb)
{
    const struct raft_server server = { id, (char *)(uintptr_t)address, RAFT_SPARE };
    int code = may_change(c, id, false);

    if (code != 0)
        return code;
    req->cb = cb;
    return submit_change(c, req, &server);
}

int cons_compat_remove(struct consensus *c, struct raft_change *req, raft_id id, raft_change_cb cb)
{
    int code = may_change(c, id, true);

    if (code != 0)
        return code;
    req->cb = cb;
    return submit_change(c, req, &(struct raft_server){ .id = id });
}

int cons_compat_assign(struct consensus *c, struct raft_change *req, raft_id id, int role,
                       raft_change_cb cb)
{
    struct raft_event event = { .type = RAFT_CATCH_UP, .catch_up.server_id = id };
    unsigned i = cons_conf_find(&c->raft.configuration, id);
    int code = may_change(c, id, true);

    if (code != 0)
        return code;
    if (c->raft.configuration.servers[i].role == role)
        return RAFT_BADROLE;
    req->cb = cb;
    if (role != RAFT_VOTER || cons_compat_match_index(c, i) == raft_last_index(&c->raft))
        return submit_role(c, req, id, role);
    code = cons_driver_step(c, &event);
    if (code == 0) {
        req->index = 0;
        c->driver->change = req;
        c->driver->promotee = id;
    }
    return code;
}

static void continue_promotion(struct consensus *c)
{
    struct cons_driver *d = c->driver;
    int status = RAFT_CATCH_UP_ABORTED;
    int code = RAFT_NOCONNECTION;

    (void)raft_catch_up(&c->raft, d->promotee, &status);
    if (status == RAFT_CATCH_UP_RUNNING)
        return;
    if (status == RAFT_CATCH_UP_FINISHED)
        code = submit_role(c, d->change, d->promotee, RAFT_VOTER);
    if (code != 0)
        complete_change(c, code);
}

/* ---- leadership transfer --------------------------------------------------------------------- */

int cons_compat_transfer(struct consensus *c, struct raft_transfer *req, raft_id id,
                         raft_transfer_cb cb)
{
    struct raft_event event = { .type = RAFT_TRANSFER, .transfer.server_id = id };
    int code = cons_driver_step(c, &event);

    if (code == 0) {
        req->cb = cb;
        c->raft.transfer = req;
    }
    return code;
}

void cons_driver_poll(struct consensus *c)
{
    if (cons_driver_is_stopped(c))
        return;
    if (c->driver->change != NULL && c->driver->change->index == 0)
        continue_promotion(c);
    if (c->raft.transfer != NULL && raft_transferee(&c->raft) == 0) {
        struct raft_transfer *req = sw_steal(c->raft.transfer);

        req->cb(req);
    }
}
