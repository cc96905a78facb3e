/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/state/store/store.h"

#include <assert.h>
#include <errno.h>
#include <string.h>

#include "common/base/alloc.h"
#include "manager/state/store/memfile.h"
#include "manager/state/store/rows.h"
#include "manager/state/store/store_private.h"
#include "manager/view/patch.h"
#include "proto/pb.h"

static int failed(struct store *s, struct sw_err *err, const char *what)
{
    return sw_err_set(err, SW_E_INTERNAL, "store: %s: %s", what, sqlite3_errmsg(s->db));
}

int store_new(struct store **out, struct view *view, struct sw_err *err)
{
    struct store *s = sw_try_calloc(1, sizeof(*s));
    int r;

    if (s == NULL)
        return sw_err_set(err, -ENOMEM, "create the store");
    s->view = view;
    if (memfile_open(&s->db) != SQLITE_OK) {
        r = failed(s, err, "open");
        goto fail;
    }
    r = schema_create(s->db, err);
    if (r == 0)
        r = schema_prepare(s->db, &s->st, err);
    if (r < 0)
        goto fail;
    *out = s;
    return 0;
fail:
    store_free(s);
    return r;
}

void store_free(struct store *s)
{
    if (s == NULL)
        return;
    schema_finalize(&s->st);
    (void)sqlite3_close(s->db);
    pb_free(s->pending);
    if (s->owns_view)
        view_free(s->view);
    sw_free(s);
}

/* Sets the version and the times of the objects that get a row, as view_apply() will. */
static void stamp(struct store *s, Swarm__V1__Transaction *txn, uint64_t index)
{
    for (size_t i = 0; i < txn->n_changes; i++) {
        const struct view_object *stored;
        enum view_kind kind;
        void *msg;

        if (!view_change_object(txn->changes[i], &kind, &msg) || kind == VIEW_TASK)
            continue;
        stored = view_object(s->view, view_meta(msg)->key);
        view_meta(msg)->version = index;
        view_meta(msg)->updated_ns = txn->now_ns;
        view_meta(msg)->created_ns =
            stored != NULL ? view_meta(stored->msg)->created_ns : txn->now_ns;
    }
}

static int write_change(struct store *s, struct rows *r, const Swarm__V1__Change *c)
{
    const struct view_object *o;
    enum view_kind kind;
    void *msg;

    if (c->action == SWARM__V1__CHANGE__ACTION__DELETE) {
        o = view_object(s->view, c->key);
        if (o == NULL)
            return SQLITE_DONE;
        return o->kind == VIEW_TASK ? rows_delete_task(r, o->msg) : rows_delete(r, o->kind, c->key);
    }
    if (c->object_case == SWARM__V1__CHANGE__OBJECT_TASK_STATUS) {
        if (c->task_status->status->state <= SWARM__V1__TASK_STATE__TASK_RUNNING ||
            view_status_is_late(s->view, c))
            return SQLITE_DONE;
        return rows_end_task(r, view_task(s->view, c->task_status->task)->t);
    }
    if (!view_change_object(c, &kind, &msg))
        return SQLITE_DONE;
    if (kind != VIEW_TASK)
        return rows_write(r, kind, msg, c->action == SWARM__V1__CHANGE__ACTION__CREATE);
    if (c->action == SWARM__V1__CHANGE__ACTION__CREATE)
        return rows_create_task(r, s->view, msg);
    return rows_update_task(r, view_task(s->view, view_meta(msg)->key)->t, msg);
}

/* Return: 0; 1 when a constraint refused it (@result filled, nothing written); < 0 fatal. */
static int write_rows(struct store *s, const Swarm__V1__Transaction *txn, struct sw_err *result,
                      struct sw_err *err)
{
    SW_CLEANUP(rows_fini) struct rows r = { .db = s->db, .st = &s->st, .what = "object" };
    int rc = rows_step(s->st.begin);

    if (rc != SQLITE_DONE)
        return failed(s, err, "begin");
    for (size_t i = 0; rc == SQLITE_DONE && i < txn->n_changes; i++)
        rc = write_change(s, &r, txn->changes[i]);
    if (rc == SQLITE_DONE)
        rc = rows_step(s->st.commit);
    if (rc == SQLITE_DONE)
        return 0;
    if ((rc & 0xff) == SQLITE_CONSTRAINT) {
        (void)sw_err_set(result, SW_E_CONFLICT, "%s is already in use", r.what);
        if (rows_step(s->st.rollback) != SQLITE_DONE)
            return failed(s, err, "rollback");
        return 1;
    }
    (void)sw_err_set(err, SW_E_INTERNAL, "store: write: %s", sqlite3_errstr(rc));
    (void)rows_step(s->st.rollback);
    return err->code;
}

int store_leap(struct store *s, uint64_t gap, struct sw_err *err)
{
    if (store_is_applying(s))
        return sw_err_set(err, SW_E_INTERNAL, "store: a log entry is partly applied");
    view_set_position(s->view, view_index(s->view) + gap, view_next_key(s->view) + gap);
    return 0;
}

