/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/storage/backup/helper/backup.h"

#include <string.h>

#include "agent/storage/backup/helper/inside.h"
#include "agent/storage/backup/helper/item.h"
#include "common/backup/messages.h"
#include "common/rules/image_ref.h"

#define FETCH_S     3600 /* swarmd responds when it has the image */
#define IN_REGISTRY 2

#define WORKER_TAG_ERROR                                                                           \
    "only workers have this tag; on one of them, run \"swarm save IMAGE | swarm -H ssh://MANAGER " \
    "load\""

static const Swarm__V1__ManifestEntry *find_previous(const struct backup *b, const char *digest)
{
    for (size_t i = 0; b->previous != NULL && i < b->previous->n_images; i++) {
        const Swarm__V1__ManifestEntry *entry = b->previous->images[i];

        if (strcmp(entry->digest, digest) == 0 && catalog_has(&b->catalog, entry))
            return entry;
    }
    return NULL;
}

/* Return: as item_save(); IN_REGISTRY. */
static int fetch_and_save(struct backup *b, const Swarm__V1__BackupImage *candidate,
                          Swarm__V1__ManifestEntry *entry, struct sw_err *err)
{
    json_auto_t *body = codec_write(&backup_image_codec, candidate);
    const struct engine_request fetch = {
        .method = "POST", .path = "/snapshots/images/fetch", .body = body, .idle_s = FETCH_S
    };
    SW_CLEANUP(sw_free_ptr) char *reference = engine_escape(candidate->reference);
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("/images/get?names=%s", reference);
    SW_CLEANUP(pb_free_ptr) Swarm__V1__FetchedImage *image = NULL;
    json_auto_t *reply = NULL;
    struct sw_err failure;

    if (engine_send(b->op, &fetch, &reply, &failure) < 0 ||
        codec_decode(&fetched_image_codec, reply, &image, &failure) < 0) {
        operation_set_text(&entry->error, failure.msg);
        return ITEM_SOURCE_FAILED;
    }
    if (image->in_registry)
        return IN_REGISTRY;
    pb_set_string(&entry->image_id, image->id);
    return item_save(b->op, &(struct engine_request){ .method = "GET", .path = path }, "image.tar",
                     entry, err);
}

static int save_image(struct backup *b, const Swarm__V1__BackupImage *candidate,
                      Swarm__V1__ManifestEntry *entry, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *name = manifest_entry_name(entry);
    const Swarm__V1__ManifestEntry *previous = find_previous(b, entry->digest);
    int r = 0;

    if (previous != NULL) {
        manifest_copy_item(entry, previous);
        pb_set_string(&entry->image_id, previous->image_id);
    } else if (candidate->expected) {
        r = fetch_and_save(b, candidate, entry, err);
    } else {
        /* This is no error, because a service that has never had a task looks the same. */
        SW_CLEANUP(sw_free_ptr)
        char *warning = sw_asprintf(
            "%s was not saved, because no node has it: a restore needs it from a registry", name);

        if (candidate->required)
            operation_warn(b->manifest, warning);
        return 0;
    }
    if (r == ITEM_SOURCE_FAILED)
        operation_status(b->op, name, entry->error);
    if (r != IN_REGISTRY)
        pb_add(&b->manifest->n_images, &b->manifest->images, pb_clone(entry));
    return r < 0 ? r : 0;
}

/* A tag that only workers have cannot be saved: a restore would make it valid on every node. */
static void report_worker_tag(struct backup *b, const Swarm__V1__BackupImage *candidate,
                              Swarm__V1__ManifestEntry *entry)
{
    SW_CLEANUP(sw_free_ptr) char *name = manifest_entry_name(entry);
    SW_CLEANUP(sw_free_ptr)
    char *warning = sw_asprintf("%s was not saved: " WORKER_TAG_ERROR, name);

    if (candidate->required) {
        operation_status(b->op, name, WORKER_TAG_ERROR);
        pb_set_string(&entry->error, WORKER_TAG_ERROR);
        pb_add(&b->manifest->n_images, &b->manifest->images, pb_clone(entry));
    } else {
        operation_warn(b->manifest, warning);
    }
}

static bool has_own_registry(struct inside *in, const Swarm__V1__ManifestEntry *entry)
{
    SW_CLEANUP(sw_free_ptr) char *text = sw_strdup(entry->reference);
    struct sw_image_ref ref;
    struct sw_err ignored;

    return sw_image_ref_split(text, &ref, &ignored) == 0 && strcmp(ref.domain, "docker.io") != 0 &&
           inside_has(in, ref.domain);
}

static void warn_of_own_registry(struct backup *b, const Swarm__V1__ManifestEntry *entry,
                                 const char *obstacle)
{
    SW_CLEANUP(sw_free_ptr)
    char *warning =
        sw_asprintf("image %s is only in a registry of this cluster, and was not saved: %s",
                    entry->reference, obstacle);

    operation_warn(b->manifest, warning);
}

/* A registry inside the cluster would be lost with it, so its images count as local ones. */
static int handle_candidate(struct backup *b, struct inside *in, Swarm__V1__BackupImage *candidate,
                            Swarm__V1__ManifestEntry *entry, struct sw_err *err)
{
    const bool pulled = candidate->pulled;

    if (!candidate->local && has_own_registry(in, entry))
        candidate->local = true;
    else if (pulled)
        return operation_tick(b->op, err);
    if (pulled && entry->digest[0] == '\0')
        warn_of_own_registry(b, entry, "pull it on a manager, or deploy it with its digest");
    else if (entry->digest[0] == '\0')
        report_worker_tag(b, candidate, entry);
    else if (pulled && !candidate->expected && find_previous(b, entry->digest) == NULL)
        warn_of_own_registry(b, entry, "no node has it at present");
    else
        return save_image(b, candidate, entry, err);
    return 0;
}

int images_save(struct backup *b, struct sw_err *err)
{
    SW_CLEANUP(inside_fini) struct inside in = { 0 };
    json_auto_t *candidates = NULL;

    if (inside_load(&in, b->op, err) < 0 ||
        engine_call(b->op, "GET", "/snapshots/images?pulled=true", NULL, &candidates, err) < 0)
        return sw_err_wrap(err, "list the images");
    for (size_t i = 0; i < json_array_size(candidates); i++) {
        SW_CLEANUP(pb_free_ptr) Swarm__V1__BackupImage *candidate = NULL;
        SW_CLEANUP(pb_free_ptr)
        Swarm__V1__ManifestEntry *entry = pb_new(&swarm__v1__manifest_entry__descriptor);

        if (codec_decode(&backup_image_codec, json_array_get(candidates, i), &candidate, err) < 0)
            return sw_err_wrap(err, "list the images");
        pb_set_string(&entry->digest, candidate->digest);
        pb_set_string(&entry->reference, candidate->reference);
        for (size_t k = 0; k < candidate->n_names; k++)
            pb_add(&entry->n_names, &entry->names, sw_strdup(candidate->names[k]));
        if (handle_candidate(b, &in, candidate, entry, err) < 0)
            return err->code;
    }
    return 0;
}
