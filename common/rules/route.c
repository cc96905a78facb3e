/* SPDX-License-Identifier: Apache-2.0 */
#include "common/rules/route.h"

#include <ctype.h>
#include <string.h>
#include <strings.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/base/parse.h"
#include "common/base/text.h"

#define DIGITS        "0123456789"
#define HOST_CHARS    "abcdefghijklmnopqrstuvwxyz-" DIGITS
#define SECRET_CHARS  HOST_CHARS "ABCDEFGHIJKLMNOPQRSTUVWXYZ._"
#define PATH_CHARS    SECRET_CHARS "~"
#define DNS_LABEL_MAX 63

enum option {
    PORT,
    STRIP,
    REDIRECT,
    HSTS,
    STICKY,
    ALLOW,
    AUTH,
    PROTOCOL,
    HTTP,
    CHECK,
    REQUEST_HEADER,
    RESPONSE_HEADER,
    OPTIONS
};

static const struct {
    const char *name;
    const char *expects;
} options[OPTIONS] = {
    [PORT] = { "port", "a number from 1 to 65535" },
    [STRIP] = { "strip", "true or false" },
    [REDIRECT] = { "redirect", "HOST or HOST/PATH, without a scheme" },
    [HSTS] = { "hsts", "true or false" },
    [STICKY] = { "sticky", "true or false" },
    [ALLOW] = { "allow", "an address, or a subnet without host bits such as 10.0.0.0/8" },
    [AUTH] = { "auth", "the name of a secret" },
    [PROTOCOL] = { "protocol", "http, h2c or https" },
    [HTTP] = { "http", "redirect, allow or only" },
    [CHECK] = { "check", "a path such as /health, or off" },
    [REQUEST_HEADER] = { "request-header", "NAME:VALUE, or NAME: to remove the header" },
    [RESPONSE_HEADER] = { "response-header", "NAME:VALUE, or NAME: to remove the header" },
};

bool sw_route_has_any_host(const struct sw_route *r)
{
    return r->host_len == 1 && r->name[0] == '*';
}

bool sw_route_is_label(const char *key)
{
    size_t n = strlen(SW_LABEL_ROUTE);

    return strncmp(key, SW_LABEL_ROUTE, n) == 0 &&
           (key[n] == '\0' || (key[n] == '.' && key[n + 1] != '\0'));
}

bool sw_route_is_host(const char *host)
{
    if (strlen(host) > SW_ROUTE_HOST_MAX)
        return false;
    if (strncmp(host, "*.", 2) == 0)
        host += 2;
    for (;;) {
        size_t n = strspn(host, HOST_CHARS);

        if (n == 0 || n > DNS_LABEL_MAX || host[0] == '-' || host[n - 1] == '-')
            return false;
        if (host[n] != '.')
            return host[n] == '\0' && strspn(host, DIGITS) < n;
        host += n + 1;
    }
}

bool sw_route_is_pattern(const char *host)
{
    return strcmp(host, SW_ROUTE_ANY_HOST) == 0 || sw_route_is_host(host);
}

/* Return: the length of the leading segments of @path that are valid. */
static size_t valid_path_len(const char *path)
{
    size_t len = 0;

    while (path[len] == '/') {
        const char *segment = path + len + 1;
        size_t n = strspn(segment, PATH_CHARS);

        if ((segment[n] != '/' && segment[n] != '\0') || (n <= 2 && strspn(segment, ".") == n) ||
            len + 1 + n > SW_ROUTE_PATH_MAX)
            break;
        len += 1 + n;
    }
    return len;
}

bool sw_route_is_path(const char *path)
{
    return path[valid_path_len(path)] == '\0';
}

static const char *host_advice(const char *host)
{
    struct sw_ip ip;

    if (sw_ip_parse(host, &ip))
        return "a route needs a DNS name, not an address";
    for (const char *c = host; *c != '\0'; c++) {
        if (!isascii((unsigned char)*c))
            return "write an international name in its ASCII form, which begins with xn--";
    }
    return "a route begins with a DNS name such as shop.example.com or *.example.com";
}

static void to_lower(char *text)
{
    for (char *c = text; *c != '\0'; c++)
        *c = (char)tolower((unsigned char)*c);
}

