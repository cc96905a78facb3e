/* SPDX-License-Identifier: Apache-2.0
 * The file of --eab-file, the ACME settings of a request, and the secret with a DNS token. */
// uses: cli_cmd manager_certs
#include "cli/cmd/cert/files.h"
#include "common/base/alloc.h"
#include "manager/https/certs/settings.h"
#include "proto/pb.h"

static struct view *view_with_secret(const uint8_t *data, size_t size)
{
    Swarm__V1__Secret *s = pb_new(&swarm__v1__secret__descriptor);
    struct view *v = sw_allocated(view_new());

    s->meta = pb_new(&swarm__v1__meta__descriptor);
    s->meta->key = 1;
    pb_set_bytes(&s->meta->id, "0123456789abcdef", SW_ID_BYTES);
    s->spec = pb_new(&swarm__v1__secret_spec__descriptor);
    s->spec->annotations = pb_new(&swarm__v1__annotations__descriptor);
    pb_set_string(&s->spec->annotations->name, "token");
    pb_set_bytes(&s->spec->data, data, size);
    if (view_load(v, VIEW_SECRET, s) < 0)
        abort();
    return v;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__AcmeSettings *s = pb_new(&swarm__v1__acme_settings__descriptor);
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    json_auto_t *body = json_loadb((const char *)data, size, 0, NULL);
    json_auto_t *options =
        json_pack("{s:s,s:s}", "URL", "https://ca.test", "DNS", "cloudflare:token");
    struct view *v = view_with_secret(data, size);
    struct sw_err err;

    sw_buf_add(&text, data, size);
    (void)cert_file_parse_eab(&text, options, &err);
    (void)cert_settings_read(v, options, s, &err);
    (void)cert_settings_read(v, body, s, &err);
    view_free(v);
    return 0;
}
