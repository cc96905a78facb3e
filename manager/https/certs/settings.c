/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/https/certs/settings.h"

#include <string.h>

#include "common/base/alloc.h"
#include "common/base/base64.h"
#include "common/base/text.h"
#include "common/json/member.h"
#include "common/rules/name.h"
#include "common/rules/tls/acme.h"
#include "common/rules/tls/pem.h"
#include "manager/view/https/settings.h"
#include "proto/pb.h"

#define TEXT_MAX     1024
#define CA_MAX_BYTES (32 * 1024)

/* RFC 2606, 6761, 6762 (also appendix G), 8375 and 9476, and ICANN's reservations. */
static const char *const private_domains[] = {
    "alt",         "arpa",        "corp",     "example",  "example.com", "example.net",
    "example.org", "home",        "internal", "intranet", "invalid",     "lan",
    "local",       "localdomain", "private",  "test",
};

static bool is_within(const char *name, const char *domain)
{
    size_t n = strlen(name), d = strlen(domain);

    return n >= d && strcmp(name + n - d, domain) == 0 && (n == d || name[n - d - 1] == '.');
}

static bool is_private(const char *name)
{
    for (size_t i = 0; i < SW_ARRAY_LEN(private_domains); i++) {
        if (is_within(name, private_domains[i]))
            return true;
    }
    return strchr(name[0] == '*' ? name + 2 : name, '.') == NULL;
}

const char *cert_directory(const Swarm__V1__AcmeSettings *s)
{
    return s->url[0] == '\0' && s->email[0] != '\0' ? CERT_DEFAULT_DIRECTORY : s->url;
}

bool cert_uses_acme(const Swarm__V1__AcmeSettings *s, const char *name)
{
    return cert_directory(s)[0] != '\0' && !is_within(name, "localhost") &&
           (s->ca[0] != '\0' || !is_private(name));
}

Swarm__V1__AcmeSettings *cert_settings_load(const struct view *v)
{
    const Swarm__V1__Cluster *c = view_cluster(v);
    Swarm__V1__AcmeSettings *s = NULL;
    struct sw_err err;

    if (c == NULL || c->https == NULL || c->https->acme.len == 0 ||
        pb_unpack(&swarm__v1__acme_settings__descriptor, c->https->acme.data, c->https->acme.len,
                  &s, &err) < 0)
        return pb_new(&swarm__v1__acme_settings__descriptor);
    return s;
}

const char *cert_dns_secret(const Swarm__V1__AcmeSettings *s)
{
    return s != NULL ? sw_acme_cloudflare_secret(s->dns) : NULL;
}

int cert_check_secret_removal(const struct view *v, const struct view_object *o, struct sw_err *err)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__AcmeSettings *s = cert_settings_load(v);
    const char *name = cert_dns_secret(s);

    if (https_settings(v) == NULL || name == NULL || view_by_name(v, VIEW_SECRET, name) != o)
        return 0;
    return sw_err_set(err, SW_E_PRECONDITION, "secret '%s' is in use by 'swarm https enable --dns'",
                      name);
}

/* Accepts the bare token, and the one assignment of an environment file or of certbot's
 * cloudflare.ini. Return: a part of @text, or NULL. */
static const char *find_token(char *text)
{
    char *token = NULL;

    for (char *line; (line = strsep(&text, "\n")) != NULL;) {
        line = sw_text_trim_stored(line);
        if (line[0] == '\0' || line[0] == '#')
            continue;
        if (token != NULL)
            return NULL;
        token = strchr(line, '=') != NULL ? sw_text_trim_stored(strchr(line, '=') + 1) : line;
        token += strspn(token, "\"'");
        token[strcspn(token, "\"'")] = '\0';
    }
    return token != NULL && sw_acme_is_token(token) ? token : NULL;
}

int cert_dns_token(const struct view *v, const Swarm__V1__AcmeSettings *s, char **out,
                   struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    const char *name = cert_dns_secret(s);
    const struct view_object *o;
    const Swarm__V1__Secret *secret;
    const char *token;

    if (name == NULL) {
        *out = sw_strdup("");
        return 0;
    }
    o = view_by_name(v, VIEW_SECRET, name);
    if (o == NULL)
        return sw_err_set(err, SW_E_INVALID,
                          "the secret that --dns names does not exist: create it with "
                          "Cloudflare's API token");
    secret = o->msg;
    sw_buf_add(&text, secret->spec->data.data, secret->spec->data.len);
    token = sw_text_clean_stored(&text, err) == 0 ? find_token((char *)text.data) : NULL;
    if (token == NULL)
        return sw_err_set(err, SW_E_INVALID, "the secret %s must hold only Cloudflare's API token",
                          name);
    *out = sw_strdup(token);
    return 0;
}

/* ---- the API --------------------------------------------------------------------------------- */

static int read_word(const json_t *body, const char *member, char **field, struct sw_err *err)
{
    const char *s = docker_json_str(body, member);

    if (s == NULL)
        return 0;
    for (size_t i = 0; s[i] != '\0'; i++) {
        if (s[i] <= ' ' || s[i] > '~' || i == TEXT_MAX)
            return sw_err_set(err, SW_E_INVALID,
                              "the ACME setting %s must be at most %d printable ASCII characters "
                              "without spaces",
                              member, TEXT_MAX);
    }
    return pb_set_string(field, s);
}

