/* SPDX-License-Identifier: Apache-2.0
 * replica.c - every change is first staged, which may fail, and then committed, which cannot.
 *
 * An entry is in one of three lists. At the start of a complete copy all entries move from "stable"
 * to "unseen". One that the copy repeats unchanged moves back, and one that differs moves to
 * "staged". The commit thus visits only what was removed or changed. */
#include "agent/net/model/replica.h"

#include <errno.h>
#include <string.h>

#include "agent/net/model/table.h"
#include "common/base/list.h"
#include "common/base/map.h"
#include "proto/pb.h"

enum { WIRE_VARINT = 0, WIRE_BYTES = 2 };

/* Field numbers of network.proto; 0: the message has no such field. */
struct format {
    unsigned key, base_version, version, settings, complete, more; /* of the difference */
    unsigned whole_version;
    struct {
        const ProtobufCMessageDescriptor *entry;
        size_t key_offset; /* of the entry's uint64 key, or of an endpoint's task_id */
        unsigned set, removed, whole;
    } lists[REPLICA_LISTS];
};

static const struct format table_format = {
    .key = 1,
    .base_version = 2,
    .version = 3,
    .settings = 4,
    .complete = 11,
    .more = 12,
    .whole_version = 4,
    .lists = {
        [REPLICA_SERVICES] = { &swarm__v1__network_service__descriptor,
                               offsetof(Swarm__V1__NetworkService, key), 6, 9, 14 },
        [REPLICA_NODES] = { &swarm__v1__network_node__descriptor,
                            offsetof(Swarm__V1__NetworkNode, key), 7, 10, 15 },
        [REPLICA_ENDPOINTS] = { &swarm__v1__network_endpoint__descriptor,
                                offsetof(Swarm__V1__NetworkEndpoint, task_id), 5, 8, 13 },
    },
};

static const struct format keys_format = {
    .base_version = 1,
    .version = 2,
    .settings = 3,
    .complete = 6,
    .more = 7,
    .whole_version = 4,
    .lists[REPLICA_NODES] = { &swarm__v1__data_peer__descriptor,
                              offsetof(Swarm__V1__DataPeer, node), 4, 5, 3 },
};

/* An encoded message. */
struct value {
    size_t len;
    uint8_t bytes[];
};

/* An entry without a value exists only while it is staged or a reader has yet to see its removal. */
struct entry {
    struct sw_list link; /* in stable, unseen or staged; in none if it has no value */
    struct sw_list unread[REPLICA_READERS];
    struct value *value;
    struct value *next; /* while @is_staged; NULL: it is to be removed */
    bool is_staged;
    enum replica_list list;
    uint64_t key;
    char task_id[]; /* the key of an endpoint */
};

enum reader_state { READER_REWOUND, READER_COPYING, READER_FOLLOWING };

struct reader {
    enum reader_state state;
    uint64_t version; /* of its last read */
    struct sw_list unread;
};

struct settings {
    void *message;       /* without entries; NULL: none */
    struct value *value; /* without entries and version */
};

struct replica {
    const struct format *format;
    uint64_t key;
    uint64_t version;
    struct settings settings;
    struct settings next_settings; /* staged */
    bool copying;                  /* a complete copy is unfinished */
    struct sw_map entries[REPLICA_LISTS];
    size_t counts[REPLICA_LISTS]; /* entries with a value */
    struct sw_list stable, unseen, staged;
    struct reader readers[REPLICA_READERS];
};

/* The common form of NetworkTableDiff and DataPlaneKeysDiff. */
struct diff {
    uint64_t base_version, version;
    bool complete, more;
    const void *settings; /* without entries and version; NULL: unchanged */
    struct {
        const void *set; /* array of pointers to messages */
        size_t n_set;
        const void *removed; /* array of uint64_t, or of strings for endpoints */
        size_t n_removed;
    } lists[REPLICA_LISTS];
};

/* ---- values ---------------------------------------------------------------------------------- */

static struct value *value_new(const void *message)
{
    size_t len = protobuf_c_message_get_packed_size(message);
    struct value *v = sw_malloc(sizeof(*v) + len);

    v->len = protobuf_c_message_pack(message, v->bytes);
    return v;
}

static bool value_equal(const struct value *a, const struct value *b)
{
    if (a == NULL || b == NULL)
        return a == b;
    return a->len == b->len && memcmp(a->bytes, b->bytes, a->len) == 0;
}

static void *value_decode(const struct value *v, const ProtobufCMessageDescriptor *type)
{
    return sw_allocated(protobuf_c_message_unpack(type, &pb_allocator, v->len, v->bytes));
}

