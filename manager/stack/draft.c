/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/stack/draft.h"

#include <string.h>

#include "common/base/macro.h"
#include "common/project/mount.h"
#include "common/rules/service/depends_on.h"
#include "manager/view/revision.h"
#include "manager/view/service_labels.h"
#include "manager/view/stack/unbind.h"
#include "proto/pb.h"

#define ITEM(name) SWARM__V1__STACK_ITEM__ITEM_##name

/* Below these, the items and the record of the stack fit into one transaction. */
#define TRANSACTION_ITEMS (TXN_MAX_CHANGES - 10)
#define TRANSACTION_BYTES (TXN_MAX_BYTES / 2)

static Swarm__V1__StackItem *add(struct stack_items *to, Swarm__V1__StackItem__ItemCase kind)
{
    Swarm__V1__StackItem *item = pb_new(&swarm__v1__stack_item__descriptor);

    item->item_case = kind;
    pb_add(&to->n, &to->v, item);
    return item;
}

void stack_draft_fini(struct stack_draft *d)
{
    struct stack_items *const lists[] = { &d->networks, &d->files, &d->contents, &d->services,
                                          &d->kept };

    for (size_t i = 0; i < SW_ARRAY_LEN(lists); i++) {
        for (size_t k = 0; k < lists[i]->n; k++)
            pb_free(lists[i]->v[k]);
        sw_free(lists[i]->v);
    }
    *d = (struct stack_draft){ 0 };
}

void stack_draft_add_network(struct stack_draft *d, Swarm__V1__NetworkSpec *spec)
{
    add(&d->networks, ITEM(NETWORK))->network = spec;
}

void stack_draft_add_service(struct stack_items *to, Swarm__V1__StackService *service)
{
    add(to, ITEM(SERVICE))->service = service;
}

void stack_draft_add_file(struct stack_draft *d, enum view_kind kind, void *spec)
{
    Swarm__V1__StackFile *f = pb_new(&swarm__v1__stack_file__descriptor);
    Swarm__V1__StackItem *content = add(&d->contents, ITEM(_NOT_SET));
    ProtobufCBinaryData *data;

    add(&d->files, ITEM(FILE))->file = f;
    if (kind == VIEW_SECRET) {
        f->spec_case = SWARM__V1__STACK_FILE__SPEC_SECRET;
        f->secret = spec;
    } else {
        f->spec_case = SWARM__V1__STACK_FILE__SPEC_CONFIG;
        f->config = spec;
    }
    data = kind == VIEW_SECRET ? &f->secret->data : &f->config->data;
    if (data->len == 0)
        return;
    content->item_case = ITEM(CONTENT);
    content->content = pb_new(&swarm__v1__stack_content__descriptor);
    content->content->data = *data;
    *data = (ProtobufCBinaryData){ 0 };
}

struct stack_file stack_file_of(const Swarm__V1__StackItem *file,
                                const Swarm__V1__StackItem *content)
{
    const bool is_secret = file->file->spec_case == SWARM__V1__STACK_FILE__SPEC_SECRET;
    struct stack_file f = { .kind = is_secret ? VIEW_SECRET : VIEW_CONFIG,
                            .spec =
                                is_secret ? &file->file->secret->base : &file->file->config->base };

    if (content != NULL && content->item_case == ITEM(CONTENT))
        f.data = content->content->data;
    return f;
}

const char *stack_file_name(const struct stack_file *f)
{
    return f->kind == VIEW_SECRET ? ((const Swarm__V1__SecretSpec *)f->spec)->annotations->name
                                  : ((const Swarm__V1__ConfigSpec *)f->spec)->annotations->name;
}

Swarm__V1__StackItem *stack_draft_service_at(const struct stack_draft *d, size_t i)
{
    return i < d->services.n ? d->services.v[i] : d->kept.v[i - d->services.n];
}

/* ---- from a stored revision ------------------------------------------------------------------ */

