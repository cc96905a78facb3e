/* SPDX-License-Identifier: Apache-2.0
 * describe.c - resolve an image reference in its registry to a digest and a list of platforms. */
#include <string.h>

#include "agent/image/config_json.h"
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

/* Reads the manifest or the blob @d of the repository. @kind is the helper's word for it. */
static int fetch(const struct registry_query *a, struct run *run, const char *kind,
                 const struct manifest_desc *d, struct sw_buf *text, struct sw_err *err)
{
    const struct helper_request o = { .request = json_pack("{s:s, s:s, s:s, s:I, s:i}", "do", kind,
                                                           "repo", sw_json_text(a->request, "repo"),
                                                           "what", d->digest, "size",
                                                           (json_int_t)d->size, "from", 0),
                                      .file = -1,
                                      .text = text,
                                      .text_max = MANIFEST_JSON_MAX };
    char digest[IMAGE_DIGEST_LEN + 1];
    const int r = helper_client_call(run, &o, NULL, err);

    if (r != 0)
        return r;
    disk_digest(text->data, text->len, digest);
    return strcmp(digest, d->digest) == 0
               ? 0
               : sw_err_set(err, SW_E_INVALID, "digest mismatch: expected %s, got %s", d->digest,
                            digest);
}

/* A single-platform image has its platform in its config, so that blob is fetched into @config. */
static int add_config_platform(const struct registry_query *a, struct run *run,
                               const struct manifest *m, json_t *list, struct sw_buf *config,
                               struct sw_err *err)
{
    SW_CLEANUP(config_facts_fini) struct config_facts facts = { 0 };
    int r = fetch(a, run, "blob", &m->config, config, err);

    if (r == 0)
        r = config_facts_parse(&facts, sw_buf_str(config), config->len, err);
    if (r == 0)
        (void)json_array_append_new(list,
                                    platform_json(facts.os, facts.architecture, facts.variant));
    return r;
}

/* Fetches the config for this node's platform, or else for the first one. Return: false if that has failed. */
static bool fetch_listed_config(const struct registry_query *a, struct run *run,
                                const struct manifest *index, struct sw_buf *config)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    SW_CLEANUP(manifest_fini) struct manifest m = {};
    const struct manifest_desc *chosen;
    struct platform here;
    struct sw_err ignored;

    platform_here(&here);
    chosen = manifest_choose(index, &here);
    if (chosen == nullptr && index->n_items > 0)
        chosen = &index->items[0];
    return chosen != nullptr && fetch(a, run, "manifest", chosen, &text, &ignored) == 0 &&
           manifest_parse(&m, sw_buf_str(&text), text.len, &ignored) == 0 && !m.is_index &&
           fetch(a, run, "blob", &m.config, config, &ignored) == 0;
}

static void add_volumes(json_t *answer, const struct sw_buf *config)
{
    json_auto_t *root = nullptr;
    struct sw_err ignored;
    const char *path;
    json_t *paths, *value;

    if (config_json_parse(&root, sw_buf_str(config), config->len, &ignored) < 0)
        return;
    paths = json_array();
    json_object_foreach(json_object_get(json_object_get(root, "config"), "Volumes"), path,
                        value)(void) json_array_append_new(paths, json_string(path));
    (void)json_object_set_new(answer, "Volumes", paths);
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
    SW_CLEANUP(sw_buf_fini) struct sw_buf config = SW_BUF_INIT;
    SW_CLEANUP(manifest_fini) struct manifest m = { 0 };
    const json_t *known = json_object_get(a->request, "known");
    const struct helper_request o = { .request =
                                          json_pack("{s:s, s:s, s:s}", "do", "manifest", "repo",
                                                    sw_json_text(a->request, "repo"), "what",
                                                    sw_json_text(a->request, "what")),
                                      .file = -1,
                                      .text = &text,
                                      .text_max = MANIFEST_JSON_MAX };
    json_auto_t *platforms = json_array();
    json_auto_t *reply = NULL;
    char digest[IMAGE_DIGEST_LEN + 1];
    int r = helper_client_call(run, &o, &reply, err);

    if (r == 0)
        r = manifest_parse(&m, sw_buf_str(&text), text.len, err);
    if (r == 0 && m.is_index)
        add_listed(&m, platforms);
    else if (r == 0)
        r = add_config_platform(a, run, &m, platforms, &config, err);
    if (r != 0)
        return r;
    disk_digest(text.data, text.len, digest);
    *answer = json_pack("{s:{s:s, s:s, s:I}, s:O}", "Descriptor", "mediaType",
                        m.media_type[0] != '\0' ? m.media_type : sw_json_text(reply, "type"),
                        "digest", digest, "size", (json_int_t)text.len, "Platforms", platforms);
    if (known != nullptr && json_object_get(known, digest) == nullptr &&
        (!m.is_index || fetch_listed_config(a, run, &m, &config)))
        add_volumes(*answer, &config);
    return 0;
}

int registry_describe(struct registry_query **out, const struct registry_settings *s,
                      struct uv_loop_s *loop, const struct image_ref *ref, const char *auth,
                      const json_t *known, registry_answer *done, void *arg, struct sw_err *err)
{
    size_t host_len = strcspn(ref->name, "/");
    SW_CLEANUP(sw_free_ptr) char *host = sw_strndup(ref->name, host_len);
    const char *tag = ref->tag[0] != '\0' ? ref->tag : "latest";
    const struct registry_query q = { .run = describe_run,
                                      .setup = setup_json(s, host, setup_auth(auth)),
                                      .request = json_pack(
                                          "{s:s, s:s, s:o*}", "repo", ref->name + host_len + 1,
                                          "what", ref->digest[0] != '\0' ? ref->digest : tag,
                                          "known", json_deep_copy(known)),
                                      .deadline_ms = REGISTRY_DESCRIBE_MS,
                                      .done = done,
                                      .arg = arg };

    return registry_query_start(out, s, loop, &q, err);
}