static void settings_clear(const struct replica *r, struct settings *s)
{
    const Swarm__V1__DataPlaneKeys *keys = r->format == &keys_format ? s->message : NULL;

    for (size_t i = 0; keys != NULL && i < keys->n_epochs; i++)
        if (keys->epochs[i]->secret.len > 0)
            explicit_bzero(keys->epochs[i]->secret.data, keys->epochs[i]->secret.len);
    if (s->value != NULL)
        explicit_bzero(s->value->bytes, s->value->len);
    pb_free(s->message);
    sw_free(s->value);
    *s = (struct settings){ 0 };
}

/* ---- entries --------------------------------------------------------------------------------- */

/* @key points to a uint64_t, or to the string pointer of an endpoint. */
static struct entry *entry_find(const struct replica *r, enum replica_list list, const void *key)
{
    return list == REPLICA_ENDPOINTS ? sw_strmap_get(&r->entries[list], *(const char *const *)key)
                                     : sw_map_get(&r->entries[list], *(const uint64_t *)key);
}

static struct entry *entry_add(struct replica *r, enum replica_list list, const void *key)
{
    const char *task_id = list == REPLICA_ENDPOINTS ? *(const char *const *)key : "";
    size_t size = strlen(task_id) + 1;
    struct entry *e = sw_calloc(1, sizeof(*e) + size);

    e->list = list;
    e->key = list == REPLICA_ENDPOINTS ? 0 : *(const uint64_t *)key;
    memcpy(e->task_id, task_id, size);
    sw_list_init(&e->link);
    for (size_t i = 0; i < REPLICA_READERS; i++)
        sw_list_init(&e->unread[i]);
    if (list == REPLICA_ENDPOINTS)
        sw_strmap_set(&r->entries[list], e->task_id, e);
    else
        sw_map_set(&r->entries[list], e->key, e);
    return e;
}

static void entry_free_if_unused(struct replica *r, struct entry *e)
{
    if (e->value != NULL || e->is_staged)
        return;
    for (size_t i = 0; i < REPLICA_READERS; i++)
        if (!sw_list_empty(&e->unread[i]))
            return;
    if (e->list == REPLICA_ENDPOINTS)
        (void)sw_strmap_del(&r->entries[e->list], e->task_id);
    else
        (void)sw_map_del(&r->entries[e->list], e->key);
    sw_free(e);
}

static void move_to(struct sw_list *head, struct sw_list *l)
{
    sw_list_del(l);
    sw_list_push_back(head, l);
}

/* Append all elements of @from to @to. */
static void move_all_to(struct sw_list *to, struct sw_list *from)
{
    if (sw_list_empty(from))
        return;
    from->next->prev = to->prev;
    to->prev->next = from->next;
    from->prev->next = to;
    to->prev = from->prev;
    sw_list_init(from);
}

/* Give @e, which is in no list, the value @v (owned; NULL: none). */
static void entry_commit(struct replica *r, struct entry *e, struct value *v)
{
    bool changed = !value_equal(e->value, v);

    r->counts[e->list] -= e->value != NULL;
    r->counts[e->list] += v != NULL;
    sw_free(e->value);
    e->value = v;
    e->next = NULL;
    e->is_staged = false;
    if (v != NULL)
        sw_list_push_back(&r->stable, &e->link);
    for (size_t i = 0; changed && i < REPLICA_READERS; i++)
        if (r->readers[i].state != READER_REWOUND)
            move_to(&r->readers[i].unread, &e->unread[i]);
    entry_free_if_unused(r, e);
}

/* ---- changes --------------------------------------------------------------------------------- */

/* Stage the value @v (owned; NULL: removal) for the entry with @key. */
static void stage(struct replica *r, enum replica_list list, const void *key, struct value *v)
{
    struct entry *e = entry_find(r, list, key);

    if (e == NULL && v == NULL)
        return;
    if (e != NULL && !e->is_staged && v != NULL && value_equal(e->value, v)) {
        move_to(&r->stable, &e->link);
        sw_free(v);
        return;
    }
    if (e == NULL)
        e = entry_add(r, list, key);
    sw_free(e->next);
    e->next = v;
    e->is_staged = true;
    move_to(&r->staged, &e->link);
}