static bool load(struct stack_items *to, const struct view *v, const uint64_t *keys, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        if (stack_item(v, keys[i]) == NULL)
            return false;
        pb_add(&to->n, &to->v, pb_clone(stack_item(v, keys[i])));
    }
    return true;
}

int stack_draft_load(struct stack_draft *d, const struct view *v, const Swarm__V1__StackManifest *m,
                     struct sw_err *err)
{
    bool is_whole = load(&d->networks, v, m->networks, m->n_networks) &&
                    load(&d->files, v, m->files, m->n_files) &&
                    load(&d->services, v, m->services, m->n_services) &&
                    load(&d->kept, v, m->kept, m->n_kept);

    for (size_t i = 0; is_whole && i < d->files.n; i++) {
        if (d->files.v[i]->file->content == 0)
            (void)add(&d->contents, ITEM(_NOT_SET));
        else
            is_whole = load(&d->contents, v, &d->files.v[i]->file->content, 1);
    }
    return is_whole ? 0 : sw_err_set(err, SW_E_CORRUPT, "a part of the revision is not stored");
}

/* ---- from what runs -------------------------------------------------------------------------- */

Swarm__V1__StackService *stack_draft_describe(const struct view *v, const struct view_service *s)
{
    const Swarm__V1__StackService *given = stack_member_item(v, s->s);
    Swarm__V1__StackService *item =
        given != NULL ? pb_clone(given) : pb_new(&swarm__v1__stack_service__descriptor);

    if (!stack_service_is_modified(v, s->s))
        return item;
    pb_free(item->spec);
    item->spec = pb_clone(s->s->spec);
    item->keeps_replicas |= given == NULL;
    stack_unbind(v, item->spec);
    return item;
}

void stack_draft_keep(struct stack_draft *d, const struct view *v, const struct view_service *s)
{
    stack_draft_add_service(&d->kept, stack_draft_describe(v, s));
}

static bool has_content(const struct view *v, const struct stack_file *f)
{
    const struct view_object *o = view_by_name(v, f->kind, stack_file_name(f));
    ProtobufCBinaryData data;

    if (o == NULL || f->data.len == 0) /* no service uses it, or it is generated */
        return true;
    data = *revision_fields(o->kind, o->msg).data;
    return data.len == f->data.len && sw_secret_equal(data.data, f->data.data, data.len);
}

static bool is_described(const struct view *v, const Swarm__V1__Stack *s,
                         const struct keys *services)
{
    const Swarm__V1__StackManifest *m = stack_manifest(v, s, s->target);

    for (size_t i = 0; i < services->n; i++) {
        if (stack_service_is_modified(v, view_service(v, services->v[i])->s))
            return false;
    }
    if (s->attempt->phase == STACK_PHASE(APPLYING) || s->attempt->is_unwritten)
        return true;
    for (size_t i = 0; i < m->n_services + m->n_kept; i++) {
        const Swarm__V1__StackService *item = stack_service_at(v, m, i);

        if (item != NULL && view_by_name(v, VIEW_SERVICE, item->spec->annotations->name) == NULL)
            return false;
    }
    for (size_t i = 0; i < m->n_files; i++) {
        const Swarm__V1__StackItem *item = stack_item(v, m->files[i]);
        struct stack_file f;

        if (item == NULL)
            continue;
        f = stack_file_of(item, stack_item(v, item->file->content));
        if (!has_content(v, &f))
            return false;
    }
    return true;
}

/* The parts of a project's files never change, and generated secrets lack the label. */
static void describe_object(struct stack_draft *d, const struct view_object *o, const char *name,
                            struct sw_map *seen)
{
    const Swarm__V1__Annotations *a = o != NULL ? view_annotations(o->kind, o->msg) : NULL;

