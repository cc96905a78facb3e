/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/image/changes.h"

#include <errno.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/dockerfile/config.h"
#include "common/dockerfile/expand.h"

/* Collects the variables for expansion: the image's environment so far. */
static void env_of(const json_t *image, struct sw_strs *out)
{
    const json_t *env = json_object_get(json_object_get(image, "config"), "Env");

    for (size_t i = 0; i < json_array_size(env); i++) {
        const char *pair = json_string_value(json_array_get(env, i));

        if (pair != NULL)
            sw_strs_add(out, pair);
    }
}

static int apply(json_t *image, const struct instruction *written, char escape, bool *cmd_set,
                 struct expand_total *total, struct sw_err *err)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs env = { 0 };
    SW_CLEANUP(instruction_fini) struct instruction expanded = { 0 };
    const struct expand x = { &env, escape, 0, total, NULL };
    int r = instruction_check(written, err);

    if (r == 0)
        env_of(image, &env);
    if (r == 0)
        r = instruction_expand(written, &x, &expanded, err);
    if (r == 0)
        r = config_change(image, &expanded, cmd_set, err);
    if (r == SW_E_UNSUPPORTED || (r == SW_E_INVALID && written->kind == INSTRUCTION_UNKNOWN))
        r = sw_err_set(err, SW_E_INVALID, "%.80s is not a valid change command", written->word);
    return r;
}

/* As in Docker, the changes together are one Dockerfile, so each may have several lines. */
static int read_changes(const char *const *changes, size_t n, struct dockerfile *out,
                        struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    unsigned line;
    int r;

    for (size_t i = 0; i < n; i++)
        sw_buf_printf(&text, "%s\n", changes[i]);
    if (sw_buf_failed(&text))
        return sw_err_set(err, -ENOMEM, "apply changes");
    if (strspn(sw_buf_str(&text), " \t\r\n") == text.len)
        return 0;
    r = dockerfile_read(&text, out, &line, err);
    return r == SW_E_UNSUPPORTED ? (err->code = SW_E_INVALID) : r;
}

int changes_apply(json_t *config, const char *const *changes, size_t n, struct sw_err *err)
{
    SW_CLEANUP(dockerfile_fini) struct dockerfile file = { 0 };
    json_t *image = json_pack("{s:O}", "config", config);
    struct expand_total total = { 0 };
    bool cmd_set = false;
    int r = read_changes(changes, n, &file, err);

    for (size_t i = 0; r == 0 && i < file.n; i++)
        r = apply(image, &file.v[i], file.escape, &cmd_set, &total, err);
    /* config_change() replaces the object */
    if (r == 0 && json_object_get(image, "config") != config) {
        (void)json_object_clear(config);
        (void)json_object_update(config, json_object_get(image, "config"));
    }
    json_decref(image);
    return r;
}
