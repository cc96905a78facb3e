/* SPDX-License-Identifier: Apache-2.0 */
#include "common/http/url.h"

#include <errno.h>
#include <string.h>
#include <strings.h>

#include "common/base/alloc.h"
#include "common/base/buf.h"
#include "common/base/id.h"

#define PARAMS_MAX 1024u /* more than any client sends; bounds memory */

bool http_url_decode(char *s, bool plus_is_space)
{
    char *w = s;

    for (const char *r = s; *r != '\0'; r++) {
        if (*r == '%') {
            uint8_t byte;

            if (!sw_hex_parse(r + 1, &byte, 1) || byte == 0)
                return false;
            *w++ = (char)byte;
            r += 2;
        } else if (*r == '+' && plus_is_space) {
            *w++ = ' ';
        } else {
            *w++ = *r;
        }
    }
    *w = '\0';
    return true;
}

static int parse_params(struct http_url *u, char *query, struct sw_err *err)
{
    size_t n = 1;
    char *save = NULL;

    for (const char *p = query; *p != '\0'; p++)
        n += *p == '&';
    if (n > PARAMS_MAX)
        return sw_err_set(err, SW_E_INVALID, "too many query parameters");
    u->params = sw_calloc(n, sizeof(*u->params));
    for (char *p = strtok_r(query, "&", &save); p != NULL; p = strtok_r(NULL, "&", &save)) {
        char *eq = strchr(p, '=');
        char *value = p + strlen(p);

        if (eq != NULL) {
            *eq = '\0';
            value = eq + 1;
        }
        if (!http_url_decode(p, true) || !http_url_decode(value, true))
            return sw_err_set(err, SW_E_INVALID, "invalid URL escape in the query");
        u->params[u->n_params].name = p;
        u->params[u->n_params++].value = value;
    }
    return 0;
}

int http_url_parse(struct http_url *out, const char *target, struct sw_err *err)
{
    SW_CLEANUP(http_url_fini) struct http_url u = { 0 };
    const char *query;

    if (strncasecmp(target, "http://", 7) == 0) {
        target = strchr(target + 7, '/');
        if (target == NULL)
            target = "/";
    }
    if (target[0] != '/' && strcmp(target, "*") != 0)
        return sw_err_set(err, SW_E_INVALID, "invalid request target");
    u.path = sw_strndup(target, strcspn(target, "?#"));
    query = strchr(target, '?');
    if (query != NULL)
        u.text = sw_strndup(query + 1, strcspn(query + 1, "#"));
    if (!http_url_decode(u.path, false))
        return sw_err_set(err, SW_E_INVALID, "invalid URL escape in the path");
    if (u.text != NULL && parse_params(&u, u.text, err) < 0)
        return err->code;
    *out = u;
    u = (struct http_url){ 0 };
    return 0;
}

void http_url_fini(struct http_url *u)
{
    sw_free(u->path);
    sw_free(u->params);
    sw_free(u->text);
    memset(u, 0, sizeof(*u));
}
