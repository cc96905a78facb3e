/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/spec/ports.h"

#include <ctype.h>
#include <string.h>

#include "cli/base/text.h"
#include "common/base/macro.h"
#include "common/rules/host_ip.h"
#include "common/rules/label.h"

static int port_number(const char *s, int *out, struct sw_err *err)
{
    uint64_t v;

    if (text_uint(s, &v, err) < 0)
        return err->code;
    if (v > 65535)
        return sw_err_set(err, SW_E_INVALID,
                          "strconv.ParseUint: parsing \"%s\": value out of range", s);
    *out = (int)v;
    return 0;
}

int ports_range(const char *s, int *from, int *to, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *first = NULL;
    const char *second = text_cut(s, '-', &first);

    if (*s == '\0')
        return sw_err_set(err, SW_E_INVALID, "empty string specified for ports");
    if (port_number(first, from, err) < 0)
        return err->code;
    *to = *from;
    if (second != NULL && port_number(second, to, err) < 0)
        return err->code;
    if (*to < *from)
        return sw_err_set(err, SW_E_INVALID, "invalid range specified for port: %s", s);
    return 0;
}

json_t *ports_config(const char *protocol, int target, int published, const char *mode)
{
    json_t *p = json_object();

    js_set_str(p, "Protocol", protocol);
    js_set_int(p, "TargetPort", target);
    if (published != 0)
        js_set_int(p, "PublishedPort", published);
    js_set_str(p, "PublishMode", mode);
    return p;
}

char *ports_host_text(const json_t *port)
{
    const char *ip = js_str(port, "HostIP");

    return strchr(ip, ':') != NULL ? cli_printf("[%s]", ip) : cli_strdup(*ip != '\0' ? ip : "*");
}

bool ports_have_host_ip(const json_t *spec)
{
    size_t i;
    json_t *port;

    json_array_foreach(js_get(spec, "EndpointSpec.Ports"), i, port)
    {
        if (sw_host_ip_of(js_str(port, "HostIP")).len != 0)
            return true;
    }
    return false;
}

static const char *label_of(const json_t *spec, const json_t *port)
{
    SW_CLEANUP(sw_free_ptr)
    char *key = cli_printf(SW_LABEL_HOST_IP ".%lld", (long long)js_int(port, "PublishedPort"));
    const json_t *label = json_object_get(js_get(spec, "Labels"), key);

    if (label == NULL)
        label = json_object_get(js_get(spec, "Labels"), SW_LABEL_HOST_IP);
    return json_string_value(label);
}

const char *ports_given_host_ip(const json_t *spec, const json_t *port)
{
    const char *label = label_of(spec, port);
    const char *text = sw_host_ip_choose(label, js_str(port, "HostIP"),
                                         strcmp(js_str(port, "PublishMode"), "host") != 0);

    return label != NULL && strcmp(text, SW_HOST_IP_ALL) == 0 ? "" : text;
}

bool ports_has_default(const json_t *spec, const json_t *port)
{
    return *js_str(port, "HostIP") == '\0' && label_of(spec, port) == NULL;
}

bool ports_is_database(const json_t *port)
{
    return sw_host_ip_database((uint32_t)js_int(port, "TargetPort"),
                               js_is(port, "Protocol", "tcp")) != NULL;
}

bool ports_have_database(const json_t *spec)
{
    size_t i;
    json_t *port;

    json_array_foreach(js_get(spec, "EndpointSpec.Ports"), i, port)
    {
        if (ports_is_database(port))
            return true;
    }
    return false;
}

void ports_mark_default(json_t *ports)
{
    size_t i;
    json_t *port;

    json_array_foreach(ports, i, port)
    {
        if (*js_str(port, "HostIP") == '\0')
            js_set(port, "DefaultHostIP", json_true());
    }
}

static bool known_protocol(const char *s)
{
    return strcmp(s, "tcp") == 0 || strcmp(s, "udp") == 0 || strcmp(s, "sctp") == 0;
}

/* Cut "[ip:]published:target" from the right: addresses of IPv6 hold colons. */
static void cut_short(const char *s, char **ip, char **published, char **target)
{
    char **const parts[] = { target, published };

    *ip = cli_strdup(s);
    for (size_t i = 0; i < SW_ARRAY_LEN(parts); i++) {
        char *colon = strrchr(*ip, ':');

        *parts[i] = cli_strdup(colon != NULL ? colon + 1 : *ip);
        *(colon != NULL ? colon : *ip) = '\0';
    }
}

static int check_address(char **ip, struct sw_err *err)
{
    size_t n = strlen(*ip);

    if (**ip == '[' && (*ip)[n - 1] == ']') {
        char *bare = cli_strndup(*ip + 1, n - 2);

        sw_free(*ip);
        *ip = bare;
    }
    if (**ip != '\0' && !text_is_ip(*ip))
        return sw_err_set(err, SW_E_INVALID, "invalid IP address: %s", *ip);
    return 0;
}

