/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/dispatcher/image/inventory.h"

#include <assert.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/rules/image_ref.h"
#include "common/rules/route.h"
#include "manager/view/description.h"
#include "manager/view/https/settings.h"
#include "manager/view/predicates.h"
#include "manager/view/problems.h"
#include "manager/view/stack/stack.h"
#include "manager/view/update/attempt.h"
#include "proto/pb.h"

#define ID_DIGITS 64

/* ---- entries ---- */

static struct inventory_image *entry_get(struct inventory *inv, const char *key)
{
    struct inventory_image *image = sw_strmap_get(&inv->images, key);

    if (image != NULL)
        return image;
    image = sw_calloc(1, sizeof(*image) + strlen(key) + 1);
    strcpy(image->key, key);
    sw_list_init(&image->listings);
    sw_list_init(&image->changed);
    sw_list_init(&image->uses);
    sw_strmap_set(&inv->images, image->key, image);
    return image;
}

static void entry_free(struct inventory_image *image)
{
    sw_free(image->digest);
    sw_free(image->reference);
    sw_free(image);
}

static void mark_changed(struct inventory *inv, struct inventory_image *image)
{
    if (sw_list_empty(&image->changed))
        sw_list_push_back(&inv->changed, &image->changed);
}

/* Call it after each change of @image. It frees an entry that nothing refers to. */
static void entry_changed(struct inventory *inv, struct inventory_image *image)
{
    if (image->n_needs > 0) {
        mark_changed(inv, image);
    } else if (image->n_mentions == 0 && image->n_tags == 0 && image->n_versions == 0 &&
               image->digest == NULL && sw_list_empty(&image->listings) &&
               sw_list_empty(&image->changed)) {
        entry_free(sw_strmap_del(&inv->images, image->key));
    }
}

size_t inventory_take_changed(struct inventory *inv, size_t max,
                              void (*each)(void *arg, const struct inventory_image *image),
                              void *arg)
{
    struct sw_list *l;
    size_t n = 0;

    for (; n < max && (l = sw_list_pop_front(&inv->changed)) != NULL; n++) {
        struct inventory_image *image = sw_list_entry(l, struct inventory_image, changed);

        each(arg, image);
        if (image->n_needs == 0)
            entry_changed(inv, image);
    }
    return n;
}

static uint64_t hash_of(const char *text)
{
    return sw_hash_bytes(text, strlen(text));
}

bool inventory_can_tell(const struct inventory_node *node)
{
    return node->ready && node->n_listings > 0;
}

void inventory_mark_outdated(struct inventory *inv, struct inventory_node *node)
{
    sw_list_del(&node->outdated);
    node->postponed = false;
    if (inventory_can_tell(node))
        sw_list_push_back(&inv->outdated, &node->outdated);
}

static void mark_holders_outdated(struct inventory *inv, const struct inventory_image *image)
{
    sw_list_each(l, &image->listings)
    {
        inventory_mark_outdated(inv, sw_list_entry(l, struct inventory_listing, link)->node);
    }
}

/* ---- services and names ---- */

struct need {
    struct inventory *inv;
    uint64_t service;
    bool add;   /* otherwise it is removed */
    bool older; /* it comes from neither the current nor the previous specification */
    const Swarm__V1__Service *current; /* set if it comes from the current specification */
};

static void use_add(const struct need *need, struct inventory_image *image, bool resolved)
{
    const Swarm__V1__ServiceSpec *spec = need->current->spec;
    const Swarm__V1__Placement *p = spec->task->placement;
    struct inventory_use *use = sw_calloc(1, sizeof(*use));
    struct inventory_use *last = sw_map_get(&need->inv->uses, need->service);
    struct sw_err ignored;

    use->image = image;
    use->service = need->service;
    use->resolved = resolved;
    use->idle = need->current->stopped_ns != 0 || need->current->cron != NULL ||
                (mode_is_replicated(spec) && spec->replicated->replicas == 0);
    if (p != NULL) {
        use->placement = pb_clone(p);
        use->unsatisfiable =
            constraint_parse(p->constraints, p->n_constraints, &use->constraints, &ignored) < 0;
    }
    sw_list_push_back(&image->uses, &use->link);
    image->n_uses++;
    while (last != NULL && last->next != NULL)
        last = last->next;
    if (last != NULL)
        last->next = use;
    else
        sw_map_set(&need->inv->uses, need->service, use);
}

