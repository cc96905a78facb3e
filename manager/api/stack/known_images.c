/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/api/stack/known_images.h"

#include <string.h>

#include "manager/stack/downgrade.h"
#include "manager/storage/check/check.h"
#include "proto/pb.h"

/* These bound the record. An image beyond them is checked as one that is not known. */
static constexpr size_t IMAGES_MAX = 500;
static constexpr size_t IMAGE_BYTES_MAX = 512;

static const Swarm__V1__StackImage *find(const Swarm__V1__Stack *s, const char *digest)
{
    for (size_t i = 0; s != nullptr && i < s->n_known_images; i++) {
        if (strcmp(s->known_images[i]->digest, digest) == 0)
            return s->known_images[i];
    }
    return nullptr;
}

const Swarm__V1__StackImage *known_images_find(const struct view *v,
                                               const Swarm__V1__ServiceSpec *spec)
{
    const char *stack = stack_name_of(spec->annotations);

    return stack != nullptr ? find(stack_find(v, stack), stack_image_digest(spec->task->container))
                            : nullptr;
}

static void note_used(struct sw_map *used, const Swarm__V1__StackService *item)
{
    if (item != nullptr)
        sw_strmap_set(used, stack_image_digest(item->spec->task->container), used);
}

/* The manifest of @r is not in the view yet. */
static void drop_unused(const struct stack_request *r, Swarm__V1__Stack *s)
{
    SW_CLEANUP(sw_map_fini) struct sw_map used = {};
    size_t n = 0;

    for (size_t i = 0; i < r->draft.services.n + r->draft.kept.n; i++)
        note_used(&used, stack_draft_service_at(&r->draft, i)->service);
    for (size_t i = 0; i < s->n_revisions; i++) {
        const Swarm__V1__StackManifest *m = stack_manifest(r->a->view, s, s->revisions[i]->number);

        for (size_t k = 0; k < m->n_services + m->n_kept; k++)
            note_used(&used, stack_service_at(r->a->view, m, k));
    }
    for (size_t i = 0; i < s->n_known_images; i++) {
        if (n < IMAGES_MAX && sw_strmap_get(&used, s->known_images[i]->digest) != nullptr)
            s->known_images[n++] = s->known_images[i];
        else
            pb_free(s->known_images[i]);
    }
    s->n_known_images = n;
}

void known_images_commit(const struct stack_request *r, Swarm__V1__Stack *edit)
{
    const size_t n = edit->n_known_images;

    for (size_t i = 0; i < r->draft.services.n; i++) {
        const Swarm__V1__ServiceSpec *spec = r->draft.services.v[i]->service->spec;
        const struct data_facts *facts = sw_strmap_get(&r->facts, spec->annotations->name);
        Swarm__V1__StackImage image = SWARM__V1__STACK_IMAGE__INIT;

        image.digest = (char *)(uintptr_t)stack_image_digest(spec->task->container);
        if (facts == nullptr || !facts->knows_image || *image.digest == '\0' ||
            find(edit, image.digest) != nullptr)
            continue;
        image.volumes = facts->image_volumes.v;
        image.n_volumes = facts->image_volumes.n;
        if (protobuf_c_message_get_packed_size(&image.base) <= IMAGE_BYTES_MAX)
            pb_add(&edit->n_known_images, &edit->known_images, pb_clone(&image));
    }
    if (edit->n_known_images > n)
        drop_unused(r, edit);
}