/* Only certificates are kept: the file may also hold a key, and the settings are not secret. */
static int read_ca(const char *text, char **field, struct sw_err *err)
{
    SW_CLEANUP(sw_pem_fini) struct sw_pem p = { .rest = text };
    SW_CLEANUP(sw_buf_fini) struct sw_buf pem = SW_BUF_INIT;
    int r;

    if (text == NULL)
        return 0;
    while ((r = sw_pem_next(&p, err)) == 0) {
        if (strcmp(p.label, "CERTIFICATE") == 0)
            sw_pem_write(&pem, p.label, &p.der);
    }
    if (r < 0)
        return sw_err_wrap(err, "--acme-ca");
    if ((pem.len == 0 && text[0] != '\0') || pem.len > CA_MAX_BYTES || sw_buf_failed(&pem))
        return sw_err_set(err, SW_E_INVALID,
                          "--acme-ca must hold PEM certificates of at most %d bytes", CA_MAX_BYTES);
    return pb_set_string(field, sw_buf_str(&pem));
}

static int read_eab_key(const char *text, ProtobufCBinaryData *field, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) uint8_t *key = NULL;
    size_t len = 0;

    if (text == NULL)
        return 0;
    if (strlen(text) > TEXT_MAX || sw_base64_decode(text, &key, &len, err) < 0)
        return sw_err_set(err, SW_E_INVALID, "the HMAC key of --eab-file is not base64");
    return pb_set_bytes(field, key, len);
}

static bool is_email(const char *s)
{
    const char *at = strchr(s, '@');

    return at != NULL && at != s && at == strrchr(s, '@') && at[1] != '\0' &&
           strpbrk(s, ",:;<>?\"") == NULL;
}

static bool is_directory_url(const char *s)
{
    const char *host = strncmp(s, "https://", 8) == 0 ? s + 8 : "";

    return strcspn(host, ":/?#") > 0 && host[strcspn(host, "@/")] != '@';
}

static int validate(const Swarm__V1__AcmeSettings *s, struct sw_err *err)
{
    const char *provider = sw_acme_hook(s->dns) != NULL ? sw_acme_hook(s->dns) : cert_dns_secret(s);

    if (s->email[0] != '\0' && !is_email(s->email))
        return sw_err_set(err, SW_E_INVALID,
                          "--email must be one address, such as ann@example.com");
    if (s->url[0] != '\0' && !is_directory_url(s->url))
        return sw_err_set(err, SW_E_INVALID, "--acme-url must be an https:// URL without a user");
    if (s->dns[0] != '\0' && (provider == NULL || !sw_name_is_data(provider)))
        return sw_err_set(err, SW_E_INVALID, "--dns must be cloudflare:SECRET or hook:NAME");
    if ((s->eab_key_id[0] != '\0') != (s->eab_key.len > 0))
        return sw_err_set(err, SW_E_INVALID, "--eab-file needs both a key ID and an HMAC key");
    if (s->url[0] == '\0' && (s->ca[0] != '\0' || s->eab_key.len > 0))
        return sw_err_set(err, SW_E_INVALID, "--acme-ca and --eab-file need --acme-url");
    if (cert_directory(s)[0] == '\0' && (s->dns[0] != '\0' || s->profile[0] != '\0'))
        return sw_err_set(err, SW_E_INVALID, "--dns and --profile need --email or --acme-url");
    return 0;
}

static int check_members(const json_t *body, struct sw_err *err)
{
    static const char *const known[] = { "Email",  "URL",     "CA", "EABKeyID",
                                         "EABKey", "Profile", "DNS" };
    json_t *object = (json_t *)(uintptr_t)body;

    for (void *it = json_object_iter(object); it != NULL; it = json_object_iter_next(object, it)) {
        const char *key = json_object_iter_key(it);
        size_t i = 0;

        while (i < SW_ARRAY_LEN(known) && strcasecmp(known[i], key) != 0)
            i++;
        if (i == SW_ARRAY_LEN(known))
            return sw_err_set(err, SW_E_INVALID, "unknown ACME setting %.64s", key);
        if (docker_json_check(body, key, JSON_STRING, key, err) < 0)
            return err->code;
    }
    return 0;
}

int cert_settings_read(const struct view *v, const json_t *body, Swarm__V1__AcmeSettings *s,
                       struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *token = NULL;

    if (check_members(body, err) < 0 || read_word(body, "Email", &s->email, err) < 0 ||
        read_word(body, "URL", &s->url, err) < 0 ||
        read_word(body, "EABKeyID", &s->eab_key_id, err) < 0 ||
        read_word(body, "Profile", &s->profile, err) < 0 ||
        read_word(body, "DNS", &s->dns, err) < 0 ||
        read_ca(docker_json_str(body, "CA"), &s->ca, err) < 0 ||
        read_eab_key(docker_json_str(body, "EABKey"), &s->eab_key, err) < 0 || validate(s, err) < 0)
        return err->code;
    return docker_json_str(body, "DNS") != NULL ? cert_dns_token(v, s, &token, err) : 0;
}

json_t *cert_settings_json(const Swarm__V1__AcmeSettings *s)
{
    static const Swarm__V1__AcmeSettings none = SWARM__V1__ACME_SETTINGS__INIT;

    if (s == NULL)
        s = &none;
    return json_pack("{s:s,s:s,s:s,s:s,s:s,s:s}", "Email", s->email, "URL", s->url, "CA", s->ca,
                     "EABKeyID", s->eab_key_id, "Profile", s->profile, "DNS", s->dns);
}
