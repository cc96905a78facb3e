/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/dispatcher/image/release.h"

#include <string.h>

#include "common/base/alloc.h"
#include "common/base/time.h"
#include "common/rules/image_ref.h"
#include "manager/dispatcher/session.h"
#include "manager/view/description.h"

#define REFERENCES_MAX 65536u /* names and digests in one request */

struct verdict {
    const Swarm__V1__UnusedImage *image;
    bool in_use;
    bool has_copy; /* in a registry or on another node */
};

struct review {
    struct sw_map by_reference; /* digest or full name -> struct verdict */
    struct verdict verdicts[RELEASE_IMAGES_MAX];
    size_t n;
    size_t n_without_copy; /* of those that are not in use */
};

static void review_fini(struct review *r)
{
    sw_map_fini(&r->by_reference);
}

/* If two images of the request share a reference, such as the digest of an index, the map can hold
 * only one of them. The other is kept. */
static void add_reference(struct review *r, struct verdict *v, const char *reference)
{
    const struct verdict *known = sw_strmap_get(&r->by_reference, reference);

    if (known == NULL && r->by_reference.len < REFERENCES_MAX)
        sw_strmap_set(&r->by_reference, reference, v);
    else if (known != v)
        v->in_use = true;
}

static void add_image(struct review *r, const Swarm__V1__UnusedImage *image)
{
    struct verdict *v = &r->verdicts[r->n++];

    *v = (struct verdict){ .image = image, .has_copy = image->in_registry };
    add_reference(r, v, image->manifest);
    for (size_t i = 0; i < image->n_digests; i++)
        add_reference(r, v, image->digests[i]);
    for (size_t i = 0; i < image->n_names; i++)
        add_reference(r, v, image->names[i]);
}

/* ---- services ---- */

static void mark_in_use(struct review *r, const char *reference)
{
    struct verdict *v = sw_strmap_get(&r->by_reference, reference);

    if (v != NULL)
        v->in_use = true;
}

/* A service may name its image by an ID, or by the beginning of one. */
static void mark_id_prefix(struct review *r, const char *text)
{
    const char *hex = strncmp(text, "sha256:", 7) == 0 ? text + 7 : text;
    size_t len = strlen(hex);

    if (len == 0 || strspn(hex, "0123456789abcdef") != len)
        return;
    for (size_t i = 0; i < r->n; i++) {
        const Swarm__V1__UnusedImage *image = r->verdicts[i].image;

        for (size_t k = 0; k < image->n_digests; k++)
            if (strncmp(image->digests[k], "sha256:", 7) == 0 &&
                strncmp(image->digests[k] + 7, hex, len) == 0)
                r->verdicts[i].in_use = true;
    }
}

/* @text is a reference as the user wrote it. */
static void mark_reference(struct review *r, const char *text)
{
    SW_CLEANUP(sw_free_ptr) char *copy = sw_strdup(text);
    SW_CLEANUP(sw_free_ptr) char *name = NULL;
    struct sw_image_ref ref;
    struct sw_err ignored;

    mark_id_prefix(r, text);
    if (sw_image_ref_split(copy, &ref, &ignored) < 0)
        return;
    if (ref.digest != NULL) {
        mark_in_use(r, ref.digest);
        return;
    }
    name = sw_asprintf("%s/%s%s:%s", ref.domain, ref.library, ref.path,
                       ref.tag != NULL ? ref.tag : "latest");
    mark_in_use(r, name);
}

static void mark_task_spec(struct review *r, const Swarm__V1__TaskSpec *task)
{
    const Swarm__V1__ContainerSpec *c = task != NULL ? task->container : NULL;

    if (c == NULL)
        return;
    mark_reference(r, c->image);
    if (c->image_digest[0] != '\0')
        mark_in_use(r, c->image_digest);
    for (size_t i = 0; i < c->n_mounts; i++)
        if (c->mounts[i]->type == SWARM__V1__MOUNT__TYPE__IMAGE)
            mark_reference(r, c->mounts[i]->source);
}

static void mark_services(struct review *r, const struct view *view)
{
    sw_list_each(l, view_list(view, VIEW_SERVICE))
    {
        const Swarm__V1__Service *s = sw_list_entry(l, struct view_object, link)->msg;

        mark_task_spec(r, s->spec != NULL ? s->spec->task : NULL);
        mark_task_spec(r, s->previous_spec != NULL ? s->previous_spec->task : NULL);
        for (size_t i = 0; i < s->n_history; i++)
            mark_task_spec(r, s->history[i]->task);
    }
}

