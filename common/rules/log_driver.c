/* SPDX-License-Identifier: Apache-2.0 */
#include "common/rules/log_driver.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/macro.h"
#include "common/base/parse.h"
#include "common/base/time.h"

#define LEVEL_MAX 9 /* highest zlib compression level */
#define RETRY_MIN (100 * SW_NS_PER_MS)
#define RETRY_MAX (10 * SW_NS_PER_S)

const char *const sw_log_drivers[] = { "fluentd", "gelf", "journald", "json-file",
                                       "local",   "none", "syslog",   NULL };

#define COMMON "mode", "max-buffer-size", "labels", "labels-regex", "env", "env-regex", "tag"
#define FILES  "max-size", "max-file", "compress"
#define CACHE  "cache-disabled", "cache-max-size", "cache-max-file", "cache-compress"
#define SYSLOG                                                                                     \
    "syslog-address", "syslog-facility", "syslog-format", "syslog-tls-ca-cert", "syslog-tls-cert", \
        "syslog-tls-key", "syslog-tls-skip-verify"
#define GELF                                                                                       \
    "gelf-address", "gelf-compression-type", "gelf-compression-level", "gelf-tcp-max-reconnect",   \
        "gelf-tcp-reconnect-delay"
#define FLUENTD                                                                                    \
    "fluentd-address", "fluentd-async", "fluentd-async-reconnect-interval",                        \
        "fluentd-buffer-limit", "fluentd-max-retries", "fluentd-request-ack",                      \
        "fluentd-retry-wait", "fluentd-sub-second-precision", "fluentd-write-timeout",             \
        "fluentd-read-timeout"

const char *const sw_log_options[] = { COMMON, FILES, CACHE, SYSLOG, GELF, FLUENTD, NULL };

static const char *const of_all[] = { COMMON, CACHE, NULL };
static const char *const of_files[] = { FILES, NULL };
static const char *const of_journald[] = { NULL };
static const char *const of_syslog[] = { SYSLOG, NULL };
static const char *const of_gelf[] = { GELF, NULL };
static const char *const of_fluentd[] = { FLUENTD, NULL };

static bool is_in(const char *const *list, const char *s)
{
    for (; *list != NULL; list++) {
        if (strcmp(*list, s) == 0)
            return true;
    }
    return false;
}

bool sw_log_driver_sends(const char *driver)
{
    return strcmp(driver, "journald") == 0 || strcmp(driver, "syslog") == 0 ||
           strcmp(driver, "gelf") == 0 || strcmp(driver, "fluentd") == 0;
}

const char *sw_log_option(const struct sw_log_option *o, size_t n, const char *key)
{
    for (size_t i = 0; i < n; i++) {
        if (strcmp(o[i].key, key) == 0)
            return o[i].value;
    }
    return "";
}

bool sw_log_true(const char *text, bool *out)
{
    *out = false;
    return *text == '\0' || sw_bool_parse(text, SW_BOOL_GO, out) == 0;
}

int sw_log_facility(const char *name)
{
    static const char *const names[] = { "kern",     "user",   "mail",   "daemon", "auth",
                                         "syslog",   "lpr",    "news",   "uucp",   "cron",
                                         "authpriv", "ftp",    NULL,     NULL,     NULL,
                                         NULL,       "local0", "local1", "local2", "local3",
                                         "local4",   "local5", "local6", "local7" };
    int64_t n;

    if (name[0] == '\0')
        return 3;
    for (size_t i = 0; i < SW_ARRAY_LEN(names); i++) {
        if (names[i] != NULL && strcmp(names[i], name) == 0)
            return (int)i;
    }
    return sw_int_parse(name, 0, (int64_t)SW_ARRAY_LEN(names) - 1, &n) == 0 ? (int)n : -1;
}

/* ---- addresses ------------------------------------------------------------------------------- */

static bool is_port(const char *s, size_t n)
{
    return n > 0 && n < 6 && strspn(s, "0123456789") == n && sw_uint_or(s, 0) <= UINT16_MAX;
}

/* Parses "name", "name:514", "[fd00::1]:514" or ":514", with @host and @port as defaults.
 * Return: false if @s has none of these forms. */
static bool read_host(const char *s, const char *host, const char *port, struct sw_log_address *out)
{
    const char *end = s[0] == '[' ? strchr(s, ']') : s + strcspn(s, ":");
    const char *begin = s[0] == '[' ? s + 1 : s;

    if (end == NULL || (size_t)(end - begin) >= sizeof(out->host))
        return false;
    (void)snprintf(out->host, sizeof(out->host), "%.*s", (int)(end - begin), begin);
    if (out->host[0] == '\0')
        (void)snprintf(out->host, sizeof(out->host), "%s", host);
    end += *end == ']';
    if (*end == '\0') {
        (void)snprintf(out->port, sizeof(out->port), "%s", port);
        return port[0] != '\0';
    }
    if (*end != ':' || !is_port(end + 1, strlen(end + 1)))
        return false;
    (void)snprintf(out->port, sizeof(out->port), "%s", end + 1);
    return true;
}

