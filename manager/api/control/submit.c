/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/api/control/submit.h"

#include <errno.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/time.h"
#include "proto/pb.h"

#define TRIES 8 /* of a request that others keep getting in front of */

struct request {
    struct control *c;
    const struct control_change *how; /* NULL: tried once */
    void *op;
    unsigned tries;
    control_done *done;
    void *arg;
    char id[SW_ID_CHARS + 1];
};

static void request_free(struct request *r)
{
    if (r->op != NULL)
        r->how->release(r->op);
    sw_free(r);
}

struct txn *control_txn(const struct control *c)
{
    return txn_new(proposer_keys(c->proposer), sw_now_ns(), proposer_random());
}

static int attempt(struct request *r, const char *what, struct sw_err *err);

/* Not found: perhaps only one of several objects that change together, a task of a node, say. */
static bool lost_race(const struct sw_err *err)
{
    return err->code == SW_E_SEQUENCE || err->code == SW_E_NOT_FOUND;
}

/* The store's refusals in the words of Docker's API. */
static void on_decided(void *arg, uint64_t index, const struct sw_err *err)
{
    struct request *r = arg;
    struct sw_err local = *err;

    (void)index;
    if (lost_race(err) && r->how != NULL && ++r->tries < TRIES) {
        if (attempt(r, r->id, &local) == 0)
            return;
    } else if (err->code == SW_E_SEQUENCE)
        (void)sw_err_set(&local, err->code,
                         "rpc error: code = Unknown desc = update out of sequence");
    else if (err->code == SW_E_CONFLICT)
        (void)sw_err_set(&local, err->code, "rpc error: code = AlreadyExists desc = %.400s",
                         err->msg);
    else if (err->code == SW_E_PRECONDITION)
        (void)sw_err_set(&local, err->code, "rpc error: code = FailedPrecondition desc = %.400s",
                         err->msg);
    else if (err->code == SW_E_NO_LEADER)
        (void)sw_err_set(&local, err->code, "rpc error: code = Unknown desc = %.400s", err->msg);
    r->done(r->arg, r->id, &local);
    request_free(r);
}

/* @x is owned. */
static int propose(struct request *r, struct txn *x, struct sw_err *err)
{
    int rc = proposer_propose_all(r->c->proposer, x, on_decided, r, err);

    if (rc == SW_E_NO_LEADER)
        (void)sw_err_wrap(err, "rpc error: code = Unknown desc = The swarm does not have a leader. "
                               "It's possible that too few managers are online. Make sure more "
                               "than half of the managers are online");
    return rc;
}

/* From the view as it is now. */
static int attempt(struct request *r, const char *what, struct sw_err *err)
{
    struct view_object *o;
    struct txn *x;
    int rc = view_find(r->c->view, r->how->kind, what, &o, err);

    if (rc < 0)
        return rc;
    x = control_txn(r->c);
    rc = r->how->make(r->c, r->op, o, x, err);
    if (rc < 0) {
        txn_free(x);
        return rc;
    }
    memcpy(r->id, o->id, sizeof(r->id));
    return propose(r, x, err);
}

int control_change(struct control *c, const struct control_change *how, const char *what, void *op,
                   control_done *done, void *arg, struct sw_err *err)
{
    struct request *r = sw_calloc(1, sizeof(*r));
    int rc;

    *r = (struct request){ .c = c, .how = how, .op = op, .done = done, .arg = arg };
    rc = attempt(r, what, err);
    if (rc < 0)
        request_free(r);
    return rc;
}

int control_change_cluster(struct control *c, const struct control_change *how, void *op,
                           control_done *done, void *arg, struct sw_err *err)
{
    const struct view_object *cluster = view_after(c->view, VIEW_CLUSTER, 0);

    if (cluster != NULL)
        return control_change(c, how, cluster->id, op, done, arg, err);
    how->release(op);
    return sw_err_set(err, SW_E_UNAVAILABLE, "the cluster is not ready yet");
}

int control_submit(struct control *c, struct txn *x, const char *id, control_done *done, void *arg,
                   struct sw_err *err)
{
    struct request *r = sw_calloc(1, sizeof(*r));
    int rc;

    *r = (struct request){ .c = c, .done = done, .arg = arg };
    (void)strncpy(r->id, id, sizeof(r->id) - 1);
    rc = propose(r, x, err);
    if (rc < 0)
        request_free(r);
    return rc;
}

int control_create(struct control *c, enum view_kind kind, void *msg, control_done *done, void *arg,
                   struct sw_err *err)
{
    struct txn *x = control_txn(c);
    char text[SW_ID_CHARS + 1];
    struct sw_id id;

    (void)txn_create(x, kind, msg);
    memcpy(id.b, view_meta(msg)->id.data, sizeof(id.b)); /* the collection owns it, we may look */
    sw_id_format(&id, text);
    return control_submit(c, x, text, done, arg, err);
}

int control_version(const struct view_object *o, uint64_t version, struct sw_err *err)
{
    if (view_meta(o->msg)->version != version)
        return sw_err_set(err, SW_E_SEQUENCE,
                          "rpc error: code = Unknown desc = update out of sequence");
    return 0;
}

int control_spec_version(const struct view_object *o, uint64_t version, uint64_t base,
                         struct sw_err *err)
{
    if (base != 0 && version > base && version < view_meta(o->msg)->version)
        return 0;
    return control_version(o, version, err);
}