static void append_port(json_t *out, json_t *port, const char *host_ip)
{
    json_array_append_new(out, port);
    if (sw_host_ip_of(host_ip).len != 0)
        js_set_str(port, "HostIP", sw_ip_text(sw_host_ip_of(host_ip)).s);
}

int ports_parse_short(const char *s, json_t *out, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *spec = NULL;
    SW_CLEANUP(sw_free_ptr) char *protocol = NULL;
    SW_CLEANUP(sw_free_ptr) char *ip = NULL;
    SW_CLEANUP(sw_free_ptr) char *published = NULL;
    SW_CLEANUP(sw_free_ptr) char *target = NULL;
    const char *slash = text_cut(s, '/', &spec);
    int t0 = 0, t1 = 0, p0 = 0, p1 = 0;

    protocol = text_lower(slash != NULL && *slash != '\0' ? slash : "tcp");
    if (!known_protocol(protocol))
        return sw_err_set(err, SW_E_INVALID, "invalid proto: %s", protocol);
    cut_short(spec, &ip, &published, &target);
    if (*target == '\0')
        return sw_err_set(err, SW_E_INVALID, "no port specified: %s<empty>", spec);
    if (ports_range(target, &t0, &t1, err) < 0)
        return sw_err_set(err, SW_E_INVALID, "invalid containerPort: %s", target);
    if (*published != '\0' && ports_range(published, &p0, &p1, err) < 0)
        return sw_err_set(err, SW_E_INVALID, "invalid hostPort: %s", published);
    if (check_address(&ip, err) < 0)
        return err->code;
    /* One container port may be published on a whole range; else the two pair up. */
    if (*published != '\0' && t1 - t0 != p1 - p0 && t0 != t1)
        return sw_err_set(err, SW_E_INVALID,
                          "invalid ranges specified for container and host Ports: %s and %s",
                          target, published);
    if (*published == '\0') {
        for (int t = t0; t <= t1; t++)
            append_port(out, ports_config(protocol, t, 0, "ingress"), ip);
        return 0;
    }
    for (int p = p0; p <= p1; p++)
        append_port(out, ports_config(protocol, t0 == t1 ? t0 : t0 + p - p0, p, "ingress"), ip);
    return 0;
}

static int long_port(const char *what, const char *value, int *out, struct sw_err *err)
{
    struct sw_err why;

    if (port_number(value, out, &why) == 0)
        return 0;
    return sw_err_set(
        err, SW_E_INVALID, "invalid %s port (%s): value must be an integer: %s", what, value,
        strstr(why.msg, "out of range") != NULL ? "value out of range" : "invalid syntax");
}

static int parse_long(const char *s, json_t *out, struct sw_err *err)
{
    SW_CLEANUP(strv_fini) struct strv fields = { 0 };
    SW_CLEANUP(sw_free_ptr) char *host_ip = cli_strdup("");
    char protocol[8] = "tcp";
    char mode[8] = "ingress";
    int target = 0;
    int published = 0;

    if (text_csv(s, &fields, err) < 0)
        return err->code;
    for (size_t i = 0; i < fields.n; i++) {
        SW_CLEANUP(sw_free_ptr) char *lower = text_lower(fields.v[i]);
        SW_CLEANUP(sw_free_ptr) char *key = NULL;
        const char *value = text_cut(lower, '=', &key);
        int r = 0;

        if (value == NULL || *key == '\0')
            return sw_err_set(err, SW_E_INVALID, "invalid field %s", fields.v[i]);
        if (strcmp(key, "protocol") == 0) {
            if (!known_protocol(value))
                return sw_err_set(err, SW_E_INVALID, "invalid protocol value '%s'", value);
            strcpy(protocol, value);
        } else if (strcmp(key, "mode") == 0) {
            if (strcmp(value, "ingress") != 0 && strcmp(value, "host") != 0)
                return sw_err_set(
                    err, SW_E_INVALID,
                    "invalid publish mode value (%s): must be either 'ingress' or 'host'", value);
            strcpy(mode, value);
        } else if (strcmp(key, "host_ip") == 0) {
            sw_free(host_ip);
            host_ip = cli_strdup(value);
            r = check_address(&host_ip, err);
        } else if (strcmp(key, "target") == 0) {
            r = long_port("target", value, &target, err);
        } else if (strcmp(key, "published") == 0) {
            r = long_port("published", value, &published, err);
        } else {
            return sw_err_set(err, SW_E_INVALID, "invalid field key: %s", key);
        }
        if (r < 0)
            return r;
    }
    if (target == 0)
        return sw_err_set(err, SW_E_INVALID, "missing mandatory field 'target'");
    append_port(out, ports_config(protocol, target, published, mode), host_ip);
    return 0;
}

int ports_parse(const char *s, json_t *out, struct sw_err *err)
{
    return strchr(s, '=') != NULL ? parse_long(s, out, err) : ports_parse_short(s, out, err);
}

int ports_check(const char *s, struct sw_err *err)
{
    json_auto_t *scratch = json_array();

    return ports_parse(s, scratch, err);
}