static bool read_path(const char *s, struct sw_log_address *out)
{
    return s[strspn(s, "/")] != '\0' &&
           /* size of sun_path, see unix(7) */
           (size_t)snprintf(out->host, sizeof(out->host), "%s", s) < 108;
}

/* Stores the scheme of "udp://..." in @out. Return: the text after "://", or all of @text if there
 * is no scheme. */
static const char *read_scheme(const char *text, struct sw_log_address *out)
{
    const char *colon = strstr(text, "://");

    out->scheme[0] = '\0';
    if (colon == NULL)
        return text;
    (void)snprintf(out->scheme, sizeof(out->scheme), "%.*s", (int)(colon - text), text);
    return colon + 3;
}

static int syslog_address(const char *text, struct sw_log_address *out, struct sw_err *err)
{
    static const char *const sockets[] = { "unix", "unixgram", NULL };
    static const char *const schemes[] = { "udp", "tcp", "tcp+tls", NULL };
    const char *rest = read_scheme(text, out);
    bool socket = is_in(sockets, out->scheme);

    if (text[0] == '\0')
        return 0;
    if (!socket && !is_in(schemes, out->scheme))
        return sw_err_set(err, SW_E_INVALID, "unsupported scheme: '%s'", out->scheme);
    if (socket ? !read_path(rest, out) : !read_host(rest, "localhost", "514", out))
        return sw_err_set(err, SW_E_INVALID, "invalid syslog-address: %s", text);
    return 0;
}

static int gelf_address(const char *text, struct sw_log_address *out, struct sw_err *err)
{
    const char *rest = read_scheme(text, out);

    if (text[0] == '\0')
        return sw_err_set(err, SW_E_INVALID, "gelf-address is a required parameter");
    if (strcmp(out->scheme, "udp") != 0 && strcmp(out->scheme, "tcp") != 0)
        return sw_err_set(err, SW_E_INVALID, "gelf: endpoint needs to be TCP or UDP");
    if (!read_host(rest, "localhost", "", out))
        return sw_err_set(err, SW_E_INVALID,
                          "gelf: please provide gelf-address as proto://host:port");
    return 0;
}

static int fluentd_address(const char *text, struct sw_log_address *out, struct sw_err *err)
{
    static const char *const schemes[] = { "tcp", "tls", "unix", NULL };
    const char *rest = read_scheme(text, out);
    const char *why = NULL;

    if (out->scheme[0] == '\0')
        (void)snprintf(out->scheme, sizeof(out->scheme), "tcp");
    if (!is_in(schemes, out->scheme))
        return sw_err_set(err, SW_E_INVALID,
                          "invalid fluentd-address (%s): unsupported scheme: '%s'", text,
                          out->scheme);
    if (strcmp(out->scheme, "unix") == 0)
        why = read_path(rest, out) ? NULL : "path is empty";
    else if (strchr(rest, '/') != NULL)
        why = "should not contain a path element";
    else if (!read_host(rest, "127.0.0.1", "24224", out))
        why = "invalid port";
    return why != NULL
               ? sw_err_set(err, SW_E_INVALID, "invalid fluentd-address (%s): %s", text, why)
               : 0;
}

int sw_log_address(const char *driver, const struct sw_log_option *o, size_t n,
                   struct sw_log_address *out, struct sw_err *err)
{
    memset(out, 0, sizeof(*out));
    if (strcmp(driver, "syslog") == 0)
        return syslog_address(sw_log_option(o, n, "syslog-address"), out, err);
    if (strcmp(driver, "gelf") == 0)
        return gelf_address(sw_log_option(o, n, "gelf-address"), out, err);
    if (strcmp(driver, "fluentd") == 0)
        return fluentd_address(sw_log_option(o, n, "fluentd-address"), out, err);
    (void)snprintf(out->scheme, sizeof(out->scheme), "unixgram");
    (void)snprintf(out->host, sizeof(out->host), "/run/systemd/journal/socket");
    return 0;
}

/* ---- values ---------------------------------------------------------------------------------- */

static bool is_number(const char *s)
{
    return s[0] != '\0' && s[strspn(s, "0123456789")] == '\0' && strlen(s) < 10;
}

static int check_syslog(const struct sw_log_option *o, size_t n, struct sw_err *err)
{
    static const char *const formats[] = { "", "rfc3164", "rfc5424", "rfc5424micro", NULL };

    if (sw_log_facility(sw_log_option(o, n, "syslog-facility")) < 0)
        return sw_err_set(err, SW_E_INVALID, "invalid syslog facility");
    if (!is_in(formats, sw_log_option(o, n, "syslog-format")))
        return sw_err_set(err, SW_E_INVALID, "Invalid syslog format");
    return 0;
}

