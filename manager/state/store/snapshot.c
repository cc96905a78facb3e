/* SPDX-License-Identifier: Apache-2.0
 * snapshot.c - see snapshot.h.
 *
 * How it works: the store's database is copied on write (memfile.h), and the worker adds the tasks
 * and the data of the resources to that copy. The steps go through each of these kinds in order of
 * keys, and encode the objects whose version is not newer than the snapshot. If one changes or is
 * deleted before its turn, an observer encodes what it was until then. So each is encoded exactly
 * once. */
#include "manager/state/store/snapshot.h"

#include <errno.h>
#include <string.h>

#include "common/base/alloc.h"
#include "manager/state/store/memfile.h"
#include "manager/state/store/rows.h"
#include "manager/state/store/store_private.h"

#define STEP_BYTES ((size_t)1 << 20)
#define GROUP_ROWS 32 /* in one INSERT; starting a statement costs about as much as adding a row */

/* In a batch, followed by the id, the object without the status of a task, and that status. */
struct record {
    uint64_t key;
    uint64_t version;
    uint64_t updated_ns;
    size_t id_len;
    size_t data_len;
    size_t status_len;
    bool has_status;
};

struct source {
    enum view_kind kind;
    uint64_t last_key;       /* the loop's; objects up to this key have had their turn */
    struct sw_buf collected; /* the loop's */
    struct sw_buf batch;     /* the worker's */
};

struct store_snapshot {
    struct source tasks, resources;

    /* The loop's. */
    struct view *view;
    struct view_observer observer;
    bool replaced; /* the view was restored from another snapshot */

    /* The worker's during store_snapshot_work(). */
    uint64_t index;
    uint64_t next_key;
    bool last_batch;
    struct memfile base;
    sqlite3 *db;
    sqlite3_stmt *insert_one;
    sqlite3_stmt *insert_group;
    sqlite3_stmt *fill_resource;
    uint8_t *data;
    size_t len;
};

static void encode(const struct store_snapshot *snap, struct source *from, const void *msg)
{
    const Swarm__V1__Meta *meta = view_meta(msg);
    const Swarm__V1__Task *t = from->kind == VIEW_TASK ? msg : NULL;
    struct record r = { .key = meta->key,
                        .version = meta->version,
                        .updated_ns = meta->updated_ns,
                        .id_len = meta->id.len,
                        .has_status = t != NULL && t->status != NULL };
    Swarm__V1__Task bare;
    size_t size;
    uint8_t *p;

    if (r.version > snap->index)
        return;
    if (t != NULL) {
        bare = *t;
        bare.status = NULL;
        msg = &bare;
    }
    r.data_len = protobuf_c_message_get_packed_size(msg);
    r.status_len = r.has_status ? protobuf_c_message_get_packed_size(&t->status->base) : 0;
    size = sizeof(r) + r.id_len + r.data_len + r.status_len;
    p = sw_buf_reserve(&from->collected, size);
    if (p == NULL)
        return; /* the next step sees that the buffer has failed */
    p = mempcpy(p, &r, sizeof(r));
    if (r.id_len > 0)
        p = mempcpy(p, meta->id.data, r.id_len);
    p += protobuf_c_message_pack(msg, p);
    if (r.has_status)
        (void)protobuf_c_message_pack(&t->status->base, p);
    sw_buf_commit(&from->collected, size);
}

static void on_change(void *arg, const struct view *v, const struct view_change *c)
{
    struct store_snapshot *snap = arg;
    struct source *from = c->kind == VIEW_TASK ? &snap->tasks : &snap->resources;

    (void)v;
    if (c->kind == from->kind && c->before != NULL && c->key > from->last_key)
        encode(snap, from, c->before);
}

static void on_reset(void *arg, const struct view *v)
{
    struct store_snapshot *snap = arg;

    (void)v;
    snap->replaced = true;
    view_unobserve(&snap->observer);
}

int store_snapshot_begin(struct store_snapshot **out, struct store *s, struct sw_err *err)
{
    struct store_snapshot *snap;

    if (store_is_applying(s))
        return sw_err_set(err, SW_E_UNAVAILABLE, "a log entry is partly applied");
    snap = sw_try_calloc(1, sizeof(*snap));
    if (snap == NULL || memfile_copy(s->db, &snap->base) < 0) {
        sw_free(snap);
        return sw_err_set(err, -ENOMEM, "take a snapshot");
    }
    snap->tasks.kind = VIEW_TASK;
    snap->resources.kind = VIEW_RESOURCE;
    snap->view = s->view;
    snap->index = view_index(s->view);
    snap->next_key = view_next_key(s->view);
    snap->observer =
        (struct view_observer){ .on_change = on_change, .on_reset = on_reset, .arg = snap };
    view_observe(s->view, &snap->observer);
    *out = snap;
    return 0;
}

