/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/cmd/cert/files.h"

#include <errno.h>
#include <string.h>

#include "cli/cmd/common.h"
#include "common/base/bytes.h"
#include "common/base/text.h"
#include "common/rules/tls/pem.h"

/* An ASN.1 SEQUENCE with a length in the long form. */
static bool is_der(const struct sw_buf *b)
{
    return b->len > 2 && b->data[0] == 0x30 && b->data[1] >= 0x80 && b->data[1] <= 0x83;
}

static bool is_traefik_store(const struct sw_buf *b)
{
    const char *text = sw_buf_str(b);

    return strstr(text, "-----BEGIN") == NULL && strstr(text, "\"Account\"") != NULL &&
           strstr(text, "\"Certificates\"") != NULL;
}

static int refuse_traefik_store(struct sw_err *err)
{
    return sw_err_set(err, SW_E_INVALID,
                      "this is Traefik's acme.json; for each host, run: jq -r '.[].Certificates[]? "
                      "| select(.domain.main == \"HOST\") | .certificate, .key | @base64d' "
                      "acme.json | swarm cert add -");
}

static int copy_blocks(struct sw_buf *text, struct sw_buf *out, struct sw_err *err)
{
    SW_CLEANUP(sw_pem_fini) struct sw_pem p = { 0 };
    int r;

    if (is_der(text))
        return sw_err_set(err, SW_E_INVALID,
                          "the file is DER or PKCS #12, not PEM: convert it with 'openssl x509 -in "
                          "FILE', 'openssl pkey -in FILE' or 'openssl pkcs12 -noenc -in FILE'");
    if (sw_text_clean(text, err) < 0)
        return err->code;
    p.rest = sw_buf_str(text);
    while ((r = sw_pem_next(&p, err)) == 0)
        sw_pem_write(out, p.label, &p.der);
    if (r < 0)
        return r;
    return p.line > 0 ? 0 : sw_err_set(err, SW_E_INVALID, "the file has no \"-----BEGIN\" line");
}

int cert_file_read_pem(const char *path, struct sw_buf *out, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    int r = cmd_read(path, SW_PEM_MAX_BYTES, &text, err);

    if ((r == 0 || r == -EFBIG) && is_traefik_store(&text))
        return refuse_traefik_store(err);
    if (r < 0)
        return r;
    return copy_blocks(&text, out, err) < 0 ? sw_err_wrap(err, "%s", path) : 0;
}

static char *unquote(char *s)
{
    s = sw_text_trim(s);
    s += strspn(s, "\"'");
    s[strcspn(s, "\"'")] = '\0';
    return s;
}

static const char *member_named(const char *name)
{
    if (sw_strcasestr(name, "kid") != NULL ||
        (sw_strcasestr(name, "key") != NULL && sw_strcasestr(name, "id") != NULL))
        return "EABKeyID";
    return sw_strcasestr(name, "mac") != NULL ||
                   (sw_strcasestr(name, "key") != NULL && sw_strcasestr(name, "eab") != NULL)
               ? "EABKey"
               : NULL;
}

/* Return: false if @item repeats a value or is malformed. */
static bool read_item(char *item, json_t *found)
{
    char *separator = strpbrk(item, ":=");
    const char *member = json_object_get(found, "EABKeyID") == NULL ? "EABKeyID" : "EABKey";
    const char *value;

    /* A key without a name can end with "=". */
    if (separator != NULL &&
        (separator[strspn(separator, "=\"' \t")] != '\0' || json_object_size(found) == 0 ||
         sw_strcasestr(item, "hmac") != NULL)) {
        *separator = '\0';
        member = member_named(item);
        item = separator + 1;
    }
    value = unquote(item);
    if (member == NULL || value[0] == '\0')
        return true;
    if (json_object_get(found, member) != NULL || strpbrk(value, " \t") != NULL)
        return false;
    js_put(found, member, value);
    return true;
}

int cert_file_parse_eab(struct sw_buf *text, json_t *settings, struct sw_err *err)
{
    json_auto_t *found = json_object();
    unsigned number = 1;

    if (sw_text_clean_strict(text, err) < 0)
        return err->code;
    for (char *rest = (char *)text->data, *line; (line = strsep(&rest, "\n")) != NULL; number++) {
        line[strcspn(line, "#")] = '\0';
        for (char *item; (item = strsep(&line, ",{}[]")) != NULL;) {
            if (strcmp(item, "---") != 0 && !read_item(item, found))
                return sw_err_set(err, SW_E_INVALID,
                                  "line %u: expected one eab_kid=ID and one eab_hmac_key=KEY",
                                  number);
        }
    }
    if (json_object_size(found) != 2)
        return sw_err_set(err, SW_E_INVALID, "expected the lines eab_kid=ID and eab_hmac_key=KEY");
    (void)json_object_update(settings, found);
    return 0;
}