    if (o == NULL || !stack_owns(name, a) || view_label(a, SW_LABEL_PROJECT_PATH) != NULL ||
        sw_map_get(seen, o->key) != NULL)
        return;
    sw_map_set(seen, o->key, d);
    if (o->kind == VIEW_NETWORK)
        stack_draft_add_network(d, pb_clone(((const Swarm__V1__Network *)o->msg)->spec));
    else if (o->kind == VIEW_SECRET)
        stack_draft_add_file(d, o->kind, pb_clone(((const Swarm__V1__Secret *)o->msg)->spec));
    else
        stack_draft_add_file(d, o->kind, pb_clone(((const Swarm__V1__Config *)o->msg)->spec));
}

static void keep_network(struct stack_draft *d, const struct view_object *o, const char *stack,
                         struct sw_map *seen)
{
    for (size_t i = 0; o != nullptr && i < d->networks.n; i++) {
        if (strcmp(d->networks.v[i]->network->annotations->name,
                   view_annotations(o->kind, o->msg)->name) == 0)
            return;
    }
    describe_object(d, o, stack, seen);
}

/* The present content takes the place of the draft's. */
static void keep_file(struct stack_draft *d, const struct view *v, const struct view_object *o,
                      const char *stack, struct sw_map *seen)
{
    const size_t n = d->files.n;
    size_t at = 0;

    for (; o != nullptr && at < n; at++) {
        const struct stack_file f = stack_file_of(d->files.v[at], d->contents.v[at]);

        if (view_by_name(v, f.kind, stack_file_name(&f)) != o)
            continue;
        if (has_content(v, &f))
            return;
        break;
    }
    describe_object(d, o, stack, seen);
    if (at == n || d->files.n == n)
        return;
    pb_free(d->files.v[at]);
    pb_free(d->contents.v[at]);
    d->files.v[at] = d->files.v[--d->files.n];
    d->contents.v[at] = d->contents.v[--d->contents.n];
}

void stack_draft_keep_objects(struct stack_draft *d, const struct view *v,
                              const struct view_service *s)
{
    SW_CLEANUP(sw_map_fini) struct sw_map seen = { 0 };
    const char *stack = stack_name_of(s->s->spec->annotations);
    const Swarm__V1__TaskSpec *t = s->s->spec->task;

    for (size_t i = 0; i < t->n_networks; i++)
        keep_network(d, view_object(v, t->networks[i]->network), stack, &seen);
    for (size_t i = 0; i < revision_refs(t); i++)
        keep_file(d, v, view_object(v, revision_ref_at(t, i).key), stack, &seen);
}

/* Its tasks could not start again without them. */
static void keep_dependencies(struct stack_draft *d, const struct view *v,
                              const Swarm__V1__ServiceSpec *spec, struct sw_map *names)
{
    const struct sw_labels labels = service_labels(spec);
    struct sw_dependencies all;
    struct sw_label_err ignored;

    (void)sw_dependencies_parse(&labels, &all, &ignored);
    for (size_t i = 0; i < all.n; i++) {
        const struct view_service *s = view_service_by_name(v, all.v[i].service);

        if (s == nullptr ||
            !stack_owns(stack_name_of(spec->annotations), s->s->spec->annotations) ||
            sw_strmap_get(names, s->s->spec->annotations->name) != nullptr)
            continue;
        stack_draft_keep(d, v, s);
        stack_draft_keep_objects(d, v, s);
        sw_strmap_set(names, d->kept.v[d->kept.n - 1]->service->spec->annotations->name, d);
    }
}

void stack_draft_hold(struct stack_draft *d, const struct view *v, Swarm__V1__StackItem *item,
                      struct sw_map *names)
{
    const struct view_service *s = view_service_by_name(v, item->service->spec->annotations->name);
    size_t next = d->kept.n;

    (void)sw_strmap_del(names, item->service->spec->annotations->name); /* its key is freed */
    pb_free(item->service);
    item->service = stack_draft_describe(v, s);
    sw_strmap_set(names, item->service->spec->annotations->name, d);
    stack_draft_keep_objects(d, v, s);
    keep_dependencies(d, v, item->service->spec, names);
    while (next < d->kept.n) /* they may have their own */
        keep_dependencies(d, v, d->kept.v[next++]->service->spec, names);
}

