/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/view/view.h"

#include <assert.h>
#include <ctype.h>
#include <errno.h>
#include <string.h>
#include <strings.h>

#include "common/base/alloc.h"
#include "manager/view/job/one_off.h"
#include "manager/view/revision.h"
#include "manager/view/view_private.h"
#include "proto/pb.h"

struct view *view_new(void)
{
    struct view *v = sw_try_calloc(1, sizeof(*v));

    if (v == NULL)
        return NULL;
    for (unsigned k = 0; k < VIEW_KINDS; k++)
        sw_list_init(&v->objects[k]);
    sw_list_init(&v->managers);
    sw_list_init(&v->observers);
    sw_list_init(&v->cursors);
    v->next_key = 1;
    return v;
}

static void *allocation_of(struct view_object *o)
{
    switch (o->kind) {
    case VIEW_SERVICE:
        return sw_container_of(o, struct object_service, o);
    case VIEW_NODE:
        return sw_container_of(o, struct object_node, o);
    case VIEW_TASK:
        return sw_container_of(o, struct object_task, o);
    case VIEW_CLUSTER:
    case VIEW_NETWORK:
    case VIEW_SECRET:
    case VIEW_CONFIG:
    case VIEW_VOLUME:
    case VIEW_IMAGE_NAME:
    case VIEW_RESOURCE:
    case VIEW_KINDS:
        break;
    }
    return o;
}

static void free_object(struct view_object *o)
{
    if (o->kind == VIEW_SERVICE)
        sorted_fini(&sw_container_of(o, struct object_service, o)->samples);
    if (o->kind == VIEW_NODE)
        sorted_fini(&sw_container_of(o, struct object_node, o)->samples);
    sw_free(allocation_of(o));
}

void view_free_message(struct view *v, enum view_kind kind, void *msg)
{
    if (kind == VIEW_TASK && msg != NULL)
        view_release_origin(v, msg);
    if (kind == VIEW_RESOURCE)
        pb_free(sw_map_del(&v->payloads, (uintptr_t)msg));
    pb_free(msg);
}

void view_clear(struct view *v)
{
    for (unsigned k = 0; k < VIEW_KINDS; k++) {
        sw_list_each_safe(l, &v->objects[k])
        {
            struct view_object *o = sw_list_entry(l, struct view_object, link);

            view_free_message(v, o->kind, o->msg);
            free_object(o);
        }
        sw_list_init(&v->objects[k]);
        v->counts[k] = 0;
        sorted_fini(&v->in_order[k]);
        sorted_fini(&v->by_id[k]);
        sw_map_fini(&v->by_name[k]);
    }
    sw_map_fini(&v->by_key);
    sw_map_fini(&v->uses);
    sw_map_fini(&v->revision_uses);
    sorted_fini(&v->revisions);
    sorted_fini(&v->resources_by_type);
    sorted_fini(&v->resources_by_name);
    sw_map_fini(&v->payloads);
    sw_map_fini(&v->origins);
    view_clear_node_index(v);
    view_cursors_reset(v);
    v->index = 0;
    v->next_key = 1;
}

/* Makes the neighbours of @head, a copy of the list head @was, refer to it. */
static void relink_head(struct sw_list *head, const struct sw_list *was)
{
    if (head->next == was)
        sw_list_init(head);
    head->next->prev = head;
    head->prev->next = head;
}

/* @copy holds what was at @from. */
static void take_content(struct view *v, struct view copy, const struct view *from)
{
    copy.observers = v->observers;
    copy.cursors = v->cursors;
    *v = copy;
    for (unsigned k = 0; k < VIEW_KINDS; k++)
        relink_head(&v->objects[k], &from->objects[k]);
    relink_head(&v->managers, &from->managers);
}

void view_swap(struct view *a, struct view *b)
{
    struct view first = *a;

    take_content(a, *b, b);
    take_content(b, first, a);
}

void view_free(struct view *v)
{
    if (v == NULL)
        return;
    view_clear(v);
    sw_free(v);
}

/* ---- reading -------------------------------------------------------------------------------- */

struct view_object *view_object(const struct view *v, uint64_t key)
{
    struct view_object *o = sw_map_get(&v->by_key, key);

    return o != NULL ? o : sorted_get(&v->in_order[VIEW_TASK], key);
}