/* Return: true when no object is left. */
static bool collect(const struct store_snapshot *snap, struct source *from)
{
    const struct sw_list *head = view_list(snap->view, from->kind);
    const struct view_object *first = view_after(snap->view, from->kind, from->last_key);
    size_t max_bytes = from->collected.len + STEP_BYTES;
    size_t n = 0;

    for (const struct sw_list *l = first != NULL ? &first->link : head; l != head; l = l->next) {
        const struct view_object *o = sw_list_entry(l, struct view_object, link);

        if (o->key >= snap->next_key)
            break;
        if (n++ == STORE_SNAPSHOT_STEP_TASKS || from->collected.len >= max_bytes)
            return false;
        encode(snap, from, o->msg);
        from->last_key = o->key;
    }
    return true;
}

static void hand_over(struct source *from)
{
    const struct sw_buf empty = from->batch;

    from->batch = from->collected;
    from->collected = empty;
}

int store_snapshot_step(struct store_snapshot *snap, struct sw_err *err)
{
    if (snap->last_batch)
        return 0;
    if (snap->replaced)
        return sw_err_set(err, SW_E_UNAVAILABLE, "the state was replaced by the leader's snapshot");
    snap->last_batch = collect(snap, &snap->resources) && collect(snap, &snap->tasks);
    if (snap->last_batch)
        view_unobserve(&snap->observer);
    if (sw_buf_failed(&snap->tasks.collected) || sw_buf_failed(&snap->resources.collected))
        return sw_err_set(err, -ENOMEM, "take a snapshot");
    hand_over(&snap->tasks);
    hand_over(&snap->resources);
    return 1;
}

/* ---- the worker's part; these functions return SQLite result codes --------------------------- */

/* OR FAIL needs no statement journal. A failure discards the whole snapshot anyway. */
static int prepare_insert(sqlite3 *db, size_t rows, sqlite3_stmt **out)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf sql = SW_BUF_INIT;

    sw_buf_puts(&sql, "INSERT OR FAIL INTO tasks VALUES");
    for (size_t i = 0; i < rows; i++)
        sw_buf_printf(&sql, "%s(?, ?, ?, ?, '', ?, ?)", i > 0 ? "," : "");
    return sw_buf_failed(&sql) ? SQLITE_NOMEM
                               : sqlite3_prepare_v2(db, sw_buf_str(&sql), -1, out, NULL);
}

static int open_database(struct store_snapshot *snap)
{
    sqlite3_int64 limit = (sqlite3_int64)STORE_SNAPSHOT_MAX_MIB << 20;
    sqlite3_int64 size = (sqlite3_int64)snap->base.size;
    uint8_t *copy;
    int rc = size <= limit ? memfile_open(&snap->db) : SQLITE_FULL;

    if (rc != SQLITE_OK)
        return rc;
    copy = sqlite3_malloc64(snap->base.size);
    if (copy == NULL)
        return SQLITE_NOMEM;
    memfile_read(&snap->base, 0, copy, snap->base.size);
    memfile_fini(&snap->base);
    /* The copy belongs to SQLite from here on, also on failure. */
    rc = sqlite3_deserialize(snap->db, "main", copy, size, size,
                             SQLITE_DESERIALIZE_FREEONCLOSE | SQLITE_DESERIALIZE_RESIZEABLE);
    if (rc == SQLITE_OK)
        rc = sqlite3_file_control(snap->db, "main", SQLITE_FCNTL_SIZE_LIMIT, &limit);
    if (rc == SQLITE_OK)
        rc = sqlite3_exec(snap->db, "PRAGMA journal_mode = OFF; BEGIN", NULL, NULL, NULL);
    if (rc == SQLITE_OK)
        rc = prepare_insert(snap->db, 1, &snap->insert_one);
    if (rc == SQLITE_OK)
        rc = prepare_insert(snap->db, GROUP_ROWS, &snap->insert_group);
    if (rc == SQLITE_OK) /* it uses two of the parameters of bind_record() */
        rc = sqlite3_prepare_v2(snap->db, "UPDATE OR FAIL resources SET data = ?5 WHERE key = ?1",
                                -1, &snap->fill_resource, NULL);
    return rc;
}

