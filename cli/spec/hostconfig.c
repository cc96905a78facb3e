/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/spec/hostconfig.h"

#include <ctype.h>
#include <string.h>

#include "cli/base/text.h"
#include "common/base/macro.h"
#include "common/base/path.h"
#include "common/rules/device.h"

/* ---- volumes --------------------------------------------------------------------------------- */

/* Like Docker's client, treat "C:" as a Windows drive. A volume name therefore needs at least two
 * characters. */
static bool is_drive(const char *start, const char *colon)
{
    return colon == start + 1 && isalpha((unsigned char)*start);
}

/* Splits @s at colons. Returns the number of sections, or 0 if one of them is empty. */
static size_t sections(const char *s, struct strv *out)
{
    const char *start = s;

    for (const char *p = s;; p++) {
        if (*p != '\0' && (*p != ':' || is_drive(start, p)))
            continue;
        if (p == start)
            return 0;
        strv_take(out, cli_strndup(start, (size_t)(p - start)));
        if (*p == '\0')
            return out->n;
        start = p + 1;
    }
}

int bind_parse(const char *s, const char *cwd, char **bind, struct sw_err *err)
{
    SW_CLEANUP(strv_fini) struct strv parts = { 0 };
    size_t n;

    *bind = NULL;
    if (*s == '\0')
        return sw_err_set(err, SW_E_INVALID, "invalid empty volume spec");
    if (strlen(s) <= 2)
        return 0;
    n = sections(s, &parts);
    if (n == 0)
        return sw_err_set(err, SW_E_INVALID, "invalid spec: %s: empty section between colons", s);
    if (n > 3)
        return sw_err_set(err, SW_E_INVALID, "invalid spec: %s: too many colons", s);
    if (n == 1)
        return 0;
    if (*parts.v[0] == '.') {
        SW_CLEANUP(sw_free_ptr) char *source = sw_path_join(cwd, parts.v[0]);

        *bind = cli_printf("%s%s", source, strchr(s, ':'));
    } else {
        *bind = cli_strdup(s);
    }
    return 0;
}

/* ---- devices --------------------------------------------------------------------------------- */

int device_parse(const char *s, json_t **out, struct sw_err *err)
{
    SW_CLEANUP(strv_fini) struct strv parts = { 0 };
    const char *mode = "rwm";
    const char *inside;

    text_split(s, ':', &parts);
    if (parts.n > 3 || *parts.v[0] == '\0')
        return sw_err_set(err, SW_E_INVALID, "bad format for path: %s", s);
    inside = parts.v[0];
    if (parts.n == 3) {
        inside = parts.v[1];
        mode = parts.v[2];
        if (!sw_device_is_permissions(mode))
            return sw_err_set(err, SW_E_INVALID, "bad mode specified: %s", mode);
    } else if (parts.n == 2 && sw_device_is_permissions(parts.v[1])) {
        mode = parts.v[1];
    } else if (parts.n == 2) {
        inside = parts.v[1];
    }
    if (*inside != '/')
        return sw_err_set(err, SW_E_INVALID, "%s is not an absolute path", inside);
    *out = json_object();
    js_set_str(*out, "PathOnHost", parts.v[0]);
    js_set_str(*out, "PathInContainer", inside);
    js_set_str(*out, "CgroupPermissions", mode);
    return 0;
}

/* Skips a number or a "*". */
static const char *rule_number(const char *p)
{
    return *p == '*' ? p + 1 : p + strspn(p, "0123456789");
}

int device_rule_check(const char *s, struct sw_err *err)
{
    const char *major = s[0] != '\0' && strchr("acb", s[0]) != NULL && s[1] == ' ' ? s + 2 : "";
    const char *colon = rule_number(major);
    const char *minor = colon > major && *colon == ':' ? colon + 1 : "";
    const char *space = rule_number(minor);
    const char *mode = space > minor && *space == ' ' ? space + 1 : "";
    size_t n = strspn(mode, "rwm");

    if (n >= 1 && n <= 3 && mode[n] == '\0')
        return 0;
    return sw_err_set(err, SW_E_INVALID, "invalid device cgroup format '%s'", s);
}

/* Splits "/dev/sda:VALUE". Returns VALUE, or NULL with @err filled. */
static const char *device_value(const char *s, char **path, struct sw_err *err)
{
    const char *value = text_cut(s, ':', path);

    if (value == NULL || **path == '\0') {
        sw_err_set(err, SW_E_INVALID, "bad format: %s", s);
        return NULL;
    }
    if (!text_prefix(*path, "/dev/")) {
        sw_err_set(err, SW_E_INVALID, "bad format for device path: %s", s);
        return NULL;
    }
    return value;
}