static struct view_object *of_kind(const struct view *v, uint64_t key, enum view_kind kind)
{
    struct view_object *o =
        kind == VIEW_TASK ? sorted_get(&v->in_order[kind], key) : sw_map_get(&v->by_key, key);

    return o != NULL && o->kind == kind ? o : NULL;
}

const Swarm__V1__Cluster *view_cluster(const struct view *v)
{
    if (sw_list_empty(&v->objects[VIEW_CLUSTER]))
        return NULL;
    return sw_list_entry(v->objects[VIEW_CLUSTER].next, struct view_object, link)->msg;
}

struct view_service *view_as_service(const struct view_object *o)
{
    if (o == NULL || o->kind != VIEW_SERVICE)
        return NULL;
    return &sw_container_of(o, struct object_service, o)->svc;
}

struct view_service *view_service_by_name(const struct view *v, const char *name)
{
    return view_as_service(view_by_name(v, VIEW_SERVICE, name));
}

struct view_node *view_as_node(const struct view_object *o)
{
    if (o == NULL || o->kind != VIEW_NODE)
        return NULL;
    return &sw_container_of(o, struct object_node, o)->node;
}

struct view_task *view_as_task(const struct view_object *o)
{
    if (o == NULL || o->kind != VIEW_TASK)
        return NULL;
    return &sw_container_of(o, struct object_task, o)->task;
}

struct view_service *view_service(const struct view *v, uint64_t key)
{
    return view_as_service(of_kind(v, key, VIEW_SERVICE));
}

struct view_node *view_node(const struct view *v, uint64_t key)
{
    return view_as_node(of_kind(v, key, VIEW_NODE));
}

struct view_task *view_task(const struct view *v, uint64_t key)
{
    return view_as_task(of_kind(v, key, VIEW_TASK));
}

const Swarm__V1__Network *view_network(const struct view *v, uint64_t key)
{
    const struct view_object *o = of_kind(v, key, VIEW_NETWORK);

    return o != NULL ? o->msg : NULL;
}

struct sw_list *view_list(const struct view *v, enum view_kind kind)
{
    return (struct sw_list *)(uintptr_t)&v->objects[kind];
}

size_t view_count(const struct view *v, enum view_kind kind)
{
    return v->counts[kind];
}

struct view_object *view_after(const struct view *v, enum view_kind kind, uint64_t key)
{
    struct sorted_position at = sorted_seek(&v->in_order[kind], key + 1);
    const struct sorted_entry *e = sorted_next(&v->in_order[kind], &at);

    return e != NULL && key != UINT64_MAX ? e->value : NULL;
}

/* The key of view.by_id. It sorts like the text of the id. */
static uint64_t id_key(const uint8_t *id, size_t len)
{
    uint64_t key = 0;

    for (size_t i = 0; i < sizeof(key); i++)
        key = key << 8 | (i < len ? id[i] : 0);
    return key;
}

struct view_object *view_by_binary_id(const struct view *v, enum view_kind kind,
                                      const uint8_t id[SW_ID_BYTES])
{
    uint64_t key = id_key(id, SW_ID_BYTES);
    struct sorted_position at = sorted_seek(&v->by_id[kind], key);
    const struct sorted_entry *e;

    while ((e = sorted_next(&v->by_id[kind], &at)) != NULL && e->key == key) {
        struct view_object *o = e->value;
        const ProtobufCBinaryData *has = &view_meta(o->msg)->id;

        if (has->len == SW_ID_BYTES && memcmp(has->data, id, SW_ID_BYTES) == 0)
            return o;
    }
    return NULL;
}

struct view_object *view_by_id(const struct view *v, enum view_kind kind, const char *id)
{
    struct sw_id binary;

    return sw_id_parse(id, &binary) ? view_by_binary_id(v, kind, binary.b) : NULL;
}

/* Sets @key for the id that consists of @prefix and then only @digit.
 * Return: false if that is not a valid id. */
static bool padded_id_key(const char *prefix, char digit, uint64_t *key)
{
    char text[SW_ID_CHARS + 1] = { 0 };
    size_t len = strlen(prefix);
    struct sw_id id;

    if (len > SW_ID_CHARS)
        return false;
    memset(text, digit, SW_ID_CHARS);
    for (size_t i = 0; i < len; i++)
        text[i] = prefix[i];
    if (!sw_id_parse(text, &id))
        return false;
    *key = id_key(id.b, sizeof(id.b));
    return true;
}

