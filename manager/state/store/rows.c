/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/state/store/rows.h"

#include <string.h>

#include "common/base/alloc.h"
#include "manager/view/status.h"
#include "proto/pb.h"

int rows_step(sqlite3_stmt *s)
{
    int r = sqlite3_step(s);
    int reset = sqlite3_reset(s);

    return r == SQLITE_ROW ? r : (r == SQLITE_DONE ? r : reset);
}

static int bind_message(sqlite3_stmt *s, int at, const void *msg)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf b = SW_BUF_INIT;

    if (pb_pack(msg, &b) < 0)
        return SQLITE_NOMEM;
    return sqlite3_bind_blob64(s, at, b.data != NULL ? b.data : (const uint8_t *)"", b.len,
                               SQLITE_TRANSIENT);
}

static int claim(struct rows *r, sqlite3_stmt *s, uint64_t a, uint64_t b, uint64_t owner,
                 const char *what)
{
    int rc;

    (void)sqlite3_bind_int64(s, 1, (sqlite3_int64)a);
    (void)sqlite3_bind_int64(s, 2, (sqlite3_int64)b);
    if (sqlite3_bind_parameter_count(s) == 3)
        (void)sqlite3_bind_int64(s, 3, (sqlite3_int64)owner);
    rc = rows_step(s);
    if ((rc & 0xff) == SQLITE_CONSTRAINT)
        r->what = what;
    return rc;
}

static int release(sqlite3_stmt *s, uint64_t owner)
{
    (void)sqlite3_bind_int64(s, 1, (sqlite3_int64)owner);
    return rows_step(s);
}

static int claim_addr(struct rows *r, uint64_t network, uint32_t addr, uint64_t owner)
{
    if (addr == 0)
        return SQLITE_DONE;
    return claim(r, r->st->claim_addr, network, addr, owner, "address on a network");
}

static int claims_of_service(struct rows *r, const Swarm__V1__Service *s)
{
    const Swarm__V1__Endpoint *e = s->endpoint;
    int rc = release(r->st->release_addrs, s->meta->key);

    if (rc == SQLITE_DONE)
        rc = release(r->st->release_ports, s->meta->key);
    for (size_t i = 0; e != NULL && rc == SQLITE_DONE && i < e->n_vips; i++)
        rc = claim_addr(r, e->vips[i]->network, e->vips[i]->addr, s->meta->key);
    for (size_t i = 0; e != NULL && rc == SQLITE_DONE && i < e->n_ports; i++) {
        const Swarm__V1__PortConfig *p = e->ports[i];

        /* Ports with a host address may share a number. The allocator keeps them apart. */
        if (p->mode == SWARM__V1__PORT_CONFIG__MODE__INGRESS && p->published != 0 &&
            p->host_ip[0] == '\0')
            rc = claim(r, r->st->claim_port, p->protocol, p->published, s->meta->key,
                       "published port");
    }
    return rc;
}

static int claims_of_node(struct rows *r, const Swarm__V1__Node *n)
{
    int rc = release(r->st->release_addrs, n->meta->key);

    for (size_t i = 0; rc == SQLITE_DONE && i < n->n_network_addrs; i++)
        rc = claim_addr(r, n->network_addrs[i]->network, n->network_addrs[i]->addr, n->meta->key);
    return rc;
}

static int claims_of_network(struct rows *r, const Swarm__V1__Network *n)
{
    int rc = release(r->st->release_addrs, n->meta->key);

    if (rc == SQLITE_DONE)
        rc = release(r->st->release_vni, n->meta->key);
    if (rc == SQLITE_DONE)
        rc = claim_addr(r, n->meta->key, n->gateway, n->meta->key);
    if (rc == SQLITE_DONE && n->vni != 0)
        rc = claim(r, r->st->claim_vni, n->vni, n->meta->key, 0, "VNI");
    return rc;
}

static int claims(struct rows *r, enum view_kind kind, const void *msg)
{
    if (kind == VIEW_SERVICE)
        return claims_of_service(r, msg);
    if (kind == VIEW_NODE)
        return claims_of_node(r, msg);
    if (kind == VIEW_NETWORK)
        return claims_of_network(r, msg);
    return SQLITE_DONE;
}

int rows_write(struct rows *r, enum view_kind kind, const void *msg, bool create)
{
    sqlite3_stmt *s = create ? r->st->insert[kind] : r->st->update[kind];
    const Swarm__V1__Meta *meta = view_meta(msg);
    const Swarm__V1__Annotations *a = view_annotations(kind, msg);
    int rc;

    (void)sqlite3_bind_int64(s, 1, (sqlite3_int64)meta->key);
    (void)sqlite3_bind_blob64(s, 2, meta->id.data, meta->id.len, SQLITE_TRANSIENT);
    (void)sqlite3_bind_int64(s, 3, (sqlite3_int64)meta->version);
    (void)sqlite3_bind_int64(s, 4, (sqlite3_int64)meta->updated_ns);
    rc = sqlite3_bind_text(s, 5, a != NULL ? a->name : "", -1, SQLITE_TRANSIENT);
    if (rc == SQLITE_OK)
        rc = kind == VIEW_RESOURCE ? sqlite3_bind_zeroblob(s, 6, 0) : bind_message(s, 6, msg);
    if (rc == SQLITE_OK)
        rc = rows_step(s);
    (void)sqlite3_clear_bindings(s);
    if ((rc & 0xff) == SQLITE_CONSTRAINT)
        r->what = view_kind_name(kind);
    return rc == SQLITE_DONE ? claims(r, kind, msg) : rc;
}

