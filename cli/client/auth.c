/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/client/auth.h"

#include <string.h>

#include "cli/base/base64.h"
#include "cli/base/text.h"
#include "cli/client/logins.h"
#include "cli/render/gojson.h"
#include "cli/spec/imageref.h"

static char *header_of(const json_t *o)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;

    gojson_compact(&text, o, false);
    return base64_encode(text.data, text.len, true);
}

char *auth_header(const char *image)
{
    SW_CLEANUP(imageref_fini) struct imageref ref = { 0 };
    SW_CLEANUP(sw_free_ptr)
    char *server = imageref_parse(image, &ref) ? logins_server(ref.domain) : NULL;
    json_auto_t *login = server != NULL ? logins_get(server) : NULL;

    return login != NULL ? header_of(login) : NULL;
}

char *auth_headers(void)
{
    json_auto_t *all = logins_all();

    return json_object_size(all) > 0 ? header_of(all) : NULL;
}

static int collect(void *arg, const char *data, size_t n, struct sw_err *err)
{
    (void)err;
    sw_buf_add(arg, data, n);
    return 0;
}

int client_call_auth(struct client *c, const struct client_stream *s, json_t **out,
                     struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf body = SW_BUF_INIT;
    struct client_stream with = *s;

    with.on_data = collect;
    with.arg = &body;
    if (client_stream(c, &with, err) < 0)
        return err->code;
    *out = body.len == 0 ? json_null()
                         : json_loadb(sw_buf_str(&body), body.len, JSON_DECODE_ANY, NULL);
    if (*out == NULL)
        return sw_err_set(err, SW_E_PROTOCOL, "the daemon's answer is not JSON");
    return 0;
}