static int out_of_memory(uint64_t index, struct sw_err *err)
{
    return sw_err_set(err, -ENOMEM, "store: apply entry %llu", (unsigned long long)index);
}

/* Decides whether the entry applies and writes its rows. If it does, it becomes s->pending. */
static int accept_entry(struct store *s, uint64_t index, const void *data, size_t len,
                        struct sw_err *result, struct sw_err *err)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Transaction *txn = NULL;
    int r = pb_unpack_exact(&swarm__v1__transaction__descriptor, data, len, &txn, result);

    if (r == 0)
        r = patch_restore(s->view, txn, result);
    if (r == -ENOMEM) /* the others apply it: going on without it would part from them */
        return out_of_memory(index, err);
    if (r < 0 || view_check(s->view, txn, result) < 0)
        return 0;
    view_expand(s->view, txn);
    stamp(s, txn, index);
    r = write_rows(s, txn, result, err);
    if (r != 0)
        return r < 0 ? r : 0;
    s->pending = sw_steal(txn);
    s->pending_index = index;
    return 0;
}

bool store_is_applying(const struct store *s)
{
    return s->pending != NULL;
}

int store_apply_step(struct store *s, uint64_t index, const void *data, size_t len,
                     struct sw_err *result, struct sw_err *err)
{
    int r;

    result->code = 0;
    result->msg[0] = '\0';
    if (index <= view_index(s->view))
        return 0;
    if (s->pending == NULL && accept_entry(s, index, data, len, result, err) < 0)
        return err->code;
    if (s->pending == NULL) {
        view_set_position(s->view, index, 0); /* refused */
        return 0;
    }
    assert(index == s->pending_index);
    r = view_detach_tasks(s->view, s->pending, index, STORE_STEP_TASKS);
    if (r > 0)
        return STORE_AGAIN;
    if (r == 0)
        r = view_apply(s->view, s->pending, index);
    pb_free(sw_steal(s->pending));
    if (r < 0)
        return out_of_memory(index, err);
#ifdef SWARM_STORE_VERIFY
    return store_verify(s, err);
#else
    return 0;
#endif
}

int store_apply(struct store *s, uint64_t index, const void *data, size_t len,
                struct sw_err *result, struct sw_err *err)
{
    int r;

    do
        r = store_apply_step(s, index, data, len, result, err);
    while (r == STORE_AGAIN);
    return r;
}

static int verify_objects(struct store *s, enum view_kind kind, struct sw_err *err)
{
    const struct sw_list *head = view_list(s->view, kind);
    const struct sw_list *l = head->next;
    sqlite3_stmt *stmt = NULL;
    int r = schema_select_objects(s->db, kind, &stmt, err);

    while (r == 0 && sqlite3_step(stmt) == SQLITE_ROW) {
        SW_CLEANUP(pb_free_ptr) void *msg = NULL;
        const void *viewed = l != head ? sw_list_entry(l, struct view_object, link)->msg : NULL;
        const uint64_t version = (uint64_t)sqlite3_column_int64(stmt, 0);

        r = kind != VIEW_RESOURCE ? rows_decode(kind, stmt, &msg, err) : 0;
        if (r == 0 && (viewed == NULL || view_meta(viewed)->version != version ||
                       (msg != NULL && !pb_equal(msg, viewed))))
            r = sw_err_set(err, SW_E_CORRUPT, "%s of version %llu: SQLite and the view differ",
                           view_kind_name(kind), (unsigned long long)version);
        l = l->next;
    }
    (void)sqlite3_finalize(stmt);
    if (r == 0 && l != head)
        r = sw_err_set(err, SW_E_CORRUPT, "the view has a %s that SQLite has not",
                       view_kind_name(kind));
    return r;
}

static int verify_addresses(struct store *s, struct sw_err *err)
{
    sqlite3_stmt *stmt = NULL;
    int r = 0;

    if (sqlite3_prepare_v2(s->db, "SELECT count(*) FROM addrs WHERE owner = ?1", -1, &stmt, NULL) !=
        SQLITE_OK)
        return failed(s, err, "verify");
    sw_list_each(l, view_list(s->view, VIEW_TASK))
    {
        const struct view_object *o = sw_list_entry(l, struct view_object, link);

        (void)sqlite3_bind_int64(stmt, 1, (sqlite3_int64)o->key);
        if (r == 0 && (sqlite3_step(stmt) != SQLITE_ROW ||
                       (size_t)sqlite3_column_int64(stmt, 0) != rows_task_addresses(o->msg)))
            r = sw_err_set(err, SW_E_CORRUPT, "task %llu: SQLite and the view differ in addresses",
                           (unsigned long long)o->key);
        (void)sqlite3_reset(stmt);
    }
    (void)sqlite3_finalize(stmt);
    return r;
}

int store_verify(struct store *s, struct sw_err *err)
{
    int r = 0;

    for (unsigned k = 0; r == 0 && k < VIEW_KINDS && !store_is_applying(s); k++)
        r = k == VIEW_TASK ? verify_addresses(s, err) : verify_objects(s, (enum view_kind)k, err);
    return r;
}