/* Return: the next use of the same service. */
static struct inventory_use *use_free(struct inventory_use *use)
{
    struct inventory_use *next = use->next;

    constraint_fini(&use->constraints);
    pb_free(use->placement);
    sw_free(use);
    return next;
}

/* The uses of a specification are removed in the order in which they were added. */
static void use_remove(const struct need *need, struct inventory_image *image)
{
    struct inventory_use *use = sw_map_del(&need->inv->uses, need->service);

    assert(use != NULL && use->image == image);
    sw_list_del(&use->link);
    image->n_uses--;
    use = use_free(use);
    if (use != NULL)
        sw_map_set(&need->inv->uses, need->service, use);
}

static void count_reference(const struct need *need, const char *text, const char *digest);

static void count_mention(const struct need *need, const char *key)
{
    struct inventory_image *image = entry_get(need->inv, key);

    assert(need->add || image->n_mentions > 0);
    image->n_mentions = need->add ? image->n_mentions + 1 : image->n_mentions - 1;
    entry_changed(need->inv, image);
}

static void count_need(const struct need *need, const char *key, const char *reference,
                       const char *repository, bool resolved)
{
    struct inventory_image *image = entry_get(need->inv, key);
    bool was_needed = image->n_needs > 0;

    assert(need->add || was_needed);
    image->n_needs = need->add ? image->n_needs + 1 : image->n_needs - 1;
    if (need->older)
        image->n_older = need->add ? image->n_older + 1 : image->n_older - 1;
    if (need->add && need->service != 0)
        image->service = need->service;
    if (need->current != NULL && need->add)
        use_add(need, image, resolved);
    else if (need->current != NULL)
        use_remove(need, image);
    if (!was_needed) {
        sw_free(image->reference);
        image->reference = sw_strdup(reference);
        image->repository_hash = hash_of(repository);
        image->several_repositories = false;
        image->pulled = false;
        image->origin = IMAGE_ORIGIN(UNKNOWN);
    } else if (!image->several_repositories && image->repository_hash != hash_of(repository)) {
        image->several_repositories = true;
        mark_holders_outdated(need->inv, image);
    }
    if (was_needed != (image->n_needs > 0)) {
        mark_holders_outdated(need->inv, image);
        if (image->digest != NULL)
            count_reference(
                &(struct need){ .inv = need->inv, .service = need->service, .add = need->add },
                image->key, image->digest);
    }
    mark_changed(need->inv, image);
}

/* @text is a reference as the user wrote it, and @digest what it was resolved to, or "". */
static void count_reference(const struct need *need, const char *text, const char *digest)
{
    SW_CLEANUP(sw_free_ptr) char *copy = sw_strdup(text);
    SW_CLEANUP(sw_free_ptr) char *repository = NULL;
    SW_CLEANUP(sw_free_ptr) char *tag = NULL;
    SW_CLEANUP(sw_free_ptr) char *pinned = NULL;
    const char *hex = strncmp(text, "sha256:", 7) == 0 ? text + 7 : text;
    struct sw_image_ref ref;
    struct sw_err ignored;

    if (hex[0] != '\0' && hex[strspn(hex, "0123456789abcdef")] == '\0' &&
        strlen(hex) <= ID_DIGITS) {
        size_t *n_ids = &need->inv->n_ids[strlen(hex)];

        *n_ids = need->add ? *n_ids + 1 : *n_ids - 1;
        count_mention(need, hex);
    }
    if (sw_image_ref_split(copy, &ref, &ignored) < 0)
        return;
    repository = sw_asprintf("%s/%s%s", ref.domain, ref.library, ref.path);
    tag = sw_asprintf("%s:%s", repository, ref.tag != NULL ? ref.tag : "latest");
    if (ref.digest == NULL && digest[0] == '\0') {
        count_need(need, tag, tag, repository, false);
        return;
    }
    if (ref.digest == NULL)
        count_mention(need, tag);
    else
        digest = ref.digest;
    pinned = sw_asprintf("%s@%s", ref.tag != NULL ? tag : repository, digest);
    count_need(need, digest, pinned, repository, ref.digest != NULL);
}