/* Counts up to @limit matches, and writes the first @max to @out. Earlier revisions of secrets and
 * configs do not match. */
static size_t match_prefix(const struct view *v, enum view_kind kind, const char *prefix,
                           struct view_object **out, size_t max, size_t limit)
{
    const struct sorted_entry *e;
    struct sorted_position at;
    uint64_t high = UINT64_MAX;
    uint64_t low;
    size_t n = 0;

    if (!padded_id_key(prefix, '0', &low))
        return 0;
    (void)padded_id_key(prefix, 'z', &high);
    at = sorted_seek(&v->by_id[kind], low);
    while (n < limit && (e = sorted_next(&v->by_id[kind], &at)) != NULL && e->key <= high) {
        struct view_object *o = e->value;

        /* Only the ends of the range need a comparison, so tasks are counted without being read. */
        if ((e->key == low || e->key == high) && strncmp(o->id, prefix, strlen(prefix)) != 0)
            continue;
        if (kind != VIEW_TASK && revision_owner(kind, o->msg) != 0)
            continue;
        if (n < max)
            out[n] = o;
        n++;
    }
    return n;
}

size_t view_by_prefix(const struct view *v, enum view_kind kind, const char *prefix,
                      struct view_object **out, size_t max)
{
    return match_prefix(v, kind, prefix, out, max, max);
}

static void lower(char *s)
{
    for (; *s != '\0'; s++)
        *s = (char)tolower((unsigned char)*s);
}

struct view_object *view_by_name(const struct view *v, enum view_kind kind, const char *name)
{
    char key[256];

    if (strlen(name) >= sizeof(key))
        return NULL;
    strcpy(key, name);
    lower(key);
    return sw_strmap_get(&v->by_name[kind], key);
}

int view_find(const struct view *v, enum view_kind kind, const char *what, struct view_object **out,
              struct sw_err *err)
{
    struct view_object *found = view_by_id(v, kind, what);
    size_t len = strlen(what);
    size_t matches = 0;

    if (found == NULL)
        found = view_by_name(v, kind, what);
    if (found == NULL && len > 0 && len < SW_ID_CHARS)
        matches = match_prefix(v, kind, what, &found, 1, SIZE_MAX);
    if (matches > 1)
        return sw_err_set(err, SW_E_INVALID, "%s %s is ambiguous (%zu matches found)",
                          view_kind_name(kind), what, matches);
    if (found == NULL)
        return sw_err_set(err, SW_E_NOT_FOUND, "%s %s not found", view_kind_name(kind), what);
    *out = found;
    return 0;
}

struct view_node *view_node_by_id(const struct view *v, const uint8_t id[SW_ID_BYTES])
{
    return view_as_node(view_by_binary_id(v, VIEW_NODE, id));
}

int64_t view_time(const struct view *v)
{
    return (int64_t)v->time_ns;
}

uint64_t view_index(const struct view *v)
{
    return v->index;
}

uint64_t view_next_key(const struct view *v)
{
    return v->next_key;
}

const Swarm__V1__TaskSpec *view_task_spec(const struct view_task *t,
                                          const Swarm__V1__EndpointSpec **endpoint)
{
    const Swarm__V1__Service *s;

    if (t->service == NULL || one_off_of(t->t) != NULL) {
        const Swarm__V1__TaskOrigin *from = t->t->origin;

        if (endpoint != NULL && from != NULL)
            *endpoint = from->endpoint;
        return from != NULL ? from->spec : NULL;
    }
    s = t->service->s;
    if (t->t->spec_version != s->spec_version) {
        for (size_t i = 0; i < s->n_history; i++) {
            if (s->history[i]->spec_version != t->t->spec_version)
                continue;
            if (endpoint != NULL)
                *endpoint = s->history[i]->endpoint;
            return s->history[i]->task;
        }
    }
    if (s->spec == NULL)
        return NULL;
    if (endpoint != NULL)
        *endpoint = s->spec->endpoint;
    return s->spec->task;
}

/* ---- writing -------------------------------------------------------------------------------- */

/* The size of a struct that ends in a view_object with its name. Short names go into the trailing
 * padding, which would otherwise be wasted on each of a million tasks, whose names are empty. */