/* ---- container ports ------------------------------------------------------------------------- */

static char *protocol_of(const char *s, char **ports, struct sw_err *err)
{
    const char *slash = text_cut(s, '/', ports);
    SW_CLEANUP(sw_free_ptr)
    char *protocol = text_lower(slash != NULL && *slash != '\0' ? slash : "tcp");

    if (known_protocol(protocol))
        return sw_steal(protocol);
    sw_err_set(err, SW_E_INVALID, "invalid proto: %s", slash);
    return NULL;
}

/* Converts "published=8080,target=80,protocol=udp" to the short form. Returns a new string, or NULL
 * with @err filled. */
static char *to_short_form(const char *s, struct sw_err *err)
{
    SW_CLEANUP(strv_fini) struct strv fields = { 0 };
    const char *host_ip = "";
    const char *published = "";
    const char *target = "";
    const char *protocol = "tcp";

    text_split(s, ',', &fields);
    for (size_t i = 0; i < fields.n; i++) {
        const char *equals = strchr(fields.v[i], '=');

        if (equals == NULL || equals == fields.v[i]) {
            sw_err_set(err, SW_E_INVALID,
                       "invalid publish opts format (should be name=value but got '%s')",
                       fields.v[i]);
            return NULL;
        }
        if (text_prefix(fields.v[i], "published="))
            published = equals + 1;
        else if (text_prefix(fields.v[i], "target="))
            target = equals + 1;
        else if (text_prefix(fields.v[i], "protocol="))
            protocol = equals + 1;
        else if (text_prefix(fields.v[i], "host_ip="))
            host_ip = equals + 1;
    }
    return cli_printf("%s%s%s:%s/%s", host_ip, *host_ip != '\0' ? ":" : "", published, target,
                      protocol);
}

int ports_publish(const char *s, json_t *exposed, json_t *bindings, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *plain = NULL;
    SW_CLEANUP(sw_free_ptr) char *spec = NULL;
    SW_CLEANUP(sw_free_ptr) char *protocol = NULL;
    SW_CLEANUP(sw_free_ptr) char *ip = NULL;
    SW_CLEANUP(sw_free_ptr) char *published = NULL;
    SW_CLEANUP(sw_free_ptr) char *target = NULL;
    int t0 = 0, t1 = 0, p0 = 0, p1 = 0;

    plain = strchr(s, '=') != NULL ? to_short_form(s, err) : cli_strdup(s);
    if (plain == NULL)
        return err->code;
    protocol = protocol_of(plain, &spec, err);
    if (protocol == NULL)
        return err->code;
    cut_short(spec, &ip, &published, &target);
    if (check_address(&ip, err) < 0)
        return err->code;
    if (*target == '\0')
        return sw_err_set(err, SW_E_INVALID, "no port specified: %s<empty>", plain);
    if (ports_range(target, &t0, &t1, err) < 0)
        return sw_err_set(err, SW_E_INVALID, "invalid containerPort: %s", target);
    if (*published != '\0' && ports_range(published, &p0, &p1, err) < 0)
        return sw_err_set(err, SW_E_INVALID, "invalid hostPort: %s", published);
    if (*published != '\0' && t1 - t0 != p1 - p0 && t0 != t1)
        return sw_err_set(err, SW_E_INVALID,
                          "invalid ranges specified for container and host Ports: %s and %s",
                          target, published);
    for (int i = 0; i <= t1 - t0; i++) {
        SW_CLEANUP(sw_free_ptr) char *port = cli_printf("%d/%s", t0 + i, protocol);
        /* With one target port and a range of host ports, the daemon picks a free one. */
        SW_CLEANUP(sw_free_ptr)
        char *host = *published == '\0' || (t0 == t1 && p0 != p1) ? cli_strdup(published)
                                                                  : cli_printf("%d", p0 + i);
        json_t *binding = json_object();

        js_set_str(binding, "HostIp", ip);
        js_set_str(binding, "HostPort", host);
        json_object_set_new(exposed, port, json_object());
        json_array_append_new(js_arr(bindings, port), binding);
    }
    return 0;
}

int ports_expose(const char *s, json_t *exposed, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *range = NULL;
    SW_CLEANUP(sw_free_ptr) char *protocol = NULL;
    struct sw_err why;
    int from = 0, to = 0;

    if (strchr(s, ':') != NULL)
        return sw_err_set(err, SW_E_INVALID, "invalid port format for --expose: %s", s);
    protocol = protocol_of(s, &range, err);
    if (protocol == NULL)
        return err->code;
    if (ports_range(range, &from, &to, &why) < 0)
        return sw_err_set(err, SW_E_INVALID, "invalid range format for --expose: %s, error: %s", s,
                          why.msg);
    for (int p = from; p <= to; p++) {
        SW_CLEANUP(sw_free_ptr) char *port = cli_printf("%d/%s", p, protocol);

        json_object_set_new(exposed, port, json_object());
    }
    return 0;
}