static void mark_steps(const struct stack_items *services)
{
    SW_CLEANUP(sw_map_fini) struct sw_map by_name = { 0 };

    for (size_t i = 0; i < services->n; i++)
        sw_strmap_set(&by_name, services->v[i]->service->spec->annotations->name,
                      services->v[i]->service);
    for (size_t i = 0; i < services->n; i++) {
        const struct sw_labels labels = service_labels(services->v[i]->service->spec);
        struct sw_dependencies all;
        struct sw_label_err ignored;

        (void)sw_dependencies_parse(&labels, &all, &ignored);
        for (size_t k = 0; k < all.n; k++) {
            Swarm__V1__StackService *awaited = sw_strmap_get(&by_name, all.v[k].service);

            if (awaited != NULL && all.v[k].condition == SW_CONDITION_COMPLETED)
                awaited->is_step = true;
        }
    }
}

bool stack_draft_find(struct stack_draft *d, const struct view *v, const char *name)
{
    SW_CLEANUP(keys_fini) struct keys services = { 0 };
    SW_CLEANUP(sw_map_fini) struct sw_map seen = { 0 };
    const Swarm__V1__Stack *stack = stack_find(v, name);

    stack_list_services(v, name, &services);
    if (services.n == 0 || (stack != NULL && is_described(v, stack, &services)))
        return false;
    for (size_t i = 0; i < services.n; i++) {
        const struct view_service *s = view_service(v, services.v[i]);
        const Swarm__V1__TaskSpec *t = s->s->spec->task;

        stack_draft_add_service(&d->services, stack_draft_describe(v, s));
        for (size_t k = 0; k < t->n_networks; k++)
            describe_object(d, view_object(v, t->networks[k]->network), name, &seen);
        for (size_t k = 0; k < revision_refs(t); k++)
            describe_object(d, view_object(v, revision_ref_at(t, k).key), name, &seen);
    }
    mark_steps(&d->services);
    return true;
}

/* ---- storing --------------------------------------------------------------------------------- */

static uint64_t mix(uint64_t hash, uint64_t more)
{
    return sw_hash_u64(hash) ^ more;
}

static uint64_t mix_message(uint64_t hash, const void *msg)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf bytes = SW_BUF_INIT;

    (void)pb_pack(msg, &bytes);
    return mix(hash, sw_hash_bytes(sw_buf_str(&bytes), bytes.len));
}

static uint64_t mix_services(uint64_t hash, const struct stack_items *services)
{
    for (size_t i = 0; i < services->n; i++) {
        Swarm__V1__StackService rest = *services->v[i]->service;

        hash = mix(hash, stack_fingerprint(rest.spec, rest.keeps_replicas));
        rest.spec = NULL;
        hash = mix_message(hash, &rest);
    }
    return mix(hash, services->n);
}

uint64_t stack_draft_fingerprint(const struct stack_draft *d)
{
    uint64_t hash = mix_services(mix_services(0, &d->services), &d->kept);

    for (size_t i = 0; i < d->networks.n; i++)
        hash = mix_message(hash, d->networks.v[i]);
    for (size_t i = 0; i < d->files.n; i++)
        hash = mix_message(mix_message(hash, stack_file_of(d->files.v[i], NULL).spec),
                           d->contents.v[i]);
    return hash;
}

void stack_writer_fini(struct stack_writer *w)
{
    sw_map_fini(&w->added);
}

/* Content and other items have separate names, because any bytes can be the content of a secret. */
static char *item_name(const char *stack, bool is_content, const char *digest)
{
    return sw_asprintf("%s/%c%s", stack, is_content ? 'c' : 'i', digest);
}