/* Parses HOST[/PATH]. If the host is valid, @name and @host_len are set even on failure. */
static int parse_name(const char *text, char name[SW_ROUTE_NAME_MAX + 1], size_t *host_len,
                      struct sw_err *err)
{
    const char *scheme_end = strstr(text, "://");
    const char *start = scheme_end != NULL ? scheme_end + 3 : text;
    size_t n = strcspn(start, ":/");
    SW_CLEANUP(sw_free_ptr) char *host = sw_strndup(start, n);
    const char *path = start + strcspn(start, "/");
    bool has_port = start[n] == ':';
    SW_CLEANUP(sw_free_ptr) char *prefix = NULL;
    size_t path_len;

    to_lower(host);
    /* "*." is what remains of "*.$DOMAIN" if the variable is not set. */
    if (n > 1 && host[n - 1] == '.' && strcmp(host, "*.") != 0)
        host[--n] = '\0';
    if (!sw_route_is_pattern(host))
        return sw_err_set(err, SW_E_INVALID, "invalid host \"%.80s\": %s", host, host_advice(host));
    /* Somebody who writes "/admin*" means "/admin", which must not be left to a shorter route. */
    prefix = sw_strndup(path, strspn(path, PATH_CHARS "/"));
    path_len = valid_path_len(prefix);
    memcpy(name, host, n);
    memcpy(name + n, path, path_len);
    name[n + path_len] = '\0';
    *host_len = n;
    if (has_port)
        return sw_err_set(err, SW_E_INVALID,
                          "give the port of the tasks as an option, as in example.com,port=8000");
    if (scheme_end != NULL)
        return sw_err_set(err, SW_E_INVALID, "a route has no scheme: write %.200s", name);
    if (path[path_len] != '\0' && strcmp(path + path_len, "/") != 0)
        return sw_err_set(err, SW_E_INVALID,
                          "invalid path \"%.80s\": a path is a prefix such as /api/v1, of at most "
                          "%d letters, digits and the characters -._~",
                          path, SW_ROUTE_PATH_MAX);
    return 0;
}

/* Return: the index of @value in @words, or 3. */
static unsigned choice(const char *value, const char *const words[3])
{
    unsigned i = 0;

    while (i < 3 && strcmp(value, words[i]) != 0)
        i++;
    return i;
}

/* @value goes into a request line (RFC 9112, section 3.2.1). */
static bool set_check(struct sw_route *r, const char *value)
{
    const size_t len = strlen(value);

    r->is_unchecked = strcmp(value, "off") == 0;
    if (value[0] != '/' || len > SW_ROUTE_PATH_MAX ||
        strspn(value, PATH_CHARS "/?%!$&'()*+,;=:@") != len)
        return r->is_unchecked;
    memcpy(r->check, value, len + 1);
    return true;
}

static bool set_option(struct sw_route *r, enum option option, const char *value)
{
    static const char *const protocols[] = { "http", "h2c", "https" };
    static const char *const http_modes[] = { "redirect", "allow", "only" };
    size_t len = strlen(value);
    struct sw_err ignored;
    int64_t port;

    switch (option) {
    case PORT:
        if (sw_int_parse(value, 1, UINT16_MAX, &port) < 0)
            return false;
        r->port = (uint16_t)port;
        return true;
    case STRIP:
        return sw_bool_parse(value, SW_BOOL_ANY, &r->strip) == 0;
    case HSTS:
        return sw_bool_parse(value, SW_BOOL_ANY, &r->hsts) == 0;
    case STICKY:
        return sw_bool_parse(value, SW_BOOL_ANY, &r->sticky) == 0;
    case REDIRECT:
        return value[0] != '*' && parse_name(value, r->redirect, &len, &ignored) == 0;
    case ALLOW:
        return sw_prefix_or_ip_parse(value, &r->allow[r->n_allow]) &&
               sw_prefix_is_subnet(r->allow[r->n_allow++]);
    case AUTH:
        if (len == 0 || len > SW_ROUTE_AUTH_MAX || strspn(value, SECRET_CHARS) != len)
            return false;
        memcpy(r->auth, value, len + 1);
        return true;
    case PROTOCOL:
        r->protocol = (enum sw_route_protocol)choice(value, protocols);
        return r->protocol <= SW_ROUTE_HTTPS;
    case HTTP:
        r->http = (enum sw_route_http)choice(value, http_modes);
        return r->http <= SW_ROUTE_HTTP_ONLY;
    case CHECK:
        return set_check(r, value);
    case REQUEST_HEADER:
    case RESPONSE_HEADER:
    case OPTIONS:
        break;
    }
    return false;
}

