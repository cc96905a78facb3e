/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/deploy/select/parts.h"

#include <string.h>

#include "cli/base/base64.h"
#include "cli/base/text.h"
#include "cli/client/concurrent/prefetch.h"
#include "cli/client/digest.h"
#include "common/base/id.h"
#include "common/base/macro.h"
#include "common/crypto/secret.h"
#include "common/project/chunks.h"
#include "common/rules/limit.h"
#include "common/rules/service/project_files.h"

#define SECRETS    "TaskTemplate.ContainerSpec.Secrets"
#define PART_BYTES ((size_t)SW_SECRET_BYTES_MAX - 1024)

static_assert(SW_CHUNKS_MAGIC_BYTES + (SW_PROJECT_ARCHIVE_BYTES_MAX / SW_CHUNK_BYTES_MIN + 1) *
                                          SW_CHUNK_DIGEST_BYTES <=
                  PART_BYTES,
              "an index is one part");

/* Return: NULL if @secret is not a part. */
static const char *path_of(const json_t *secret)
{
    return json_string_value(json_object_get(js_get(secret, "Spec.Labels"), SW_LABEL_PROJECT_PATH));
}

static void add_names(json_t *names, const json_t *refs)
{
    const json_t *ref;
    size_t i;

    json_array_foreach(refs, i, ref)
    {
        if (text_prefix(js_str(ref, "File.Name"), SW_PROJECT_PARTS))
            json_object_set(names, js_str(ref, "SecretName"), json_true());
    }
}

/* @first: a secret whose name ends with "-1". @used: the names of the parts in use. */
static void add_version(json_t *versions, const json_t *first, const json_t *used)
{
    const char *name = js_str(first, "Spec.Name");
    json_t *version = json_pack("{s:O,s:[]}", "Labels", js_get(first, "Spec.Labels"), "Parts");
    int64_t index = js_int(first, "Version.Index");

    for (size_t n = 1;; n++) {
        SW_CLEANUP(sw_free_ptr) char *part = cli_printf("%.*s%zu", (int)strlen(name) - 1, name, n);

        if (json_object_get(used, part) == NULL)
            break;
        js_append_str(js_get(version, "Parts"), part);
    }
    js_set_int(version, "Index", index);
    json_array_insert_new(versions, index >= js_int(json_array_get(versions, 0), "Index") ? 0 : 1,
                          version);
}

json_t *parts_deployed(const struct deploy_cluster *cluster)
{
    json_auto_t *used = json_object();
    json_t *all = json_object();
    const json_t *each;
    const char *name;

    json_object_foreach(cluster->services, name, each)
        add_names(used, js_get(each, "Spec." SECRETS));
    json_object_foreach(js_get(cluster->all, "secrets"), name, each)
    {
        const char *path = path_of(each);

        if (path == NULL || !text_suffix(name, "-1") || json_object_get(used, name) == NULL)
            continue;
        if (json_object_get(all, path) == NULL)
            json_object_set_new(all, path, json_array());
        add_version(json_object_get(all, path), each, used);
    }
    return all;
}

void parts_content_init(struct parts_content *c, const struct project_archive *archive)
{
    const struct sw_buf *tar = &archive->tar;

    c->archive = archive;
    sw_buf_puts(&c->index, SW_CHUNKS_MAGIC);
    for (size_t at = 0, n; at < tar->len; at += n) {
        uint8_t digest[SW_SHA256_BYTES];

        n = sw_chunk_length(tar->data + at, tar->len - at);
        sw_sha256(tar->data + at, n, digest);
        sw_buf_add(&c->index, digest, sizeof(digest));
    }
    if (sw_buf_failed(&c->index))
        sw_out_of_memory();
}

void parts_content_fini(struct parts_content *c)
{
    sw_buf_fini(&c->index);
}

/* What the parts of @version have together if it is that of @c. */
static const struct sw_buf *stored_form(const json_t *version, const struct parts_content *c)
{
    return json_object_get(js_get(version, "Labels"), PARTS_LABEL_INDEX) != NULL ? &c->index
                                                                                 : &c->archive->tar;
}

static size_t count_parts(const struct sw_buf *stored)
{
    return (stored->len + PART_BYTES - 1) / PART_BYTES;
}

static json_t *part_spec(const json_t *version, const struct sw_buf *stored, size_t index)
{
    size_t offset = index * PART_BYTES;
    SW_CLEANUP(sw_free_ptr)
    char *data =
        base64_encode(stored->data + offset, SW_MIN(PART_BYTES, stored->len - offset), false);

    return json_pack("{s:O,s:O,s:s}", "Name", json_array_get(js_get(version, "Parts"), index),
                     "Labels", js_get(version, "Labels"), "Data", data);
}

static bool may_be_same(const json_t *version, const json_t *labels, const struct sw_buf *stored)
{
    json_auto_t *a = json_deep_copy(js_get(version, "Labels"));
    json_auto_t *b = json_deep_copy(labels);

    json_object_del(a, PARTS_LABEL_NO_PRIVATE);
    json_object_del(b, PARTS_LABEL_NO_PRIVATE);
    json_object_del(a, PARTS_LABEL_UNTRACKED);
    json_object_del(b, PARTS_LABEL_UNTRACKED);
    json_object_del(a, PARTS_LABEL_INDEX);
    json_object_del(b, PARTS_LABEL_INDEX);
    return js_len(version, "Parts") == count_parts(stored) && json_equal(a, b);
}