static void stage_list(struct replica *r, const struct diff *d, enum replica_list list)
{
    size_t key_size = list == REPLICA_ENDPOINTS ? sizeof(char *) : sizeof(uint64_t);
    const char *const *set = d->lists[list].set;
    const char *removed = d->lists[list].removed;

    for (size_t i = 0; i < d->lists[list].n_removed; i++)
        stage(r, list, removed + i * key_size, NULL);
    for (size_t i = 0; i < d->lists[list].n_set; i++)
        stage(r, list, set[i] + r->format->lists[list].key_offset, value_new(set[i]));
}

static void stage_settings(struct replica *r, const ProtobufCMessage *settings)
{
    struct settings *next = &r->next_settings;

    settings_clear(r, next);
    next->value = value_new(settings);
    next->message = value_decode(next->value, settings->descriptor);
}

static void discard_staged(struct replica *r)
{
    struct sw_list *l;

    while ((l = sw_list_pop_front(&r->staged)) != NULL) {
        struct entry *e = sw_list_entry(l, struct entry, link);

        sw_free(sw_steal(e->next));
        e->is_staged = false;
        if (e->value != NULL)
            sw_list_push_back(&r->stable, l);
        entry_free_if_unused(r, e);
    }
    move_all_to(&r->stable, &r->unseen);
    settings_clear(r, &r->next_settings);
    r->copying = false;
}

static void commit(struct replica *r, uint64_t version)
{
    struct sw_list *l;

    if (r->next_settings.value != NULL && !value_equal(r->next_settings.value, r->settings.value)) {
        settings_clear(r, &r->settings);
        r->settings = r->next_settings;
        r->next_settings = (struct settings){ 0 };
        for (enum replica_reader i = 0; i < REPLICA_READERS; i++)
            replica_rewind(r, i);
    }
    settings_clear(r, &r->next_settings);
    while ((l = sw_list_pop_front(&r->unseen)) != NULL)
        entry_commit(r, sw_list_entry(l, struct entry, link), NULL);
    while ((l = sw_list_pop_front(&r->staged)) != NULL) {
        struct entry *e = sw_list_entry(l, struct entry, link);

        entry_commit(r, e, e->next);
    }
    r->copying = false;
    r->version = version;
    if (r->format == &keys_format)
        ((Swarm__V1__DataPlaneKeys *)r->settings.message)->version = version;
    else
        ((Swarm__V1__NetworkTable *)r->settings.message)->version = version;
}

static int check_sequence(const struct replica *r, const struct diff *d, struct sw_err *err)
{
    if (d->complete && d->settings == NULL)
        return sw_err_set(err, SW_E_INVALID, "a complete copy has no settings");
    if (d->complete || r->copying)
        return 0;
    if (d->more || r->settings.message == NULL)
        return sw_err_set(err, SW_E_CONFLICT, "the beginning of the complete copy is missing");
    if (d->base_version != r->version)
        return sw_err_set(err, SW_E_CONFLICT, "the difference is for version %llu, not %llu",
                          (unsigned long long)d->base_version, (unsigned long long)r->version);
    return 0;
}

/* Apply @d, which has been checked. */
static void apply(struct replica *r, const struct diff *d)
{
    if (d->complete) {
        discard_staged(r);
        move_all_to(&r->unseen, &r->stable);
        r->copying = true;
    }
    if (d->settings != NULL)
        stage_settings(r, d->settings);
    for (enum replica_list i = 0; i < REPLICA_LISTS; i++)
        stage_list(r, d, i);
    if (!d->more)
        commit(r, d->version);
}

/* The stored entries were checked against the subnets of @old, so those must remain. */
static bool subnets_remain(const Swarm__V1__NetworkTable *old, const Swarm__V1__NetworkTable *new)
{
    if (old->subnet != new->subnet || old->subnet_len != new->subnet_len ||
        old->n_more_subnets > new->n_more_subnets)
        return false;
    for (size_t i = 0; i < old->n_more_subnets; i++)
        if (old->more_subnets[i]->addr != new->more_subnets[i]->addr ||
            old->more_subnets[i]->len != new->more_subnets[i]->len)
            return false;
    return true;
}

