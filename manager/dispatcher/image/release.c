/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/dispatcher/image/release.h"

#include <string.h>

#include "common/base/alloc.h"
#include "common/base/array.h"
#include "common/base/time.h"
#include "manager/dispatcher/image/copies.h"
#include "manager/dispatcher/session.h"
#include "manager/view/description.h"

#define REFERENCES_MAX 65536u /* names and digests in one request */

struct verdict {
    const Swarm__V1__UnusedImage *image;
    bool in_use;
    bool has_copy; /* in a registry or on another node; also set if it needs none */
};

struct review {
    struct dispatcher *d;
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

    if (known == NULL && r->by_reference.len < REFERENCES_MAX) {
        sw_strmap_set(&r->by_reference, reference, v);
        v->in_use = v->in_use || image_copies_is_referenced(r->d, reference);
    } else if (known != v) {
        v->in_use = true;
    }
}

static bool is_obsolete_build(struct dispatcher *d, const Swarm__V1__UnusedImage *image,
                              bool by_user)
{
    if (!image->untagged_build)
        return false;
    for (size_t i = 0; i < image->n_digests; i++)
        if (image_copies_is_reachable(d, image->digests[i], !by_user))
            return false;
    return !image_copies_is_reachable(d, image->manifest, !by_user);
}

static void add_image(struct review *r, const Swarm__V1__UnusedImage *image,
                      const Swarm__V1__ReleaseImagesRequest *req)
{
    struct verdict *v = &r->verdicts[r->n++];
    const bool obsolete = is_obsolete_build(r->d, image, req->by_user);

    *v = (struct verdict){ .image = image,
                           .in_use = req->superseded && !obsolete,
                           .has_copy = image->in_registry || obsolete };
    add_reference(r, v, image->manifest);
    for (size_t i = 0; i < image->n_digests; i++)
        add_reference(r, v, image->digests[i]);
    for (size_t i = 0; i < image->n_names; i++)
        add_reference(r, v, image->names[i]);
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

    if (now_ns >= released->until_ns)
        released->n = 0;
    if (!is_released(released, digest, now_ns)) {
        if (released->n == RELEASE_PENDING_MAX)
            return false;
        sw_array_grow(released->hashes, released->n, 1);
        released->hashes[released->n++] = hash_of(digest);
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

uint64_t release_state_id(const struct view *v)
{
    const Swarm__V1__Cluster *c = view_cluster(v);

    if (c == NULL)
        return 0;
    return c->restored_ns != 0 ? c->restored_ns : c->meta->created_ns;
}

int release_images(struct dispatcher *d, uint64_t node, const Swarm__V1__ReleaseImagesRequest *req,
                   protobuf_c_boolean *removable, struct sw_err *err)
{
    SW_CLEANUP(review_fini) struct review r = { .d = d };
    struct session *asker = sw_map_get(&d->by_node, node);
    const struct view_node *n = view_node(d->view, node);
    int64_t now_ns = sw_mono_ns();

    if (asker == NULL || !asker->up || n == NULL)
        return sw_err_set(err, SW_E_UNAVAILABLE, "the node has no session with this manager");
    if (req->n_images > RELEASE_IMAGES_MAX)
        return sw_err_set(err, SW_E_INVALID, "more than %u images", RELEASE_IMAGES_MAX);
    for (size_t i = 0; i < req->n_images; i++)
        add_image(&r, req->images[i], req);
    if (req->for_prune) {
        for (size_t i = 0; i < r.n; i++)
            removable[i] = !r.verdicts[i].in_use;
        return 0;
    }
    mark_copies(&r, asker, is_manager(n), now_ns);
    /* Copies of a registry's images are noted too: another node may not know of the registry. */
    for (size_t i = 0; i < r.n; i++)
        removable[i] = !r.verdicts[i].in_use && r.verdicts[i].has_copy &&
                       note_released(&asker->released, req->images[i]->manifest, now_ns);
    return 0;
}
