/* SPDX-License-Identifier: Apache-2.0
 * describe.c - resolve an image reference in its registry to a digest and a list of platforms. */
#include <string.h>

#include "agent/image/disk.h"
#include "agent/image/manifest.h"
#include "agent/image/registry/helper_setup.h"
#include "agent/image/registry/query.h"
#include "common/base/alloc.h"
#include "common/base/buf.h"
#include "common/json/member.h"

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
        .request = json_pack("{s:s, s:s, s:s, s:I, s:i}", "do", "blob", "repo",
                             sw_json_text(a->request, "repo"), "what", m->config.digest, "size",
                             (json_int_t)m->config.size, "from", 0),
        .file = -1,
        .text = &text,
        .text_max = MANIFEST_JSON_MAX
    };
    char digest[IMAGE_DIGEST_LEN + 1];
    int r = helper_client_call(run, &o, NULL, err);

    if (r == 0)
        disk_digest(text.data, text.len, digest);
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

static int describe_run(const struct registry_query *a, struct run *run, json_t **answer,
                        struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    SW_CLEANUP(manifest_fini) struct manifest m = { 0 };
    const struct helper_request o = {
        .request = json_incref(a->request), .file = -1, .text = &text, .text_max = MANIFEST_JSON_MAX
    };
    json_auto_t *platforms = json_array();
    json_auto_t *reply = NULL;
    char digest[IMAGE_DIGEST_LEN + 1];
    int r = helper_client_call(run, &o, &reply, err);

    if (r == 0)
        r = manifest_parse(&m, sw_buf_str(&text), text.len, err);
    if (r == 0 && m.is_index)
        add_listed(&m, platforms);
    else if (r == 0)
        r = add_config_platform(a, run, &m, platforms, err);
    if (r < 0)
        return r;
    disk_digest(text.data, text.len, digest);
    *answer = json_pack("{s:{s:s, s:s, s:I}, s:O}", "Descriptor", "mediaType",
                        m.media_type[0] != '\0' ? m.media_type : sw_json_text(reply, "type"),
                        "digest", digest, "size", (json_int_t)text.len, "Platforms", platforms);
    return 0;
}

int registry_describe(struct registry_query **out, const struct registry_settings *s,
                      struct uv_loop_s *loop, const struct image_ref *ref, const char *auth,
                      registry_answer *done, void *arg, struct sw_err *err)
{
    size_t host_len = strcspn(ref->name, "/");
    SW_CLEANUP(sw_free_ptr) char *host = sw_strndup(ref->name, host_len);
    const char *tag = ref->tag[0] != '\0' ? ref->tag : "latest";
    const struct registry_query q = {
        .run = describe_run,
        .setup = setup_json(s, host, setup_auth(auth)),
        .request = json_pack("{s:s, s:s, s:s}", "do", "manifest", "repo", ref->name + host_len + 1,
                             "what", ref->digest[0] != '\0' ? ref->digest : tag),
        .deadline_ms = REGISTRY_DESCRIBE_MS,
        .done = done,
        .arg = arg
    };

    return registry_query_start(out, s, loop, &q, err);
}