static json_t *device_number(const char *path, const char *key, int64_t number)
{
    json_t *o = json_object();

    js_set_str(o, "Path", path);
    js_set_int(o, key, number);
    return o;
}

int rate_parse(const char *s, json_t **out, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *path = NULL;
    const char *value = device_value(s, &path, err);
    struct sw_err why;
    int64_t rate;

    if (value == NULL)
        return err->code;
    if (text_bytes(value, &rate, &why) < 0 || rate < 0)
        return sw_err_set(err, SW_E_INVALID,
                          "invalid rate for device: %s. The correct format is "
                          "<device-path>:<number>[<unit>]. Number must be a positive integer. Unit "
                          "is optional and can be kb, mb, or gb",
                          s);
    *out = device_number(path, "Rate", rate);
    return 0;
}

int iops_parse(const char *s, json_t **out, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *path = NULL;
    const char *value = device_value(s, &path, err);
    struct sw_err why;
    uint64_t rate;

    if (value == NULL)
        return err->code;
    if (text_uint(value, &rate, &why) < 0 || rate > INT64_MAX)
        return sw_err_set(err, SW_E_INVALID,
                          "invalid rate for device: %s. The correct format is "
                          "<device-path>:<number>. Number must be a positive integer",
                          s);
    *out = device_number(path, "Rate", (int64_t)rate);
    return 0;
}

int weight_parse(const char *s, json_t **out, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *path = NULL;
    const char *value = device_value(s, &path, err);
    struct sw_err why;
    uint64_t weight;

    if (value == NULL)
        return err->code;
    if (text_uint(value, &weight, &why) < 0 || (weight > 0 && (weight < 10 || weight > 1000)))
        return sw_err_set(err, SW_E_INVALID, "invalid weight for device: %s", s);
    *out = device_number(path, "Weight", (int64_t)weight);
    return 0;
}

/* ---- GPUs ------------------------------------------------------------------------------------ */

static int gpu_count(json_t *request, const char *s, struct sw_err *err)
{
    struct sw_err why;
    int64_t n = -1;

    if (strcmp(s, "all") != 0 && text_int(s, &n, &why) < 0)
        return sw_err_set(
            err, SW_E_INVALID,
            "invalid count (%s): value must be either \"all\" or an integer: invalid syntax", s);
    js_set_int(request, "Count", n);
    return 0;
}

static int gpu_field(json_t *request, const char *key, const char *value, const char *field,
                     struct sw_err *err)
{
    SW_CLEANUP(strv_fini) struct strv list = { 0 };
    json_t *all;

    if (strcmp(key, "driver") == 0) {
        js_set_str(request, "Driver", value);
    } else if (strcmp(key, "count") == 0) {
        return gpu_count(request, value, err);
    } else if (strcmp(key, "device") == 0) {
        text_split(value, ',', &list);
        js_set(request, "DeviceIDs", js_strings(&list));
    } else if (strcmp(key, "capabilities") == 0) {
        text_split(value, ',', &list);
        strv_add(&list, "gpu");
        all = json_array();
        json_array_append_new(all, js_strings(&list));
        js_set(request, "Capabilities", all);
    } else if (strcmp(key, "options") == 0) {
        if (text_csv(value, &list, err) < 0)
            return sw_err_wrap(err, "failed to read gpu options");
        for (size_t i = 0; i < list.n; i++)
            js_map_set(js_obj(request, "Options"), list.v[i]);
    } else {
        return sw_err_set(err, SW_E_INVALID, "unexpected key '%s' in '%s'", key, field);
    }
    return 0;
}

int gpus_parse(const char *s, json_t **out, struct sw_err *err)
{
    SW_CLEANUP(strv_fini) struct strv fields = { 0 };
    SW_CLEANUP(strv_fini) struct strv seen = { 0 };
    json_auto_t *request = json_object();

    if (text_csv(s, &fields, err) < 0)
        return err->code;
    for (size_t i = 0; i < fields.n; i++) {
        SW_CLEANUP(sw_free_ptr) char *key = NULL;
        const char *value = text_cut(fields.v[i], '=', &key);

        if (strv_has(&seen, key))
            return sw_err_set(err, SW_E_INVALID, "gpu request key '%s' can be specified only once",
                              key);
        strv_add(&seen, value != NULL ? key : "count");
        if ((value == NULL ? gpu_count(request, key, err)
                           : gpu_field(request, key, value, fields.v[i], err)) < 0)
            return err->code;
    }
    if (!strv_has(&seen, "count") && js_get(request, "DeviceIDs") == NULL)
        js_set_int(request, "Count", 1);
    if (js_get(request, "Capabilities") == NULL)
        js_set(request, "Capabilities", json_pack("[[s]]", "gpu"));
    *out = json_incref(request);
    return 0;
}