/* ---- copies on other nodes ---- */

static uint64_t hash_of(const char *digest)
{
    return sw_hash_bytes(digest, strlen(digest));
}

static bool is_released(const struct released_images *released, const char *digest, int64_t now_ns)
{
    uint64_t hash = hash_of(digest);

    for (size_t i = 0; now_ns < released->until_ns && i < released->n; i++)
        if (released->hashes[i] == hash)
            return true;
    return false;
}

/* Return: false if there is no room, in which case the node must keep the image. */
static bool note_released(struct released_images *released, const char *digest, int64_t now_ns)
{
    uint64_t *hashes;

    if (now_ns >= released->until_ns)
        released->n = 0;
    if (!is_released(released, digest, now_ns)) {
        if (released->n == RELEASE_PENDING_MAX)
            return false;
        hashes = sw_realloc(released->hashes, (released->n + 1) * sizeof(*hashes));
        hashes[released->n++] = hash_of(digest);
        released->hashes = hashes;
    }
    released->until_ns = now_ns + RELEASE_PENDING_S * SW_NS_PER_S;
    return true;
}

static bool is_manager(const struct view_node *n)
{
    return n->n->role == SWARM__V1__NODE_ROLE__MANAGER;
}

/* A tag is valid in the cluster only while a manager has it (names.h). */
static bool keeps_names(const struct view_node *n, const Swarm__V1__NodeDescription *said,
                        const Swarm__V1__UnusedImage *image)
{
    for (size_t i = 0; i < image->n_names; i++)
        if (!is_manager(n) || !description_has_image(said, image->names[i]))
            return false;
    return true;
}

static void mark_copies_on(struct review *r, const struct session *s, bool for_manager,
                           int64_t now_ns)
{
    const struct view_node *n = s->up ? view_node(s->d->view, s->node) : NULL;
    const Swarm__V1__NodeDescription *said = n != NULL ? dispatcher_description(s->d, n->n) : NULL;

    for (size_t i = 0; said != NULL && i < said->n_images; i++) {
        struct verdict *v = sw_strmap_get(&r->by_reference, said->images[i]);

        if (v == NULL || v->in_use || v->has_copy ||
            strcmp(said->images[i], v->image->manifest) != 0 ||
            is_released(&s->released, v->image->manifest, now_ns) ||
            (for_manager && !keeps_names(n, said, v->image)))
            continue;
        v->has_copy = true;
        r->n_without_copy--;
    }
}

static void mark_copies(struct review *r, const struct session *asker, bool for_manager,
                        int64_t now_ns)
{
    for (size_t i = 0; i < r->n; i++)
        r->n_without_copy += !r->verdicts[i].in_use && !r->verdicts[i].has_copy;
    sw_list_each(l, &asker->d->sessions)
    {
        const struct session *s = sw_list_entry(l, struct session, link);

        if (r->n_without_copy == 0)
            break;
        if (s != asker)
            mark_copies_on(r, s, for_manager, now_ns);
    }
}

int release_images(struct dispatcher *d, uint64_t node, const Swarm__V1__ReleaseImagesRequest *req,
                   protobuf_c_boolean *removable, struct sw_err *err)
{
    SW_CLEANUP(review_fini) struct review r = { 0 };
    struct session *asker = sw_map_get(&d->by_node, node);
    const struct view_node *n = view_node(d->view, node);
    int64_t now_ns = sw_mono_ns();

    if (asker == NULL || !asker->up || n == NULL)
        return sw_err_set(err, SW_E_UNAVAILABLE, "the node has no session with this manager");
    if (req->n_images > RELEASE_IMAGES_MAX)
        return sw_err_set(err, SW_E_INVALID, "more than %u images", RELEASE_IMAGES_MAX);
    sw_map_init(&r.by_reference);
    for (size_t i = 0; i < req->n_images; i++)
        add_image(&r, req->images[i]);
    mark_services(&r, d->view);
    mark_copies(&r, asker, is_manager(n), now_ns);
    /* Copies of a registry's images are noted too: another node may not know of the registry. */
    for (size_t i = 0; i < r.n; i++)
        removable[i] = !r.verdicts[i].in_use && r.verdicts[i].has_copy &&
                       note_released(&asker->released, req->images[i]->manifest, now_ns);
    return 0;
}