int rows_delete(struct rows *r, enum view_kind kind, uint64_t key)
{
    int rc;

    (void)sqlite3_bind_int64(r->st->erase[kind], 1, (sqlite3_int64)key);
    rc = rows_step(r->st->erase[kind]);
    if (rc == SQLITE_DONE)
        rc = release(r->st->release_addrs, key);
    if (rc == SQLITE_DONE && kind == VIEW_SERVICE)
        rc = release(r->st->release_ports, key);
    if (rc == SQLITE_DONE && kind == VIEW_NETWORK)
        rc = release(r->st->release_vni, key);
    return rc;
}

/* ---- tasks ----------------------------------------------------------------------------------- */

/* Values of rows.changed. */
#define CHANGED ((void *)1)
#define DELETED ((void *)2)

void rows_fini(struct rows *r)
{
    sw_map_fini(&r->changed);
    sw_map_fini(&r->created);
}

size_t rows_task_addresses(const Swarm__V1__Task *t)
{
    size_t n = 0;

    for (size_t i = 0; i < t->n_networks; i++)
        n += t->networks[i]->addr != 0;
    return n > 0 && !status_ended(t) ? n : 0;
}

static bool same_addresses(const Swarm__V1__Task *a, const Swarm__V1__Task *b)
{
    size_t n = rows_task_addresses(a);

    if (n != rows_task_addresses(b) || (n > 0 && a->n_networks != b->n_networks))
        return false;
    for (size_t i = 0; n > 0 && i < a->n_networks; i++) {
        if (a->networks[i]->network != b->networks[i]->network ||
            a->networks[i]->addr != b->networks[i]->addr)
            return false;
    }
    return true;
}

static int claim_for_task(struct rows *r, const Swarm__V1__Task *t)
{
    int rc = SQLITE_DONE;

    for (size_t i = 0; rc == SQLITE_DONE && !status_ended(t) && i < t->n_networks; i++)
        rc = claim_addr(r, t->networks[i]->network, t->networks[i]->addr, t->meta->key);
    return rc;
}

static int release_for_task(struct rows *r, const Swarm__V1__Task *stored, void *mark)
{
    uint64_t key = stored->meta->key;
    void *earlier = sw_map_get(&r->changed, key);

    if (earlier != DELETED)
        sw_map_set(&r->changed, key, mark);
    if (earlier == NULL && rows_task_addresses(stored) == 0)
        return SQLITE_DONE;
    return release(r->st->release_addrs, key);
}

int rows_create_task(struct rows *r, const struct view *v, const Swarm__V1__Task *t)
{
    const uint8_t *id = t->meta->id.data;
    const struct view_object *other = view_by_binary_id(v, VIEW_TASK, id);
    bool taken = other != NULL && sw_map_get(&r->changed, other->key) != DELETED;
    uint64_t hash = sw_hash_bytes(id, SW_ID_BYTES);
    const uint8_t *earlier;

    /* A duplicate id would violate the UNIQUE constraint in the next snapshot. */
    for (; !taken && (earlier = sw_map_get(&r->created, hash)) != NULL; hash++)
        taken = memcmp(earlier, id, SW_ID_BYTES) == 0;
    if (taken) {
        r->what = view_kind_name(VIEW_TASK);
        return SQLITE_CONSTRAINT;
    }
    sw_map_set(&r->created, hash, t->meta->id.data);
    return claim_for_task(r, t);
}

int rows_update_task(struct rows *r, const Swarm__V1__Task *stored, const Swarm__V1__Task *t)
{
    int rc;

    if (same_addresses(stored, t) && sw_map_get(&r->changed, t->meta->key) == NULL)
        return SQLITE_DONE;
    rc = release_for_task(r, stored, CHANGED);
    return rc == SQLITE_DONE ? claim_for_task(r, t) : rc;
}

int rows_end_task(struct rows *r, const Swarm__V1__Task *stored)
{
    return release_for_task(r, stored, CHANGED);
}

int rows_delete_task(struct rows *r, const Swarm__V1__Task *stored)
{
    return release_for_task(r, stored, DELETED);
}

/* ---- reading --------------------------------------------------------------------------------- */

int rows_decode(enum view_kind kind, sqlite3_stmt *stmt, void **out, struct sw_err *err)
{
    SW_CLEANUP(pb_free_ptr) void *msg = NULL;
    int r = pb_unpack_exact(view_descriptor(kind), sqlite3_column_blob(stmt, 2),
                            (size_t)sqlite3_column_bytes(stmt, 2), &msg, err);

    if (r < 0)
        return r;
    if (view_meta(msg) == NULL)
        return sw_err_set(err, SW_E_CORRUPT, "%s without meta", view_kind_name(kind));
    if (kind == VIEW_TASK && sqlite3_column_type(stmt, 3) != SQLITE_NULL) {
        r = pb_unpack_exact(&swarm__v1__task_status__descriptor, sqlite3_column_blob(stmt, 3),
                            (size_t)sqlite3_column_bytes(stmt, 3),
                            &((Swarm__V1__Task *)msg)->status, err);
        if (r < 0)
            return r;
    }
    view_meta(msg)->version = (uint64_t)sqlite3_column_int64(stmt, 0);
    view_meta(msg)->updated_ns = (uint64_t)sqlite3_column_int64(stmt, 1);
    *out = sw_steal(msg);
    return 0;
}