static int check_gelf(const struct sw_log_option *o, size_t n, const char *scheme,
                      struct sw_err *err)
{
    static const char *const types[] = { "gzip", "zlib", "none", NULL };

    for (size_t i = 0; i < n; i++) {
        const char *key = o[i].key;
        const char *value = o[i].value;
        bool level = strcmp(key, "gelf-compression-level") == 0;

        if (level || strcmp(key, "gelf-compression-type") == 0) {
            if (strcmp(scheme, "udp") != 0)
                return sw_err_set(err, SW_E_INVALID, "compression is only supported on UDP");
            if (level ? strcmp(value, "-1") != 0 &&
                            (!is_number(value) || sw_int_or(value, 0) > LEVEL_MAX)
                      : !is_in(types, value))
                return sw_err_set(err, SW_E_INVALID,
                                  "unknown value \"%s\" for log opt \"%s\" for gelf log driver",
                                  value, key);
        } else if (strncmp(key, "gelf-tcp-", strlen("gelf-tcp-")) == 0) {
            if (strcmp(scheme, "tcp") != 0)
                return sw_err_set(err, SW_E_INVALID, "\"%s\" is only valid for TCP", key);
            if (!is_number(value))
                return sw_err_set(err, SW_E_INVALID, "\"%s\" must be a positive integer", key);
        }
    }
    return 0;
}

static int check_fluentd(const struct sw_log_option *o, size_t n, struct sw_err *err)
{
    static const char *const booleans[] = { "fluentd-async", "fluentd-request-ack",
                                            "fluentd-sub-second-precision", NULL };
    static const char *const times[] = { "fluentd-retry-wait", "fluentd-write-timeout",
                                         "fluentd-read-timeout", "fluentd-async-reconnect-interval",
                                         NULL };

    for (size_t i = 0; i < n; i++) {
        const char *key = o[i].key;
        const char *value = o[i].value;
        int64_t ns;
        bool yes;

        if (value[0] == '\0')
            continue;
        if (is_in(booleans, key) && !sw_log_true(value, &yes))
            return sw_err_set(err, SW_E_INVALID,
                              "strconv.ParseBool: parsing \"%s\": invalid syntax", value);
        if (strcmp(key, "fluentd-max-retries") == 0 && !is_number(value))
            return sw_err_set(err, SW_E_INVALID,
                              "strconv.ParseUint: parsing \"%s\": invalid syntax", value);
        if (!is_in(times, key))
            continue;
        if (!sw_duration_parse(value, &ns) || ns < 0)
            return sw_err_set(err, SW_E_INVALID, "invalid value for %s: value must be a duration",
                              key);
        if (strcmp(key, times[3]) == 0 && ns != 0 && (ns < RETRY_MIN || ns > RETRY_MAX))
            return sw_err_set(err, SW_E_INVALID,
                              "invalid value for %s: value (\"%s\") must be between 100ms and 10s",
                              key, value);
    }
    return 0;
}

int sw_log_driver_check(const char *driver, const struct sw_log_option *o, size_t n,
                        struct sw_err *err)
{
    static const struct {
        const char *driver;
        const char *const *options;
    } all[] = {
        { "json-file", of_files }, { "local", of_files },     { "journald", of_journald },
        { "syslog", of_syslog },   { "fluentd", of_fluentd }, { "gelf", of_gelf },
    };
    struct sw_log_address to;
    size_t which = 0;
    bool yes;
    int r;

    if (strcmp(driver, "none") == 0)
        return 0;
    while (which < SW_ARRAY_LEN(all) && strcmp(all[which].driver, driver) != 0)
        which++;
    if (which == SW_ARRAY_LEN(all))
        return sw_err_set(err, SW_E_INVALID, "logger: no log driver named '%s' is registered",
                          driver);
    for (size_t i = 0; i < n; i++) {
        if (is_in(of_all, o[i].key) || is_in(all[which].options, o[i].key))
            continue;
        return strcmp(driver, "gelf") == 0
                   ? sw_err_set(err, SW_E_INVALID, "unknown log opt \"%s\" for gelf log driver",
                                o[i].key)
                   : sw_err_set(err, SW_E_INVALID, "unknown log opt '%s' for %s log driver",
                                o[i].key, driver);
    }
    if (!sw_log_true(sw_log_option(o, n, "cache-disabled"), &yes))
        return sw_err_set(err, SW_E_INVALID, "invalid value for option cache-disabled: %s",
                          sw_log_option(o, n, "cache-disabled"));
    r = sw_log_driver_sends(driver) ? sw_log_address(driver, o, n, &to, err) : 0;
    if (r == 0 && strcmp(driver, "syslog") == 0)
        return check_syslog(o, n, err);
    if (r == 0 && strcmp(driver, "gelf") == 0)
        return check_gelf(o, n, to.scheme, err);
    return r == 0 && strcmp(driver, "fluentd") == 0 ? check_fluentd(o, n, err) : r;
}
