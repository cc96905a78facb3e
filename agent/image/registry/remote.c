/* SPDX-License-Identifier: Apache-2.0
 * remote.c - implements struct image_remote for agent/image; each call is a request to
 * swarm-registry. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "agent/image/registry/helper_client.h"
#include "agent/image/registry/helper_setup.h"
#include "agent/image/registry/registry.h"
#include "common/base/alloc.h"
#include "common/base/parse.h"
#include "common/json/member.h"

#define DOCUMENT_MAX ((size_t)16 << 20)

struct remote {
    char *program;
    json_t *setup;
    char repo[IMAGE_NAME_MAX + 1]; /* "library/web" */
    struct run run;
};

/* @out is "" unless @answer has a valid digest. */
static void take_digest(const json_t *answer, char out[IMAGE_DIGEST_LEN + 1])
{
    const char *digest = json_string_value(json_object_get(answer, "digest"));

    strcpy(out, digest != NULL && image_digest_is_valid(digest) ? digest : "");
}

static int remote_open(void *arg, int cancel_fd, struct sw_err *err)
{
    struct remote *m = arg;

    return helper_client_open(&m->run, m->program, m->setup, cancel_fd, err);
}

static void remote_close(void *arg)
{
    struct remote *m = arg;

    helper_client_close(&m->run);
}

static int remote_manifest(void *arg, const char *what, struct sw_buf *out, char type[128],
                           struct sw_err *err)
{
    struct remote *m = arg;
    struct helper_request o = { .request = json_pack("{s:s, s:s, s:s}", "do", "manifest", "repo",
                                                     m->repo, "what", what),
                                .file = -1,
                                .text = out,
                                .text_max = DOCUMENT_MAX,
                                .pull = true };
    json_t *answer = NULL;
    int r = helper_client_call(&m->run, &o, &answer, err);

    (void)snprintf(type, 128, "%s", sw_json_text(answer, "type"));
    json_decref(answer);
    return r;
}

static int remote_resolve(void *arg, const char *what, char digest[IMAGE_DIGEST_LEN + 1],
                          struct sw_err *err)
{
    struct remote *m = arg;
    struct helper_request o = { .request = json_pack("{s:s, s:s, s:s}", "do", "resolve", "repo",
                                                     m->repo, "what", what),
                                .file = -1,
                                .pull = true };
    json_t *answer = NULL;
    int r = helper_client_call(&m->run, &o, &answer, err);

    take_digest(answer, digest);
    json_decref(answer);
    return r;
}

static int remote_tags(void *arg, struct sw_buf *out, struct sw_err *err)
{
    struct remote *m = arg;
    struct helper_request o = { .request = json_pack("{s:s, s:s}", "do", "tags", "repo", m->repo),
                                .file = -1,
                                .text = out,
                                .text_max = DOCUMENT_MAX,
                                .pull = true };

    return helper_client_call(&m->run, &o, NULL, err);
}

static int remote_blob(void *arg, unsigned lane, const char *digest, uint64_t size, uint64_t from,
                       int (*take)(void *take_arg, const void *data, size_t n, struct sw_err *err),
                       void *take_arg, struct sw_err *err)
{
    struct remote *m = arg;
    struct helper_request o = { .lane = lane,
                                .request = json_pack("{s:s, s:s, s:s, s:I, s:I}", "do", "blob",
                                                     "repo", m->repo, "what", digest, "size",
                                                     (json_int_t)size, "from", (json_int_t)from),
                                .file = -1,
                                .take = take,
                                .arg = take_arg,
                                .pull = true };

    return helper_client_call(&m->run, &o, NULL, err);
}