static uint16_t add_header_text(struct sw_route *r, const char *text)
{
    const size_t at = r->header_text_len;

    r->header_text_len += strlen(text) + 1;
    memcpy(r->header_text + at, text, r->header_text_len - at);
    return (uint16_t)at;
}

/* @text is NAME:VALUE. */
static int add_header(struct sw_route *r, enum sw_route_direction direction, char *text,
                      struct sw_err *err)
{
    char *name = sw_text_trim_stored(strsep(&text, ":"));
    const char *value = sw_text_trim_stored(text);
    size_t bytes = strlen(name) + strlen(value);
    struct sw_route_header *h;

    to_lower(name);
    if (sw_route_header_check(direction, name, value, err) < 0)
        return err->code;
    for (h = r->headers; h < r->headers + r->n_headers; h++) {
        if (h->direction != direction)
            continue;
        bytes += strlen(r->header_text + h->name_at) + strlen(r->header_text + h->value_at);
        if (sw_route_header_is_same(name, r->header_text + h->name_at))
            return sw_err_set(err, SW_E_INVALID,
                              "the header %s is given twice: join its values with commas", name);
    }
    if (r->n_headers == SW_ROUTE_HEADERS_MAX || bytes > SW_ROUTE_HEADERS_BYTES)
        return sw_err_set(err, SW_E_INVALID,
                          "a route has at most %d headers, and %d bytes of them in each direction",
                          SW_ROUTE_HEADERS_MAX, SW_ROUTE_HEADERS_BYTES);
    r->n_headers++;
    h->direction = direction;
    h->name_at = add_header_text(r, name);
    h->value_at = add_header_text(r, value);
    return 0;
}

/* Removes the quotes around the text at @quote, and one of each pair within it.
 * Return: the rest after the closing quote; NULL if there is none. */
static char *unquote(char *quote)
{
    char *to = quote;

    for (char *from = quote + 1; *from != '\0'; from++) {
        if (*from == '"' && *++from != '"') {
            *to = '\0';
            return from;
        }
        *to++ = *from;
    }
    return NULL;
}

/* @header is NAME:VALUE and the rest of the route. Return: the quote that opens VALUE, or else @header. */
static char *find_value_quote(char *header)
{
    /* Their values are invalid without quotes (RFC 9110, section 8.8.3; W3C Clear Site Data). */
    static const char *const quoted[] = { "etag", "clear-site-data" };
    const size_t name_len = strcspn(header, " :,");
    char *value = header + name_len + strspn(header + name_len, " ");
    const char *next_quote;

    if (*value != ':')
        return header;
    value += 1 + strspn(value + 1, " ");
    if (*value != '"')
        return header;
    next_quote = strchr(value + 1, '"');
    for (size_t i = 0; i < SW_ARRAY_LEN(quoted); i++) {
        if (name_len == strlen(quoted[i]) && strncasecmp(header, quoted[i], name_len) == 0 &&
            next_quote != NULL && next_quote[1] != '"')
            return header;
    }
    return value;
}

/* Like strsep() for commas, except for those in quotes. Return: NULL if the quotes are invalid. */
static char *next_option(char **rest)
{
    char *option = *rest + strspn(*rest, " ");
    char *quote = option + strcspn(option, "=,\"");

    if (*quote == '=') {
        quote += 1 + strspn(quote + 1, " ");
        if (*quote != '"') /* other options have no valid value with a quote */
            quote = find_value_quote(quote);
    }
    if (*quote != '"')
        return strsep(rest, ",");
    *rest = unquote(quote);
    return *rest != NULL && sw_text_trim_stored(strsep(rest, ","))[0] == '\0' ? option : NULL;
}