static void count_task_spec(const struct need *need, const Swarm__V1__TaskSpec *task)
{
    const Swarm__V1__ContainerSpec *c = task != NULL ? task->container : NULL;

    if (c == NULL || strcmp(task->runtime, SW_PROXY_RUNTIME) == 0) /* the proxy has no image */
        return;
    count_reference(need, c->image, c->image_digest);
    for (size_t i = 0; i < c->n_mounts; i++)
        if (c->mounts[i]->type == SWARM__V1__MOUNT__TYPE__IMAGE)
            count_reference(need, c->mounts[i]->source, "");
}

static void count_service(const struct need *need, const Swarm__V1__Service *s)
{
    struct need current = *need;
    struct need older = *need;

    if (s == NULL)
        return;
    current.current = s;
    older.older = true;
    count_task_spec(&current, s->spec != NULL ? s->spec->task : NULL);
    count_task_spec(need, s->previous_spec != NULL ? s->previous_spec->task : NULL);
    if (update_attempt_target(s) != s->previous_spec)
        count_task_spec(need, update_attempt_target(s)->task);
    for (size_t i = 0; i < s->n_history; i++)
        count_task_spec(&older, s->history[i]->task);
}

static bool has_version(const Swarm__V1__Service *s, ProtobufCBinaryData spec, uint64_t number)
{
    for (size_t i = 0; s != NULL && i < s->n_spec_history; i++) {
        const Swarm__V1__SpecHistoryEntry *e = s->spec_history[i];

        if (e->number == number)
            return e->spec.len == spec.len && memcmp(e->spec.data, spec.data, spec.len) == 0;
    }
    return false;
}

/* @text and @digest are as for count_reference(). */
static void count_version(struct inventory *inv, const char *text, const char *digest, bool add)
{
    const char *pinned = strstr(text, "sha256:");
    struct inventory_image *image = entry_get(inv, pinned != NULL ? pinned : digest);

    image->n_versions = add ? image->n_versions + 1 : image->n_versions - 1;
    entry_changed(inv, image);
}

/* Counts the versions that @s has and @other lacks, so most changes of a service decode none. */
static void count_versions(struct inventory *inv, const Swarm__V1__Service *s,
                           const Swarm__V1__Service *other, bool add)
{
    for (size_t i = 0; s != NULL && i < s->n_spec_history; i++) {
        SW_CLEANUP(pb_free_ptr) Swarm__V1__ServiceSpec *spec = NULL;
        const Swarm__V1__SpecHistoryEntry *e = s->spec_history[i];
        const Swarm__V1__ContainerSpec *c;
        struct sw_err ignored;

        if (e->spec.len == 0 || has_version(other, e->spec, e->number) ||
            pb_unpack(&swarm__v1__service_spec__descriptor, e->spec.data, e->spec.len, &spec,
                      &ignored) < 0 ||
            spec->task == NULL || spec->task->container == NULL)
            continue;
        c = spec->task->container;
        count_version(inv, c->image, c->image_digest, add);
        for (size_t k = 0; k < c->n_mounts; k++)
            if (c->mounts[k]->type == SWARM__V1__MOUNT__TYPE__IMAGE)
                count_version(inv, c->mounts[k]->source, "", add);
    }
}