static uint64_t store(struct stack_writer *w, const Swarm__V1__StackItem *item,
                      ProtobufCBinaryData bytes, char hex[2 * SW_SHA256_BYTES + 1])
{
    SW_CLEANUP(sw_free_ptr) char *name = NULL;
    const Swarm__V1__Resource *stored;
    uint8_t digest[SW_SHA256_BYTES];
    uint64_t key, id;

    sw_sha256(bytes.data, bytes.len, digest);
    sw_hex(digest, sizeof(digest), hex);
    name = item_name(w->stack, item->item_case == ITEM(CONTENT), hex);
    stored = resource_find(w->view, RESOURCE_STACK_ITEM, name);
    id = sw_hash_bytes(name, strlen(name));
    key = stored != NULL ? stored->meta->key : (uintptr_t)sw_map_get(&w->added, id);
    if (key != 0)
        return key;
    if (w->n_items == TRANSACTION_ITEMS || w->n_bytes + bytes.len > TRANSACTION_BYTES) {
        txn_mark(w->txn);
        w->n_items = w->n_bytes = 0;
        w->is_cut = true;
    }
    w->n_items++;
    w->n_bytes += bytes.len;
    key = resource_create(w->txn, RESOURCE_STACK_ITEM, name, item);
    sw_map_set(&w->added, id, (void *)(uintptr_t)key);
    return key;
}

uint64_t stack_write_content(struct stack_writer *w, ProtobufCBinaryData data,
                             char digest[2 * SW_SHA256_BYTES + 1])
{
    Swarm__V1__StackContent content = SWARM__V1__STACK_CONTENT__INIT;
    Swarm__V1__StackItem item = SWARM__V1__STACK_ITEM__INIT;

    content.data = data;
    item.item_case = ITEM(CONTENT);
    item.content = &content;
    return store(w, &item, data, digest);
}

const Swarm__V1__StackContent *stack_find_content(const struct view *v, const char *stack,
                                                  const char *digest)
{
    SW_CLEANUP(sw_free_ptr) char *name = item_name(stack, true, digest);
    const Swarm__V1__StackItem *item =
        resource_get(v, RESOURCE_STACK_ITEM, name, &swarm__v1__stack_item__descriptor);

    return item != NULL && item->item_case == ITEM(CONTENT) ? item->content : NULL;
}

static uint64_t write_item(struct stack_writer *w, const Swarm__V1__StackItem *item)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf bytes = SW_BUF_INIT;
    char digest[2 * SW_SHA256_BYTES + 1];

    (void)pb_pack(item, &bytes);
    return store(w, item, (ProtobufCBinaryData){ bytes.len, (uint8_t *)bytes.data }, digest);
}

static void write_items(struct stack_writer *w, const struct stack_items *items, size_t *n,
                        uint64_t **keys)
{
    *n = items->n;
    *keys = items->n > 0 ? sw_calloc(items->n, sizeof(**keys)) : NULL;
    for (size_t i = 0; i < items->n; i++)
        (*keys)[i] = write_item(w, items->v[i]);
}

uint64_t stack_write_draft(struct stack_writer *w, struct stack_draft *d)
{
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__StackManifest *m = pb_new(&swarm__v1__stack_manifest__descriptor);
    Swarm__V1__StackItem item = SWARM__V1__STACK_ITEM__INIT;
    char digest[2 * SW_SHA256_BYTES + 1];

    for (size_t i = 0; i < d->files.n; i++) {
        if (d->contents.v[i]->item_case == ITEM(CONTENT))
            d->files.v[i]->file->content =
                stack_write_content(w, d->contents.v[i]->content->data, digest);
    }
    write_items(w, &d->networks, &m->n_networks, &m->networks);
    write_items(w, &d->files, &m->n_files, &m->files);
    write_items(w, &d->services, &m->n_services, &m->services);
    write_items(w, &d->kept, &m->n_kept, &m->kept);
    item.item_case = ITEM(MANIFEST);
    item.manifest = m;
    return write_item(w, &item);
}