static size_t size_with_name(size_t object_at, size_t name_len)
{
    size_t used = offsetof(struct view_object, name) + name_len + 1;

    return object_at + (used > sizeof(struct view_object) ? used : sizeof(struct view_object));
}

static struct view_object *allocate(enum view_kind kind, size_t name_len)
{
    if (kind == VIEW_SERVICE) {
        struct object_service *s =
            sw_try_calloc(1, size_with_name(offsetof(struct object_service, o), name_len));

        if (s == NULL)
            return NULL;
        s->svc.o = &s->o;
        sw_list_init(&s->svc.tasks);
        return &s->o;
    }
    if (kind == VIEW_NODE) {
        struct object_node *n =
            sw_try_calloc(1, size_with_name(offsetof(struct object_node, o), name_len));

        if (n == NULL)
            return NULL;
        n->node.o = &n->o;
        sw_list_init(&n->node.tasks);
        return &n->o;
    }
    if (kind == VIEW_TASK) {
        struct object_task *t =
            sw_try_calloc(1, size_with_name(offsetof(struct object_task, o), name_len));

        if (t == NULL)
            return NULL;
        t->task.o = &t->o;
        sw_list_init(&t->task.of_service);
        sw_list_init(&t->task.of_node);
        return &t->o;
    }
    return sw_try_calloc(1, size_with_name(0, name_len));
}

static const char *name_of(enum view_kind kind, const void *msg)
{
    const Swarm__V1__Annotations *a = view_annotations(kind, msg);

    return a != NULL ? a->name : "";
}

static void set_msg(struct view_object *o, void *msg)
{
    o->msg = msg;
    if (o->kind == VIEW_SERVICE)
        view_as_service(o)->s = msg;
    else if (o->kind == VIEW_NODE)
        view_as_node(o)->n = msg;
    else if (o->kind == VIEW_TASK)
        view_as_task(o)->t = msg;
}

static struct view_object *new_object(enum view_kind kind, void *msg)
{
    const Swarm__V1__Meta *meta = view_meta(msg);
    const char *name = name_of(kind, msg);
    struct view_object *o = allocate(kind, strlen(name));
    struct sw_id id = { 0 };

    if (o == NULL)
        return NULL;
    o->kind = kind;
    o->key = meta->key;
    strcpy(o->name, name);
    lower(o->name);
    if (meta->id.len > 0)
        memcpy(id.b, meta->id.data, SW_MIN(meta->id.len, sizeof(id.b)));
    sw_id_format(&id, o->id);
    sw_list_init(&o->link);
    set_msg(o, msg);
    return o;
}

static uint64_t id_key_of(const void *msg)
{
    return id_key(view_meta(msg)->id.data, view_meta(msg)->id.len);
}

static void remove_from_indexes(struct view *v, struct view_object *o)
{
    if (o->kind != VIEW_TASK)
        (void)sw_map_del(&v->by_key, o->key);
    if (revision_owner(o->kind, o->msg) != 0)
        sorted_remove(&v->revisions, revision_owner(o->kind, o->msg), o);
    if (o->kind == VIEW_RESOURCE)
        view_unindex_resource(v, o);
    sorted_remove(&v->in_order[o->kind], o->key, o);
    sorted_remove(&v->by_id[o->kind], id_key_of(o->msg), o);
    if (o->name[0] != '\0' && sw_strmap_get(&v->by_name[o->kind], o->name) == o)
        (void)sw_strmap_del(&v->by_name[o->kind], o->name);
    sw_list_del(&o->link);
}

static int add_to_indexes(struct view *v, struct view_object *o)
{
    struct view_object *next = view_after(v, o->kind, o->key);
    uint64_t owner = revision_owner(o->kind, o->msg);

    sw_list_push_back(next != NULL ? &next->link : &v->objects[o->kind], &o->link);
    if ((o->kind != VIEW_TASK && sw_map_put(&v->by_key, o->key, o) < 0) ||
        (owner != 0 && sorted_add(&v->revisions, owner, o) < 0) ||
        (o->kind == VIEW_RESOURCE && view_index_resource(v, o) < 0) ||
        sorted_add(&v->in_order[o->kind], o->key, o) < 0 ||
        sorted_add(&v->by_id[o->kind], id_key_of(o->msg), o) < 0)
        return -ENOMEM;
    return o->name[0] != '\0' ? sw_strmap_put(&v->by_name[o->kind], o->name, o) : 0;
}