static void count_tag(struct inventory *inv, const char *digest, bool add)
{
    struct inventory_image *image = entry_get(inv, digest);

    image->n_tags = add ? image->n_tags + 1 : image->n_tags - 1;
    entry_changed(inv, image);
}

/* @row is NULL if the tag has left the table. */
static void set_digest(struct inventory *inv, const char *tag, const Swarm__V1__ImageName *row)
{
    struct inventory_image *image = entry_get(inv, tag);
    SW_CLEANUP(sw_free_ptr) char *old = sw_steal(image->digest);
    const char *digest = row != NULL && row->n_claims > 0 ? row->claims[0]->digest : "";

    /* Only a tag leads to another entry, and only to a digest, so there are no cycles. */
    if (strchr(tag, '/') != NULL && digest[0] != '\0' && strchr(digest, '/') == NULL)
        image->digest = sw_strdup(digest);
    if (image->digest != NULL)
        count_tag(inv, image->digest, true);
    if (old != NULL)
        count_tag(inv, old, false);
    if (image->n_needs > 0 && image->digest != NULL)
        count_reference(&(struct need){ .inv = inv, .service = image->service, .add = true }, tag,
                        image->digest);
    if (image->n_needs > 0 && old != NULL)
        count_reference(&(struct need){ .inv = inv, .service = image->service, .add = false }, tag,
                        old);
    entry_changed(inv, image);
}

/* @r may be NULL. */
static void count_stack(struct inventory *inv, const Swarm__V1__Resource *r, bool add)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Stack *s = NULL;
    struct sw_err ignored;

    if (r == NULL || pb_unpack_exact(&swarm__v1__stack__descriptor, r->payload.data, r->payload.len,
                                     &s, &ignored) < 0)
        return;
    for (size_t i = 0; i < s->n_images; i++) {
        char *space = strrchr(s->images[i], ' ');

        if (space == NULL)
            continue;
        *space = '\0';
        count_reference(&(struct need){ .inv = inv, .add = add }, s->images[i], space + 1);
    }
}

void inventory_note(struct inventory *inv, const struct view_change *c)
{
    if (c->kind == VIEW_SERVICE) {
        /* In this order, an image that both versions need stays needed throughout. */
        count_service(&(struct need){ .inv = inv, .service = c->key, .add = true }, c->after);
        count_service(&(struct need){ .inv = inv, .service = c->key, .add = false }, c->before);
        count_versions(inv, c->after, c->before, true);
        count_versions(inv, c->before, c->after, false);
    } else if (resource_changed(c, RESOURCE_STACK) != NULL) {
        count_stack(inv, c->after, true);
        count_stack(inv, c->before, false);
    } else if (c->kind == VIEW_IMAGE_NAME) {
        const Swarm__V1__ImageName *row = c->after != NULL ? c->after : c->before;

        set_digest(inv, row->name, c->after);
    }
}

void inventory_set_origin(struct inventory *inv, const char *reference,
                          Swarm__V1__KeepImagesReply__Origin origin)
{
    const char *at = strchr(reference, '@');
    struct inventory_image *image = sw_strmap_get(&inv->images, at != NULL ? at + 1 : reference);

    if (image != NULL && origin == IMAGE_ORIGIN(REGISTRY) && !image->pulled) {
        image->pulled = true;
        if (image->n_needs > 0)
            mark_changed(inv, image);
    }
    if (image == NULL || image->origin == origin || image->origin == IMAGE_ORIGIN(LOCAL) ||
        (origin != IMAGE_ORIGIN(LOCAL) && origin != IMAGE_ORIGIN(REGISTRY)))
        return;
    image->origin = origin;
    entry_changed(inv, image);
}

static bool is_referenced(const struct inventory *inv, const char *key)
{
    const struct inventory_image *image = sw_strmap_get(&inv->images, key);

    return image != NULL &&
           (image->n_mentions > 0 ||
            image->n_needs > (image->origin == IMAGE_ORIGIN(REGISTRY) ? image->n_older : 0));
}