static int remote_has(void *arg, unsigned lane, const char *digest, bool *out, struct sw_err *err)
{
    struct remote *m = arg;
    struct helper_request o = { .lane = lane,
                                .request = json_pack("{s:s, s:s, s:s}", "do", "has", "repo",
                                                     m->repo, "what", digest),
                                .file = -1 };
    json_t *answer = NULL;
    int r = helper_client_call(&m->run, &o, &answer, err);

    *out = json_is_true(json_object_get(answer, "has"));
    json_decref(answer);
    return r;
}

static int on_sent(void *arg, const void *data, size_t n, struct sw_err *err)
{
    const struct image_sending *what = arg;

    (void)n, (void)err;
    what->sent(what->arg, sw_uint_or(data, 0)); /* frame payloads are NUL-terminated */
    return 0;
}

static int remote_send(void *arg, unsigned lane, const struct image_sending *what,
                       struct image_sent *out, struct sw_err *err)
{
    struct remote *m = arg;
    struct helper_request o = { .lane = lane,
                                .request = json_pack("{s:s, s:s, s:s, s:I, s:s, s:b}", "do",
                                                     "upload", "repo", m->repo, "what",
                                                     what->digest, "size", (json_int_t)what->size,
                                                     "mount", what->mount, "gzip", what->compress),
                                .file = what->file,
                                .take = on_sent,
                                .arg = (void *)(uintptr_t)what };
    json_t *answer = NULL;
    int r = helper_client_call(&m->run, &o, &answer, err);

    out->mounted = json_is_true(json_object_get(answer, "mounted"));
    out->size = (uint64_t)json_integer_value(json_object_get(answer, "size"));
    take_digest(answer, out->digest);
    if (r == 0 && what->compress && !out->mounted && out->digest[0] == '\0')
        r = sw_err_set(err, SW_E_PROTOCOL, "swarm-registry reported no digest");
    json_decref(answer);
    return r;
}

static int remote_put(void *arg, const char *what, const char *type, int file, uint64_t size,
                      struct sw_err *err)
{
    struct remote *m = arg;
    struct helper_request o = { .request = json_pack("{s:s, s:s, s:s, s:s, s:I}", "do", "put",
                                                     "repo", m->repo, "what", what, "type", type,
                                                     "size", (json_int_t)size),
                                .file = file };

    return helper_client_call(&m->run, &o, NULL, err);
}

static int remote_copy(void *arg, const char *digest, const char *from, struct sw_err *err)
{
    struct remote *m = arg;
    struct helper_request o = { .request = json_pack("{s:s, s:s, s:s, s:s}", "do", "copy", "repo",
                                                     m->repo, "what", digest, "from", from),
                                .file = -1 };

    return helper_client_call(&m->run, &o, NULL, err);
}

static void remote_free(void *arg)
{
    struct remote *m = arg;

    json_decref(m->setup);
    sw_free(m->program);
    sw_free(m);
}

int registry_remote(struct image_remote *out, const struct registry_settings *s,
                    const struct image_ref *ref, const char *auth, struct sw_err *err)
{
    size_t host_len = strcspn(ref->name, "/");
    SW_CLEANUP(sw_free_ptr) char *host = sw_strndup(ref->name, host_len);
    struct remote *m = sw_calloc(1, sizeof(*m));

    (void)snprintf(m->repo, sizeof(m->repo), "%.*s", IMAGE_NAME_MAX, ref->name + host_len + 1);
    m->program = sw_strdup(s->program);
    m->setup = setup_json(s, host, setup_auth(auth));
    if (m->setup == NULL) {
        remote_free(m);
        return sw_err_set(err, SW_E_INVALID, "the registry settings are not valid UTF-8");
    }
    *out = (struct image_remote){ .open = remote_open,
                                  .close = remote_close,
                                  .resolve = remote_resolve,
                                  .manifest = remote_manifest,
                                  .tags = remote_tags,
                                  .blob = remote_blob,
                                  .has = remote_has,
                                  .send = remote_send,
                                  .put = remote_put,
                                  .copy = remote_copy,
                                  .free = remote_free,
                                  .arg = m };
    return 0;
}
