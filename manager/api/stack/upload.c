/* SPDX-License-Identifier: Apache-2.0
 * upload.c - store the files of a project: first the indexes, and then the chunks that these lack. */
#include <string.h>

#include "common/base/id.h"
#include "common/base/macro.h"
#include "common/crypto/backup.h"
#include "common/crypto/secret.h"
#include "common/project/chunks.h"
#include "common/rules/service/project_files.h"
#include "manager/api/control/put.h"
#include "manager/api/stack/request.h"
#include "proto/pb.h"

/* In one turn of the loop. */
#define STEP_BYTES  ((size_t)512 << 10) /* uncompressed */
#define STEP_CHUNKS 100

/* For the chunks of all stacks, so that the cluster state still fits into a backup. */
constexpr size_t STORED_BYTES_MAX = SW_BACKUP_MAX_BYTES / 4 * 3;

static int add_index(struct stack_request *r, const json_t *body, struct txn *x, struct sw_err *err)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__SecretSpec *spec = NULL;
    const struct view_object *stored;
    struct stack_file file = { .kind = VIEW_SECRET, .author = r->author };

    if (codec_decode(&codec_secret_spec, body, (void **)&spec, err) < 0)
        return err->code;
    if (spec->annotations == NULL || sw_chunk_index_count(spec->data.data, spec->data.len) == 0)
        return sw_err_set(err, SW_E_INVALID, "each secret must have a name and an index of chunks");
    stored = view_by_name(r->a->view, VIEW_SECRET, spec->annotations->name);
    if (stored != NULL && !pb_equal(((const Swarm__V1__Secret *)stored->msg)->spec, spec))
        return sw_err_set(err, SW_E_CONFLICT, "secret %s already exists", stored->name);
    file.spec = spec;
    file.data = spec->data;
    if (stored == NULL)
        return control_data_put(r->a->control, x, &file, err) < 0 ? err->code : 0;
    for (size_t i = 0; i < stack_chunk_count(stored->msg); i++) {
        char name[SW_CHUNK_NAME_BYTES];

        sw_chunk_index_name(spec->data.data, i, name);
        if (stack_chunk(r->a->view, stored->msg, i) == NULL)
            (void)json_array_append_new(r->missing, json_string(name));
    }
    return 0;
}

/* One request is always allowed, so that a full cluster still takes an ordinary change. */
static size_t room_for_chunks(const struct view *v)
{
    size_t left = STORED_BYTES_MAX;

    resource_each(chunk, v, RESOURCE_STACK_CHUNK) left -= SW_MIN(left, chunk->payload.len);
    return SW_MAX(left, SW_CHUNKS_UPLOAD_BYTES_MAX);
}

int stack_upload_indexes(struct stack_request *r, struct txn *x, struct sw_err *err)
{
    const json_t *all = json_object_get(r->body, "Secrets"), *each;
    size_t i;

    if (!json_is_array(all) || json_array_size(all) > SW_PROJECT_ENTRIES_MAX)
        return sw_err_set(err, SW_E_INVALID, "Secrets must be a list of at most %u objects",
                          SW_PROJECT_ENTRIES_MAX);
    (void)json_array_clear(r->missing);
    json_array_foreach(all, i, each)
    {
        if (add_index(r, each, x, err) < 0)
            return err->code;
        txn_mark(x);
    }
    if (json_array_size(r->missing) > SW_CHUNKS_UPLOAD_BYTES_MAX / SW_CHUNK_BYTES_MAX)
        r->room_bytes = room_for_chunks(r->a->view);
    return 0;
}

int stack_upload_chunks(const struct view *v, const uint8_t **at, const uint8_t *end, struct txn *x,
                        struct sw_err *err)
{
    SW_CLEANUP(sw_secret_buf_fini) struct sw_buf content = SW_BUF_INIT;
    SW_CLEANUP(sw_strs_fini) struct sw_strs added = { 0 };

    for (size_t n = 0, bytes = 0; *at < end && n < STEP_CHUNKS && bytes < STEP_BYTES; n++) {
        const uint8_t *stream = *at;
        uint8_t digest[SW_SHA256_BYTES];
        char name[SW_CHUNK_NAME_BYTES];
        Swarm__V1__Resource *chunk;

        sw_buf_clear(&content);
        if (sw_chunk_expand(at, end, &content, err) < 0)
            return err->code;
        bytes += content.len;
        sw_sha256(content.data, content.len, digest);
        sw_hex(digest, sizeof(digest), name);
        if (resource_find(v, RESOURCE_STACK_CHUNK, name) != NULL || sw_strs_has(&added, name))
            continue;
        sw_strs_add(&added, name);
        chunk = pb_new(&swarm__v1__resource__descriptor);
        chunk->type = RESOURCE_STACK_CHUNK;
        pb_set_string(&chunk->name, name);
        pb_set_bytes(&chunk->payload, stream, (size_t)(*at - stream));
        (void)txn_create(x, VIEW_RESOURCE, chunk);
    }
    return 0;
}