/* No message repeats a value, because a user may have put a password into "auth". */
static int parse_option(char *text, struct sw_route *r, bool seen[OPTIONS], struct sw_err *err)
{
    const char *name = sw_text_trim_stored(strsep(&text, "="));
    enum option o = PORT;
    const char *implied;

    while (o < OPTIONS && strcmp(name, options[o].name) != 0)
        o++;
    if (o == OPTIONS && r->n_headers > 0) /* it may be a part of a token */
        return sw_err_set(err, SW_E_INVALID,
                          "unknown option after a header: if a header has commas, write it as in "
                          "response-header=\"Vary: Accept, Cookie\"");
    if (o == OPTIONS && text == NULL && strchr(name, '.') != NULL && sw_route_is_host(name))
        return sw_err_set(err, SW_E_INVALID,
                          "a route has one host: add a route for each, with another flag or a "
                          "label such as " SW_LABEL_ROUTE ".www");
    if (o == OPTIONS)
        return sw_err_set(err, SW_E_INVALID,
                          "unknown option \"%.*s\": the options are port, strip, redirect, hsts, "
                          "sticky, allow, auth, protocol, http, check, request-header and "
                          "response-header",
                          (int)SW_MIN(strcspn(name, ":"), (size_t)60), name);
    if ((o == REQUEST_HEADER || o == RESPONSE_HEADER) && text != NULL && strchr(text, ':') != NULL)
        return add_header(r, o == REQUEST_HEADER ? SW_ROUTE_REQUEST : SW_ROUTE_RESPONSE, text, err);
    if (seen[o] && o != ALLOW)
        return sw_err_set(err, SW_E_INVALID, "the option %s is given twice", name);
    if (o == ALLOW && r->n_allow == SW_ROUTE_ALLOW_MAX)
        return sw_err_set(err, SW_E_INVALID, "the option allow may be given at most %d times",
                          SW_ROUTE_ALLOW_MAX);
    seen[o] = true;
    implied = o == STRIP || o == HSTS || o == STICKY ? "true" : "";
    if (!set_option(r, o, text != NULL ? sw_text_trim_stored(text) : implied))
        return sw_err_set(err, SW_E_INVALID, "the option %s takes %s", name, options[o].expects);
    return 0;
}

static int check_combination(const struct sw_route *r, const bool seen[OPTIONS], struct sw_err *err)
{
    if (seen[REDIRECT] && (seen[PORT] || seen[PROTOCOL] || r->sticky))
        return sw_err_set(err, SW_E_INVALID,
                          "a redirect reaches no task, so it takes no port, protocol or sticky");
    if (seen[REDIRECT] && seen[CHECK])
        return sw_err_set(err, SW_E_INVALID, "a redirect reaches no task, so it takes no check");
    if (seen[REDIRECT] && r->n_headers > 0)
        return sw_err_set(err, SW_E_INVALID, "a redirect reaches no task, so it takes no headers");
    if (strcmp(r->redirect, r->name) == 0)
        return sw_err_set(err, SW_E_INVALID, "the route redirects to itself");
    if (r->hsts && r->http == SW_ROUTE_HTTP_ONLY)
        return sw_err_set(err, SW_E_INVALID, "hsts needs HTTPS, which http=only turns off");
    return 0;
}

/* True if @word stands before "=", or after a comma without a letter or digit between them. */
static bool has_option(const char *text, const char *word)
{
    const size_t len = strlen(word);
    bool after_comma = false;

    for (const char *c = text; *c != '\0'; c++) {
        if (strncasecmp(c, word, len) == 0 && !isalnum((unsigned char)c[len])) {
            const char *next = c + len;

            while (isblank((unsigned char)*next) || (unsigned char)*next >= 0x80)
                next++;
            if (after_comma || *next == '=')
                return true;
        }
        after_comma = *c == ',' || (after_comma && !isalnum((unsigned char)*c));
    }
    return false;
}

bool sw_route_restricts_access(const char *text)
{
    return has_option(text, options[AUTH].name) || has_option(text, options[ALLOW].name);
}

int sw_route_parse(const char *text, struct sw_route *out, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *copy = sw_strdup(text);
    bool seen[OPTIONS] = { false };
    bool has_control = false;
    char *rest = copy;
    int r;

    /* A YAML block scalar leaves line breaks in the value. */
    for (char *c = copy; *c != '\0'; c++) {
        if (!iscntrl((unsigned char)*c))
            continue;
        has_control = has_control || !isspace((unsigned char)*c);
        *c = isspace((unsigned char)*c) ? ' ' : '?';
    }
    *out = (struct sw_route){ .port = 80 };
    r = parse_name(sw_text_trim_stored(strsep(&rest, ",")), out->name, &out->host_len, err);
    while (r == 0 && rest != NULL) {
        char *option = next_option(&rest);

        if (option == NULL)
            r = sw_err_set(err, SW_E_INVALID,
                           "a value in quotes must end with a quote: double those within it");
        else if (sw_text_trim_stored(option)[0] != '\0')
            r = parse_option(option, out, seen, err);
    }
    if (r == 0 && has_control)
        r = sw_err_set(err, SW_E_INVALID, "a route must not contain control characters");
    if (r == 0)
        r = check_combination(out, seen, err);
    if (r < 0)
        sw_text_repair(err->msg);
    return r;
}
