/* SPDX-License-Identifier: Apache-2.0
 * describe.c - resolve an image reference in its registry to a digest and a list of platforms. */
#include <errno.h>
#include <string.h>

#include "agent/image/manifest.h"
#include "agent/image/registry/query.h"
#include "common/base/alloc.h"
#include "common/base/buf.h"
#include "common/base/id.h"
#include "common/crypto/secret.h"

static int on_text(void *arg, const void *data, size_t n, struct sw_err *err)
{
    struct sw_buf *b = arg;

    if (b->len + n > MANIFEST_JSON_MAX)
        return sw_err_set(err, SW_E_INVALID, "the registry's answer is too large");
    sw_buf_add(b, data, n);
    return sw_buf_failed(b) ? sw_err_set(err, -ENOMEM, "read the registry's answer") : 0;
}

static void digest_of(const struct sw_buf *b, char out[IMAGE_DIGEST_LEN + 1])
{
    uint8_t sha256[SW_SHA256_BYTES];

    sw_sha256(b->data, b->len, sha256);
    strcpy(out, "sha256:");
    sw_hex(sha256, sizeof(sha256), out + 7);
}

static json_t *platform_json(const char *os, const char *arch, const char *variant)
{
    json_t *o = json_pack("{s:s, s:s}", "architecture", arch, "os", os);

    if (variant != NULL && *variant != '\0')
        (void)json_object_set_new(o, "variant", json_string(variant));
    return o;
}

/* A single-platform image has its platform in its config, so that blob is fetched. */
static int add_config_platform(const struct registry_query *a, struct run *run,
                               const struct manifest *m, json_t *list, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    SW_CLEANUP(config_facts_fini) struct config_facts facts = { 0 };
    const struct helper_request o = {
        .request = json_pack("{s:s, s:s, s:s, s:I, s:i}", "do", "blob", "repo", a->repo, "what",
                             m->config.digest, "size", (json_int_t)m->config.size, "from", 0),
        .file = -1,
        .take = on_text,
        .arg = &text
    };
    char digest[IMAGE_DIGEST_LEN + 1];
    int r = helper_client_call(run, &o, NULL, err);

    if (r == 0)
        digest_of(&text, digest);
    if (r == 0 && strcmp(digest, m->config.digest) != 0)
        r = sw_err_set(err, SW_E_INVALID, "digest mismatch: expected %s, got %s", m->config.digest,
                       digest);
    if (r == 0)
        r = config_facts_parse(&facts, sw_buf_str(&text), text.len, err);
    if (r == 0)
        (void)json_array_append_new(list,
                                    platform_json(facts.os, facts.architecture, facts.variant));
    return r;
}

static void add_listed(const struct manifest *index, json_t *list)
{
    for (size_t i = 0; i < index->n_items; i++) {
        const struct manifest_desc *d = &index->items[i];

        if (d->os != NULL && d->architecture != NULL && strcmp(d->os, "unknown") != 0)
            (void)json_array_append_new(list, platform_json(d->os, d->architecture, d->variant));
    }
}

int describe_run(const struct registry_query *a, struct run *run, json_t **answer,
                 struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    SW_CLEANUP(manifest_fini) struct manifest m = { 0 };
    const struct helper_request o = { .request = json_pack("{s:s, s:s, s:s}", "do", "manifest",
                                                           "repo", a->repo, "what", a->what),
                                      .file = -1,
                                      .take = on_text,
                                      .arg = &text };
    json_t *platforms = json_array();
    json_t *reply = NULL;
    const char *type;
    char digest[IMAGE_DIGEST_LEN + 1];
    int r = helper_client_call(run, &o, &reply, err);

    if (r == 0)
        r = manifest_parse(&m, sw_buf_str(&text), text.len, err);
    if (r == 0 && m.is_index)
        add_listed(&m, platforms);
    else if (r == 0)
        r = add_config_platform(a, run, &m, platforms, err);
    if (r == 0) {
        digest_of(&text, digest);
        type = m.media_type[0] != '\0' ? m.media_type
                                       : json_string_value(json_object_get(reply, "type"));
        *answer = json_pack("{s:{s:s, s:s, s:I}, s:O}", "Descriptor", "mediaType",
                            type != NULL ? type : "", "digest", digest, "size",
                            (json_int_t)text.len, "Platforms", platforms);
    }
    json_decref(platforms);
    json_decref(reply);
    return r;
}