/* Records what @msg refers to or shares with other objects. */
static int add_references(struct view *v, struct view_object *o, void *msg)
{
    if (o->kind == VIEW_NODE)
        return view_index_node(v, view_as_node(o), msg);
    if (o->kind == VIEW_TASK)
        return view_share_origin(v, msg);
    return o->kind == VIEW_SERVICE ? view_count_uses(v, msg, 1) : 0;
}

int view_add(struct view *v, enum view_kind kind, void *msg, struct view_object **out)
{
    struct view_object *o = new_object(kind, msg);
    struct view_task *t = view_as_task(o);

    if (o == NULL)
        return -ENOMEM;
    if (add_to_indexes(v, o) < 0 || add_references(v, o, msg) < 0) {
        remove_from_indexes(v, o);
        free_object(o);
        return -ENOMEM;
    }
    v->counts[kind]++;
    if (t != NULL) {
        view_link_service(t, view_service(v, t->t->service));
        view_link_node(t, view_node(v, t->t->node));
    }
    if (out != NULL)
        *out = o;
    return 0;
}

/* Takes @o out of the view, but leaves its tasks and its message attached to it. */
static void withdraw(struct view *v, struct view_object *o)
{
    view_cursors_unlink(v, o);
    remove_from_indexes(v, o);
    v->counts[o->kind]--;
    if (o->kind == VIEW_NODE)
        view_unindex_node(v, view_as_node(o));
    if (o->kind == VIEW_SERVICE)
        (void)view_count_uses(v, o->msg, -1);
}

void *view_remove(struct view *v, struct view_object *o)
{
    void *msg = o->msg;
    struct view_task *t = view_as_task(o);

    withdraw(v, o);
    view_move_tasks(o, NULL);
    if (t != NULL) {
        view_link_service(t, NULL);
        view_link_node(t, NULL);
    }
    free_object(o);
    return msg;
}

/* For a change of the name, which is part of the allocation, or of another indexed field. */
static int add_again(struct view *v, struct view_object *o, void *msg)
{
    struct view_object *fresh = NULL;
    int r;

    withdraw(v, o);
    r = view_add(v, o->kind, msg, &fresh);
    view_move_tasks(o, fresh);
    free_object(o);
    return r;
}

static void relink_task(struct view *v, struct view_task *t, const Swarm__V1__Task *next)
{
    if (next->service != t->t->service || (t->node != NULL && next->node != t->t->node))
        view_cursors_unlink(v, t->o);
    if (next->service != t->t->service)
        view_link_service(t, view_service(v, next->service));
    if (next->node != t->t->node)
        view_link_node(t, view_node(v, next->node));
}

int view_replace(struct view *v, struct view_object *o, void *msg, void **old)
{
    /* An update cannot change the id, under which the object is indexed. */
    if (id_key_of(msg) != id_key_of(o->msg)) {
        const ProtobufCBinaryData *id = &view_meta(o->msg)->id;

        pb_set_bytes(&view_meta(msg)->id, id->data, id->len);
    }
    if (o->kind != VIEW_TASK && (strcasecmp(name_of(o->kind, msg), o->name) != 0 ||
                                 revision_owner(o->kind, msg) != revision_owner(o->kind, o->msg))) {
        *old = o->msg;
        return add_again(v, o, msg);
    }
    if (add_references(v, o, msg) < 0)
        return -ENOMEM;
    if (o->kind == VIEW_SERVICE)
        (void)view_count_uses(v, o->msg, -1);
    if (o->kind == VIEW_TASK)
        relink_task(v, view_as_task(o), msg);
    *old = o->msg;
    set_msg(o, msg);
    return 0;
}

/* ---- observers ------------------------------------------------------------------------------ */

void view_observe(struct view *v, struct view_observer *o)
{
    sw_list_push_back(&v->observers, &o->link);
}

void view_unobserve(struct view_observer *o)
{
    sw_list_del(&o->link);
}

void view_told_reset(struct view *v)
{
    view_cursors_reset(v);
    sw_list_each_safe(l, &v->observers)
    {
        struct view_observer *o = sw_list_entry(l, struct view_observer, link);

        if (o->on_reset != NULL)
            o->on_reset(o->arg, v);
    }
}