bool inventory_is_referenced(const struct inventory *inv, const char *key)
{
    char prefix[ID_DIGITS + 1] = "";

    if (is_referenced(inv, key))
        return true;
    if (strncmp(key, "sha256:", 7) != 0)
        return false;
    for (size_t i = 0; i < ID_DIGITS && key[7 + i] != '\0'; i++) {
        prefix[i] = key[7 + i];
        if (inv->n_ids[i + 1] > 0 && is_referenced(inv, prefix))
            return true;
    }
    return false;
}

/* ---- nodes ---- */

static void remove_listings(struct inventory *inv, struct inventory_node *node)
{
    while (node->n_listings > 0) {
        struct inventory_listing *listing = &node->listings[--node->n_listings];

        if (listing->node == NULL)
            continue;
        sw_list_del(&listing->link);
        listing->image->n_ready -= node->ready;
        listing->image->n_counted -= node->counted;
        entry_changed(inv, listing->image);
    }
    sw_free(sw_steal(node->listings));
}

static void add_listings(struct inventory *inv, struct inventory_node *node,
                         const Swarm__V1__NodeDescription *description)
{
    node->n_listings = description->n_images;
    node->listings = sw_calloc(node->n_listings + 1, sizeof(*node->listings));
    for (size_t i = 0; i < node->n_listings; i++) {
        struct inventory_image *image = entry_get(inv, description->images[i]);

        node->listings[i].image = image;
        /* A digest is listed once for each repository that has it. */
        if (!sw_list_empty(&image->listings) &&
            sw_list_entry(image->listings.prev, struct inventory_listing, link)->node == node)
            continue;
        node->listings[i].node = node;
        sw_list_push_back(&image->listings, &node->listings[i].link);
        image->n_ready += node->ready;
        image->n_counted += node->counted;
        entry_changed(inv, image);
    }
}

bool inventory_node_lists(const struct inventory_node *node, const struct inventory_image *image)
{
    for (size_t i = 0; i < node->n_listings; i++)
        if (node->listings[i].image == image)
            return true;
    return false;
}

static bool has_same_listings(const struct inventory_node *node,
                              const Swarm__V1__NodeDescription *description)
{
    if (node->n_listings != description->n_images)
        return false;
    for (size_t i = 0; i < node->n_listings; i++)
        if (strcmp(node->listings[i].image->key, description->images[i]) != 0)
            return false;
    return true;
}

/* A full disk and an invalid policy file are such problems. */
static bool has_problem_for_all_tasks(const Swarm__V1__Node *n)
{
    const Swarm__V1__NodeProblem *p;

    for (size_t i = 0; (p = node_problem_at(n, i)) != NULL; i++)
        if (p->prevents & SWARM__V1__NODE_PROBLEM__PREVENTS__TASKS)
            return true;
    return false;
}

static uint64_t hash_with(uint64_t hash, const char *text)
{
    return hash * 31 + hash_of(text);
}

static uint64_t hash_with_labels(uint64_t hash, Swarm__V1__Label *const *labels, size_t n)
{
    for (size_t i = 0; i < n; i++)
        hash = hash_with(hash_with(hash, labels[i]->key), labels[i]->value);
    return hash;
}

static uint64_t hash_of_facts(const Swarm__V1__Node *n)
{
    const Swarm__V1__Annotations *a = n->spec != NULL ? n->spec->annotations : NULL;
    const Swarm__V1__NodeDescription *d = n->description;
    uint64_t hash = (uint64_t)n->role * 2 + https_node_qualifies(n);

    hash = hash_with(hash, n->status != NULL ? n->status->addr : "");
    if (a != NULL)
        hash = hash_with_labels(hash, a->labels, a->n_labels);
    if (d == NULL)
        return hash;
    hash = hash_with(hash_with(hash_with(hash, d->hostname), d->os), d->arch);
    return hash_with_labels(hash, d->engine_labels, d->n_engine_labels);
}