/* Binds the record at @p to row number @row of @s. Return: its size in bytes. */
static size_t bind_record(sqlite3_stmt *s, int row, const uint8_t *p)
{
    const uint8_t *id = p + sizeof(struct record);
    int first = 1 + 6 * row;
    struct record r;

    memcpy(&r, p, sizeof(r));
    (void)sqlite3_bind_int64(s, first, (sqlite3_int64)r.key);
    (void)sqlite3_bind_blob64(s, first + 1, id, r.id_len, SQLITE_STATIC);
    (void)sqlite3_bind_int64(s, first + 2, (sqlite3_int64)r.version);
    (void)sqlite3_bind_int64(s, first + 3, (sqlite3_int64)r.updated_ns);
    (void)sqlite3_bind_blob64(s, first + 4, id + r.id_len, r.data_len, SQLITE_STATIC);
    (void)sqlite3_bind_blob64(s, first + 5, r.has_status ? id + r.id_len + r.data_len : NULL,
                              r.status_len, SQLITE_STATIC);
    return sizeof(r) + r.id_len + r.data_len + r.status_len;
}

/* Inserts the records from the offset *@at, @rows at a time, until fewer than that are left. */
static int insert_rows(const struct sw_buf *batch, size_t *at, sqlite3_stmt *s, int rows)
{
    for (;;) {
        size_t next = *at;
        int rc;

        for (int row = 0; row < rows; row++) {
            if (next == batch->len)
                return SQLITE_OK;
            next += bind_record(s, row, batch->data + next);
        }
        rc = rows_step(s);
        if (rc != SQLITE_DONE)
            return rc;
        *at = next;
    }
}

static int insert_batch(struct store_snapshot *snap)
{
    size_t at = 0;
    int rc = insert_rows(&snap->tasks.batch, &at, snap->insert_group, GROUP_ROWS);

    if (rc == SQLITE_OK)
        rc = insert_rows(&snap->tasks.batch, &at, snap->insert_one, 1);
    if (rc == SQLITE_OK)
        rc = insert_rows(&snap->resources.batch, &(size_t){ 0 }, snap->fill_resource, 1);
    sw_buf_clear(&snap->tasks.batch);
    sw_buf_clear(&snap->resources.batch);
    return rc;
}

static int finish(struct store_snapshot *snap)
{
    sqlite3_int64 size = 0;
    char sql[192];
    int rc;

    (void)sqlite3_snprintf(sizeof(sql), sql,
                           "UPDATE position SET idx = %lld, next_key = %lld; COMMIT",
                           (long long)snap->index, (long long)snap->next_key);
    rc = sqlite3_exec(snap->db, sql, NULL, NULL, NULL);
    if (rc != SQLITE_OK)
        return rc;
    snap->data = sqlite3_serialize(snap->db, "main", &size, SQLITE_SERIALIZE_NOCOPY);
    snap->len = (size_t)size;
    (void)sqlite3_db_release_memory(snap->db);
    return snap->data != NULL ? SQLITE_OK : SQLITE_NOMEM;
}

int store_snapshot_work(struct store_snapshot *snap, struct sw_err *err)
{
    int rc = snap->db == NULL ? open_database(snap) : SQLITE_OK;

    if (rc == SQLITE_OK)
        rc = insert_batch(snap);
    if (rc == SQLITE_OK && snap->last_batch)
        rc = finish(snap);
    if (rc == SQLITE_OK)
        return 0;
    if (rc == SQLITE_FULL)
        return sw_err_set(err, -EFBIG,
                          "the cluster state exceeds the limit of %d MiB for a snapshot: remove "
                          "services, or lower --task-history-limit",
                          STORE_SNAPSHOT_MAX_MIB);
    return sw_err_set(err, rc == SQLITE_NOMEM ? -ENOMEM : SW_E_INTERNAL, "take a snapshot: %s",
                      sqlite3_errstr(rc));
}

uint8_t *store_snapshot_data(const struct store_snapshot *snap, size_t *len)
{
    *len = snap->len;
    return snap->data;
}

void store_snapshot_free(struct store_snapshot *snap)
{
    if (snap == NULL)
        return;
    view_unobserve(&snap->observer);
    sw_buf_fini(&snap->tasks.collected);
    sw_buf_fini(&snap->tasks.batch);
    sw_buf_fini(&snap->resources.collected);
    sw_buf_fini(&snap->resources.batch);
    memfile_fini(&snap->base);
    (void)sqlite3_finalize(snap->insert_one);
    (void)sqlite3_finalize(snap->insert_group);
    (void)sqlite3_finalize(snap->fill_resource);
    (void)sqlite3_close(snap->db);
    sw_free(snap);
}