int replica_apply_table(struct replica *r, const Swarm__V1__NetworkTableDiff *d, struct sw_err *err)
{
    const Swarm__V1__NetworkTable *before =
        r->copying ? r->next_settings.message : r->settings.message;
    Swarm__V1__NetworkTable settings;
    struct diff diff = {
        .base_version = d->base_version,
        .version = d->version,
        .complete = d->complete,
        .more = d->more,
        .lists = {
            [REPLICA_SERVICES] = { d->services, d->n_services, d->removed_services,
                                   d->n_removed_services },
            [REPLICA_NODES] = { d->nodes, d->n_nodes, d->removed_nodes, d->n_removed_nodes },
            [REPLICA_ENDPOINTS] = { d->endpoints, d->n_endpoints, d->removed_endpoints,
                                    d->n_removed_endpoints },
        },
    };
    int result;

    if (d->settings != NULL) {
        settings = *d->settings;
        settings.key = r->key;
        settings.version = 0;
        settings.n_endpoints = settings.n_services = settings.n_nodes = 0;
        diff.settings = &settings;
    }
    result = check_sequence(r, &diff, err);
    if (result == 0 && !d->complete && d->settings != NULL && !subnets_remain(before, &settings))
        result = sw_err_set(err, SW_E_CONFLICT, "only a complete copy can change a subnet");
    if (result == 0)
        result = table_check_diff(d->settings != NULL ? &settings : before, d, err);
    if (result == 0)
        apply(r, &diff);
    else
        discard_staged(r);
    return result;
}

int replica_apply_keys(struct replica *r, const Swarm__V1__DataPlaneKeysDiff *d, struct sw_err *err)
{
    Swarm__V1__DataPlaneKeys settings;
    struct diff diff = {
        .base_version = d->base_version,
        .version = d->version,
        .complete = d->complete,
        .more = d->more,
        .lists[REPLICA_NODES] = { d->peers, d->n_peers, d->removed_peers, d->n_removed_peers },
    };
    int result;

    if (d->settings != NULL) {
        settings = *d->settings;
        settings.version = 0;
        settings.n_peers = 0;
        diff.settings = &settings;
    }
    result = check_sequence(r, &diff, err);
    if (result == 0)
        apply(r, &diff);
    else
        discard_staged(r);
    return result;
}

/* ---- lifetime and lookups -------------------------------------------------------------------- */

static struct replica *replica_new(const struct format *format, uint64_t key)
{
    struct replica *r = sw_calloc(1, sizeof(*r));

    r->format = format;
    r->key = key;
    for (size_t i = 0; i < REPLICA_READERS; i++)
        sw_list_init(&r->readers[i].unread);
    sw_list_init(&r->stable);
    sw_list_init(&r->unseen);
    sw_list_init(&r->staged);
    return r;
}

struct replica *replica_new_table(uint64_t key)
{
    return replica_new(&table_format, key);
}

struct replica *replica_new_keys(void)
{
    return replica_new(&keys_format, 0);
}

void replica_free(struct replica *r)
{
    if (r == NULL)
        return;
    for (size_t i = 0; i < REPLICA_LISTS; i++) {
        struct entry *e;

        for (size_t it = 0; (e = sw_map_next(&r->entries[i], &it)) != NULL;) {
            sw_free(e->value);
            sw_free(e->next);
            sw_free(e);
        }
        sw_map_fini(&r->entries[i]);
    }
    settings_clear(r, &r->settings);
    settings_clear(r, &r->next_settings);
    sw_free(r);
}

void *replica_settings(const struct replica *r)
{
    return r->settings.message;
}

size_t replica_count(const struct replica *r, enum replica_list list)
{
    return r->counts[list];
}

Swarm__V1__NetworkEndpoint *replica_endpoint(const struct replica *r, const char *task_id)
{
    const struct entry *e = entry_find(r, REPLICA_ENDPOINTS, &task_id);

    if (e == NULL || e->value == NULL)
        return NULL;
    return value_decode(e->value, &swarm__v1__network_endpoint__descriptor);
}

Swarm__V1__DataPeer *replica_peer(const struct replica *r, uint64_t node)
{
    const struct entry *e = entry_find(r, REPLICA_NODES, &node);

    if (e == NULL || e->value == NULL)
        return NULL;
    return value_decode(e->value, &swarm__v1__data_peer__descriptor);
}

void replica_each(const struct replica *r, enum replica_list list,
                  void (*visit)(void *arg, const void *entry), void *arg)
{
    const struct entry *e;

    for (size_t it = 0; (e = sw_map_next(&r->entries[list], &it)) != NULL;) {
        void *message;

        if (e->value == NULL)
            continue;
        message = value_decode(e->value, r->format->lists[list].entry);
        visit(arg, message);
        pb_free(message);
    }
}

/* ---- encoding -------------------------------------------------------------------------------- */

/* Append a field's tag and a varint, which is its value or its length. */
static void put_field(struct sw_buf *out, unsigned field, unsigned wire_type, uint64_t n)
{
    uint8_t bytes[11] = { (uint8_t)(field << 3 | wire_type) }; /* all field numbers are below 16 */
    size_t len = 1;

    for (; n >= 0x80; n >>= 7)
        bytes[len++] = (uint8_t)(n | 0x80);
    bytes[len++] = (uint8_t)n;
    sw_buf_add(out, bytes, len);
}