/* The request that compares one part of a version with that of an archive. */
struct comparison {
    char *url;
    json_t *body;
};

static struct comparison comparison_of(const struct deploy_cluster *cluster, const json_t *version,
                                       const struct sw_buf *stored, size_t index)
{
    const size_t offset = index * PART_BYTES;
    const char *name = js_text(json_array_get(js_get(version, "Parts"), index));
    SW_CLEANUP(sw_free_ptr)
    char *digest = digest_hex_of(stored->data + offset, SW_MIN(PART_BYTES, stored->len - offset));

    return (struct comparison){ cli_printf("/secrets/%s/compare?digest=1",
                                           js_str(cluster_object(cluster, "secrets", name), "ID")),
                                json_pack("{s:s}", "Digest", digest) };
}

static void comparison_fini(struct comparison *c)
{
    sw_free(c->url);
    json_decref(c->body);
}

void parts_prefetch(const struct deploy_cluster *cluster, const json_t *versions,
                    const json_t *labels, const struct parts_content *content)
{
    const json_t *version;
    size_t i;

    json_array_foreach(versions, i, version)
    {
        const struct sw_buf *stored = stored_form(version, content);
        const size_t n = may_be_same(version, labels, stored) ? count_parts(stored) : 0;

        for (size_t k = 0; k < n; k++) {
            SW_CLEANUP(comparison_fini)
            struct comparison c = comparison_of(cluster, version, stored, k);

            client_prefetch_request(
                cluster->client,
                &(struct prefetch_request){ .method = "POST", .path = c.url, .json = c.body });
        }
    }
}

static int compare_part(const struct deploy_cluster *cluster, const json_t *version,
                        const struct sw_buf *stored, size_t index, bool *is_same,
                        struct sw_err *err)
{
    SW_CLEANUP(comparison_fini)
    struct comparison c = comparison_of(cluster, version, stored, index);
    json_auto_t *answer = NULL;
    const int r = client_call(cluster->client, "POST", c.url, c.body, &answer, err);

    if (r < 0 && r != SW_E_NOT_FOUND) /* the part may just have been removed */
        return r;
    *is_same = js_bool(answer, "Same");
    return 0;
}

int parts_find(const struct deploy_cluster *cluster, const json_t *versions, const json_t *labels,
               const struct parts_content *c, json_t **out, struct sw_err *err)
{
    json_t *version;
    size_t i;

    json_array_foreach(versions, i, version)
    {
        const struct sw_buf *stored = stored_form(version, c);
        bool is_same = true;

        if (!may_be_same(version, labels, stored))
            continue;
        for (size_t k = 0; is_same && k < count_parts(stored); k++) {
            if (compare_part(cluster, version, stored, k, &is_same, err) < 0)
                return err->code;
        }
        if (is_same)
            break;
    }
    *out = json_array_get(versions, i);
    return 0;
}

json_t *parts_add(const char *stack, json_t *labels, const struct parts_content *c,
                  struct deploy_files *out)
{
    const struct sw_buf *tar = &c->archive->tar;
    uint8_t bytes[8];
    char generation[2 * sizeof(bytes) + 1];
    json_t *version;

    sw_random(bytes, sizeof(bytes));
    sw_hex(bytes, sizeof(bytes), generation);
    /* The name of a secret has at most 64 characters. */
    version = json_pack("{s:O,s:[o]}", "Labels", labels, "Parts",
                        json_sprintf("%.36s.files-%s-1", stack, generation));
    if (out->parts == NULL) {
        out->parts = json_array();
        out->chunks = json_object();
    }
    json_array_append_new(out->parts, part_spec(version, &c->index, 0));
    for (size_t i = 0, at = 0, n; at < tar->len; i++, at += n) {
        char name[SW_CHUNK_NAME_BYTES];

        n = sw_chunk_length(tar->data + at, tar->len - at);
        sw_chunk_index_name(c->index.data, i, name);
        json_object_set_new(out->chunks, name, json_stringn_nocheck(sw_buf_str(tar) + at, n));
    }
    cmd_append(&out->sent, &c->archive->files);
    return version;
}

void parts_refer(const char *service, const char *target, const json_t *version,
                 struct deploy_files *out)
{
    json_t *name;
    size_t i;

    json_array_foreach(js_get(version, "Parts"), i, name)
    {
        SW_CLEANUP(sw_free_ptr)
        char *file =
            cli_printf(SW_PROJECT_PARTS "%zu-%zu%s", i + 1, js_len(version, "Parts"), target);

        if (json_object_get(out->references, service) == NULL)
            json_object_set_new(out->references, service, json_array());
        json_array_append_new(json_object_get(out->references, service),
                              json_pack("{s:{s:s,s:s,s:s,s:i},s:O}", "File", "Name", file, "UID",
                                        "0", "GID", "0", "Mode", 0400, "SecretName", name));
    }
}