/* ---- other options --------------------------------------------------------------------------- */

int restart_parse(const char *s, json_t **out, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *name = NULL;
    const char *count = text_cut(s, ':', &name);
    struct sw_err why;
    int64_t n = 0;

    if (count != NULL && *name == '\0')
        return sw_err_set(err, SW_E_INVALID,
                          "invalid restart policy format: no policy provided before colon");
    if (count != NULL && *count != '\0' && text_int(count, &n, &why) < 0)
        return sw_err_set(err, SW_E_INVALID,
                          "invalid restart policy format: maximum retry count must be an integer");
    *out = json_object();
    js_set_str(*out, "Name", name);
    js_set_int(*out, "MaximumRetryCount", n);
    return 0;
}

int swap_parse(const char *s, int64_t *bytes, struct sw_err *err)
{
    *bytes = -1;
    return strcmp(s, "-1") == 0 ? 0 : text_bytes(s, bytes, err);
}

int swap_check(const char *s, struct sw_err *err)
{
    int64_t scratch;

    return swap_parse(s, &scratch, err);
}

bool mac_is_valid(const char *s)
{
    if (strlen(s) != 17 || (s[2] != ':' && s[2] != '-'))
        return false;
    for (size_t i = 0; i < 17; i++) {
        if (i % 3 == 2 ? s[i] != s[2] : !isxdigit((unsigned char)s[i]))
            return false;
    }
    return true;
}

int attach_check(const char *s, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *lower = text_lower(s);

    if (strcmp(lower, "stdin") == 0 || strcmp(lower, "stdout") == 0 || strcmp(lower, "stderr") == 0)
        return 0;
    return sw_err_set(err, SW_E_INVALID, "valid streams are STDIN, STDOUT and STDERR");
}

int link_check(const char *s, struct sw_err *err)
{
    const char *colon = strchr(s, ':');

    if (*s == '\0')
        return sw_err_set(err, SW_E_INVALID, "empty string specified for links");
    if (colon != NULL && strchr(colon + 1, ':') != NULL)
        return sw_err_set(err, SW_E_INVALID, "bad format for links: %s", s);
    return 0;
}

int sysctl_check(const char *s, struct sw_err *err)
{
    static const char *const known[] = { "kernel.msgmax", "kernel.msgmnb",         "kernel.msgmni",
                                         "kernel.sem",    "kernel.shmall",         "kernel.shmmax",
                                         "kernel.shmmni", "kernel.shm_rmid_forced" };
    SW_CLEANUP(sw_free_ptr) char *name = NULL;
    bool ok = text_cut(s, '=', &name) != NULL &&
              (text_prefix(name, "net.") || text_prefix(name, "fs.mqueue."));

    for (size_t i = 0; i < SW_ARRAY_LEN(known); i++)
        ok |= strchr(s, '=') != NULL && strcmp(name, known[i]) == 0;
    return ok ? 0 : sw_err_set(err, SW_E_INVALID, "sysctl '%s' is not allowed", s);
}

int domain_check(const char *s, struct sw_err *err)
{
    bool letter = false;
    bool ok = strlen(s) < 255;

    for (const char *p = s; *p != '\0'; p++) {
        bool edge = p == s || p[-1] == '.' || p[1] == '.' || p[1] == '\0';

        letter |= isalpha((unsigned char)*p) != 0;
        if (!isalnum((unsigned char)*p) && !(*p == '-' && !edge) &&
            !(*p == '.' && p > s && p[-1] != '.'))
            ok = false;
    }
    if (strcmp(s, ".") == 0 || (letter && ok))
        return 0;
    return sw_err_set(err, SW_E_INVALID, "%s is not a valid domain", s);
}

/* Defines name_check(), which parses the argument and discards the result. */
#define CHECK(name)                                                                                \
    int name##_check(const char *s, struct sw_err *err)                                            \
    {                                                                                              \
        json_auto_t *scratch = NULL;                                                               \
                                                                                                   \
        return name##_parse(s, &scratch, err);                                                     \
    }

CHECK(gpus)
CHECK(rate)
CHECK(iops)
CHECK(weight)