static void put_bytes(struct sw_buf *out, unsigned field, const void *bytes, size_t len)
{
    put_field(out, field, WIRE_BYTES, len);
    sw_buf_add(out, bytes, len);
}

static void put_change(const struct format *f, const struct entry *e, struct sw_buf *out)
{
    if (e->value != NULL)
        put_bytes(out, f->lists[e->list].set, e->value->bytes, e->value->len);
    else if (e->list == REPLICA_ENDPOINTS)
        put_bytes(out, f->lists[e->list].removed, e->task_id, strlen(e->task_id));
    else
        put_field(out, f->lists[e->list].removed, WIRE_VARINT, e->key);
}

int replica_encode(const struct replica *r, struct sw_buf *out)
{
    for (size_t i = 0; i < REPLICA_LISTS; i++) {
        const struct entry *e;

        for (size_t it = 0; (e = sw_map_next(&r->entries[i], &it)) != NULL;)
            if (e->value != NULL)
                put_bytes(out, r->format->lists[i].whole, e->value->bytes, e->value->len);
    }
    put_field(out, r->format->whole_version, WIRE_VARINT, r->version);
    /* The settings come last, so that growing the buffer leaves no copy of a secret behind. */
    sw_buf_add(out, r->settings.value->bytes, r->settings.value->len);
    return sw_buf_failed(out) ? -ENOMEM : 0;
}

/* ---- readers --------------------------------------------------------------------------------- */

/* Return: the reader's oldest unread entry, which is then read; NULL if there is none. */
static struct entry *take_unread(struct replica *r, enum replica_reader reader)
{
    struct sw_list *l = sw_list_pop_front(&r->readers[reader].unread);

    if (l == NULL)
        return NULL;
    return (struct entry *)(void *)((char *)(l - reader) - offsetof(struct entry, unread));
}

/* Services come first, because a service that follows its endpoints changes the DNS names of all
 * of them at once. */
static void mark_all_unread(struct replica *r, enum replica_reader reader)
{
    for (size_t i = 0; i < REPLICA_LISTS; i++) {
        struct entry *e;

        for (size_t it = 0; (e = sw_map_next(&r->entries[i], &it)) != NULL;)
            if (e->value != NULL)
                sw_list_push_back(&r->readers[reader].unread, &e->unread[reader]);
    }
}

bool replica_is_rewound(const struct replica *r, enum replica_reader reader)
{
    return r->readers[reader].state == READER_REWOUND;
}

bool replica_has_unread(const struct replica *r, enum replica_reader reader)
{
    return r->settings.message != NULL &&
           (replica_is_rewound(r, reader) || !sw_list_empty(&r->readers[reader].unread));
}

int replica_read(struct replica *r, enum replica_reader reader, size_t max, struct sw_buf *out)
{
    const struct format *f = r->format;
    struct reader *state = &r->readers[reader];
    bool complete = state->state == READER_REWOUND;
    struct entry *e;

    if (complete) {
        mark_all_unread(r, reader);
        state->state = READER_COPYING;
    }
    for (size_t n = 0; n < max && (e = take_unread(r, reader)) != NULL; n++) {
        put_change(f, e, out);
        entry_free_if_unused(r, e);
    }
    if (sw_list_empty(&state->unread))
        state->state = READER_FOLLOWING;
    if (f->key != 0)
        put_field(out, f->key, WIRE_VARINT, r->key);
    put_field(out, f->base_version, WIRE_VARINT, state->version);
    put_field(out, f->version, WIRE_VARINT, r->version);
    state->version = r->version;
    if (state->state == READER_COPYING)
        put_field(out, f->more, WIRE_VARINT, 1);
    if (complete) {
        put_field(out, f->complete, WIRE_VARINT, 1);
        put_bytes(out, f->settings, r->settings.value->bytes, r->settings.value->len);
    }
    if (!sw_buf_failed(out))
        return 0;
    replica_rewind(r, reader);
    return -ENOMEM;
}

void replica_rewind(struct replica *r, enum replica_reader reader)
{
    struct entry *e;

    while ((e = take_unread(r, reader)) != NULL)
        entry_free_if_unused(r, e);
    r->readers[reader].state = READER_REWOUND;
}

void replica_skip(struct replica *r, enum replica_reader reader)
{
    replica_rewind(r, reader);
    r->readers[reader].state = READER_FOLLOWING;
    r->readers[reader].version = r->version;
}
