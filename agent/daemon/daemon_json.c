/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/daemon/daemon_json.h"

#include <grp.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>

#include "agent/daemon/dockerd/settings.h"
#include "agent/sandbox/subid.h"
#include "common/base/macro.h"
#include "common/base/text.h"
#include "common/io/file.h"

#define FILE_MAX_BYTES ((size_t)1 << 20)

static struct sw_strs values; /* the options point into these strings */
static struct sw_strs warnings;

struct apply_ctx {
    struct options *o;
    char path[PATH_MAX];
    struct sw_err refusal;
};

/* Without one of these, containers would be less protected than the file says. */
static bool names_a_protection(const char *text)
{
    static const char *const keys[] = { "\"ip\"", "\"no-new-privileges\"", "\"userns-remap\"" };

    for (size_t i = 0; i < SW_ARRAY_LEN(keys); i++)
        if (strstr(text, keys[i]) != NULL)
            return true;
    return false;
}

static void warn(char *text)
{
    sw_text_repair(text);
    sw_strs_take(&warnings, text);
}

static void ignore_setting(void *arg, const char *key, const char *why)
{
    struct apply_ctx *h = arg;
    SW_CLEANUP(sw_free_ptr) char *quoted = sw_asprintf("\"%s\"", key);

    if (names_a_protection(quoted))
        (void)sw_err_set(&h->refusal, SW_E_INVALID, "%s: %s", quoted, why);
    else
        warn(sw_asprintf("%s: %s is ignored: %s", h->path, quoted, why));
}

static int set(struct options *o, const char *option, const char *value, struct sw_err *err)
{
    struct userns_map ids;

    sw_strs_add(&values, value);
    if (strcmp(option, "socket-group") == 0 && getgrnam(value) == NULL)
        return sw_err_set(err, SW_E_INVALID, "there is no group '%s'", value);
    if (strcmp(option, "userns-remap") == 0 && subid_find(value, "/etc", &ids, err) < 0)
        return err->code;
    if (strcmp(option, "host") == 0)
        o->a.hosts_from_daemon_json = true;
    if (strcmp(option, "metrics-addr") == 0)
        o->a.metrics_from_daemon_json = true;
    return sw_conf_set(sw_conf_find(&options_conf, option), values.v[values.n - 1], option, o, err);
}

/* Apply one key of the file completely or not at all. It is skipped without a warning if swarmd was
 * given one of the options that it affects. */
static void apply_setting(void *arg, const struct dockerd_setting *s)
{
    struct apply_ctx *h = arg;
    const struct options before = *h->o;
    struct sw_err err;
    int r = 0;

    for (size_t i = 0; i < s->touches.n; i++)
        if (sw_conf_said(&options_conf, sw_conf_find(&options_conf, s->touches.v[i]), h->o))
            return;
    for (size_t i = 0; r == 0 && i < s->words.n; i += 2)
        r = set(h->o, s->words.v[i], s->words.v[i + 1], &err);
    if (r == 0 && options_settle(h->o, &err) == 0)
        return;
    *h->o = before;
    ignore_setting(h, s->key, err.msg);
}

int daemon_json_apply(struct options *o, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    struct apply_ctx h = { .o = o };
    const struct dockerd_reader reader = { apply_setting, ignore_setting, &h };
    struct sw_err why;
    int r;

    if (o->a.registry_config[0] == '\0')
        return 0;
    (void)snprintf(h.path, sizeof(h.path), "%s/daemon.json", o->a.registry_config);
    r = sw_file_read(h.path, FILE_MAX_BYTES, &text, &why);
    if (r == 0 && sw_text_clean(&text, err) < 0) /* its keys are unknown */
        return sw_err_wrap(err, "%s", h.path);
    if (r == 0)
        r = dockerd_settings_read(sw_buf_str(&text), &reader, &why);
    if (r < 0 && names_a_protection(sw_buf_str(&text)))
        h.refusal = why;
    else if (r < 0)
        warn(sw_asprintf("%s is ignored: %s", h.path, why.msg));
    o->a.warnings = (const char *const *)warnings.v;
    o->a.n_warnings = warnings.n;
    return h.refusal.code < 0 ? sw_err_set(err, SW_E_INVALID, "%s: %s", h.path, h.refusal.msg) : 0;
}