static void mark_node_changed(struct inventory *inv, struct inventory_node *node)
{
    node->version = ++inv->version;
    sw_list_del(&node->by_change);
    sw_list_push_back(&inv->by_change, &node->by_change);
}

/* The services that the node can run may have changed. */
static void set_facts(struct inventory *inv, struct inventory_node *node, bool schedulable,
                      uint64_t facts_hash)
{
    if (schedulable == node->schedulable && facts_hash == node->facts_hash)
        return;
    node->schedulable = schedulable;
    node->facts_hash = facts_hash;
    inv->target_added = inv->target_added || schedulable;
    mark_node_changed(inv, node);
    for (size_t i = 0; i < node->n_listings; i++)
        entry_changed(inv, node->listings[i].image);
}

static void update_node(struct inventory *inv, struct inventory_node *node,
                        const Swarm__V1__Node *n, const Swarm__V1__NodeDescription *description)
{
    bool ready = node_is_ready(n);
    bool counted = ready && !node_is_drained(n);

    if (ready != node->ready || counted != node->counted || !has_same_listings(node, description)) {
        remove_listings(inv, node);
        node->ready = ready;
        node->counted = counted;
        add_listings(inv, node, description);
        mark_node_changed(inv, node);
        inventory_mark_outdated(inv, node);
    } else if (node->postponed) {
        inventory_mark_outdated(inv, node); /* it may have a session now */
    }
    node->arch_hash = hash_of(description->arch);
    set_facts(inv, node, ready && node_is_active(n) && !has_problem_for_all_tasks(n),
              hash_of_facts(n));
    /* A node with a full description might not list the copy. */
    if (!node->schedulable || description_is_full(description)) {
        sw_list_del(&node->target);
    } else if (sw_list_empty(&node->target)) {
        sw_list_push_back(&inv->targets, &node->target);
        inv->target_added = true;
        mark_node_changed(inv, node);
    }
}

void inventory_put_node(struct inventory *inv, uint64_t key, const Swarm__V1__Node *n,
                        const Swarm__V1__NodeDescription *description)
{
    struct inventory_node *node = sw_map_get(&inv->nodes, key);

    if (node == NULL) {
        node = sw_calloc(1, sizeof(*node));
        node->key = key;
        sw_list_init(&node->outdated);
        sw_list_init(&node->target);
        sw_list_init(&node->by_change);
        sw_map_set(&inv->nodes, key, node);
    }
    if (n != NULL && description != NULL) {
        update_node(inv, node, n, description);
        return;
    }
    remove_listings(inv, node);
    sw_list_del(&node->outdated);
    sw_list_del(&node->target);
    sw_list_del(&node->by_change);
    sw_free(sw_map_del(&inv->nodes, key));
}

/* ---- creation and destruction ---- */

struct inventory *inventory_new(void)
{
    struct inventory *inv = sw_calloc(1, sizeof(*inv));

    sw_list_init(&inv->targets);
    sw_list_init(&inv->by_change);
    sw_list_init(&inv->changed);
    sw_list_init(&inv->outdated);
    return inv;
}

void inventory_free(struct inventory *inv)
{
    struct inventory_image *image;
    struct inventory_node *node;
    struct inventory_use *use;

    if (inv == NULL)
        return;
    for (size_t it = 0; (use = sw_map_next(&inv->uses, &it)) != NULL;) {
        while (use != NULL)
            use = use_free(use);
    }
    sw_map_fini(&inv->uses);
    for (size_t it = 0; (image = sw_map_next(&inv->images, &it)) != NULL;)
        entry_free(image);
    for (size_t it = 0; (node = sw_map_next(&inv->nodes, &it)) != NULL;) {
        sw_free(node->listings);
        sw_free(node);
    }
    sw_map_fini(&inv->images);
    sw_map_fini(&inv->nodes);
    sw_free(inv);
}
