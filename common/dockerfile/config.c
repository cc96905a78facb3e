/* SPDX-License-Identifier: Apache-2.0 */
#include "common/dockerfile/config.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/base/parse.h"
#include "common/base/path.h"
#include "common/base/time.h"
#include "common/dockerfile/env_index.h"
#include "common/dockerfile/port.h"

/* put() and push() take ownership of @v. A NULL @v stands for text that is not UTF-8. */
static int put(json_t *o, const char *key, json_t *v)
{
    return json_object_set_new(o, key, v) == 0 ? 0 : -EINVAL;
}

static int push(json_t *a, json_t *v)
{
    return json_array_append_new(a, v) == 0 ? 0 : -EINVAL;
}

/* Returns the member @key of @o (borrowed), creating it if necessary; NULL if @o is not an object. */
static json_t *member(json_t *o, const char *key, json_t *(*make)(void))
{
    json_t *v = json_object_get(o, key);

    if (v != NULL && !json_is_null(v))
        return v;
    return put(o, key, make()) == 0 ? json_object_get(o, key) : NULL;
}

static json_t *list_of(const struct sw_strs *words, size_t from)
{
    json_t *a = json_array();

    for (size_t i = from; i < words->n; i++) {
        if (json_array_append_new(a, json_string(words->v[i])) < 0) {
            json_decref(a);
            return NULL;
        }
    }
    return a;
}

json_t *config_command(const json_t *image, const struct instruction *in)
{
    const json_t *shell = json_object_get(json_object_get(image, "config"), "Shell");
    json_t *words = list_of(&in->args, 0);
    json_t *a;

    if (in->json || words == NULL)
        return words;
    a = json_array_size(shell) > 0 ? json_copy((json_t *)(uintptr_t)shell)
                                   : json_pack("[ss]", "/bin/sh", "-c");
    (void)json_array_extend(a, words);
    json_decref(words);
    return a;
}

/* ---- one function per instruction; -EINVAL is returned without filling @err ------------------ */

static int set_env(json_t *config, const struct instruction *in)
{
    SW_CLEANUP(env_index_fini) struct env_index index = { 0 };
    json_t *env = member(config, "Env", json_array);
    int r = 0;

    /* Backwards, so that the first of several entries with one name is replaced. */
    for (size_t i = json_array_size(env); i > 0; i--)
        if (json_is_string(json_array_get(env, i - 1)))
            env_index_set(&index, json_string_value(json_array_get(env, i - 1)), i - 1);
    for (size_t i = 0; r == 0 && i + 1 < in->args.n; i += 2) {
        size_t at = env_index_get(&index, in->args.v[i]);
        json_t *pair = json_sprintf("%s=%s", in->args.v[i], in->args.v[i + 1]);

        if (at == ENV_INDEX_ABSENT) {
            env_index_set(&index, in->args.v[i], json_array_size(env));
            r = push(env, pair);
        } else if (json_array_set_new(env, at, pair) < 0) {
            r = -EINVAL;
        }
    }
    return r;
}

static int set_labels(json_t *config, const struct instruction *in)
{
    json_t *labels = member(config, "Labels", json_object);
    int r = 0;

    for (size_t i = 0; r == 0 && i + 1 < in->args.n; i += 2)
        r = put(labels, in->args.v[i], json_string(in->args.v[i + 1]));
    return r;
}

static int set_volumes(json_t *config, const struct instruction *in)
{
    json_t *volumes = member(config, "Volumes", json_object);
    int r = 0;

    for (size_t i = 0; r == 0 && i < in->args.n; i++)
        r = put(volumes, in->args.v[i], json_object());
    return r;
}

static int set_ports(json_t *config, const struct instruction *in, struct sw_err *err)
{
    json_t *ports = member(config, "ExposedPorts", json_object);
    int r = 0;

    for (size_t i = 0; r == 0 && i < in->args.n; i++) {
        struct exposed_ports p = { 0 };

        r = exposed_ports_parse(in->args.v[i], &p, err);
        for (unsigned port = p.first; r == 0 && port <= p.last; port++) {
            char key[EXPOSED_PORT_MAX];

            exposed_port_format(port, p.protocol, key);
            r = put(ports, key, json_object());
        }
    }
    return r;
}

/* An absolute path is stored as written. A relative one, such as "../b/./c", is resolved against
 * the previous working directory. */
static int set_workdir(json_t *config, const struct instruction *in)
{
    const char *old = json_string_value(json_object_get(config, "WorkingDir"));
    const char *dir = in->args.v[0];
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("/%s/%s", old != NULL ? old : "", dir);
    SW_CLEANUP(sw_free_ptr) char *clean = sw_path_clean(path);

    return put(config, "WorkingDir", json_string(*dir == '/' ? dir : clean));
}

static int set_times(json_t *health, const struct instruction *in)
{
    static const char *const times[][2] = { { "interval", "Interval" },
                                            { "timeout", "Timeout" },
                                            { "start-period", "StartPeriod" },
                                            { "start-interval", "StartInterval" } };
    int64_t n;

    for (size_t i = 0; i < SW_ARRAY_LEN(times); i++) {
        const char *value = instruction_flag(in, times[i][0]);

        if (value != NULL && sw_duration_parse(value, &n) && n != 0)
            (void)put(health, times[i][1], json_integer(n));
    }
    n = sw_int_or(instruction_flag(in, "retries"), 0);
    return n > 0 ? put(health, "Retries", json_integer(n)) : 0;
}

static int set_health(json_t *config, const struct instruction *in)
{
    bool none = strcasecmp(in->args.v[0], "NONE") == 0;
    const char *how = none ? "NONE" : (in->json ? "CMD" : "CMD-SHELL");
    json_t *test = list_of(&in->args, 0);
    int r = put(config, "Healthcheck", json_object());
    json_t *health = json_object_get(config, "Healthcheck");

    if (r == 0)
        r = put(health, "Test", test);
    if (r == 0 && json_array_set_new(test, 0, json_string(how)) < 0)
        r = -EINVAL;
    return r == 0 && !none ? set_times(health, in) : r;
}

static int set_command(json_t *image, json_t *config, const struct instruction *in, bool *cmd_set)
{
    json_t *words = config_command(image, in);

    if (words == NULL)
        return -EINVAL;
    if (in->kind == INSTRUCTION_CMD) {
        *cmd_set = true;
        return put(config, "Cmd", words);
    }
    if (!*cmd_set)
        (void)json_object_del(config, "Cmd");
    if (json_array_size(words) == 0) {
        json_decref(words);
        words = json_null();
    }
    return put(config, "Entrypoint", words);
}

static int apply(json_t *image, const struct instruction *in, bool *cmd_set, struct sw_err *err)
{
    json_t *config = member(image, "config", json_object);

    if (config == NULL)
        return -EINVAL;
    switch (in->kind) {
    case INSTRUCTION_ENV:
        return set_env(config, in);
    case INSTRUCTION_LABEL:
        return set_labels(config, in);
    case INSTRUCTION_VOLUME:
        return set_volumes(config, in);
    case INSTRUCTION_EXPOSE:
        return set_ports(config, in, err);
    case INSTRUCTION_WORKDIR:
        return set_workdir(config, in);
    case INSTRUCTION_HEALTHCHECK:
        return set_health(config, in);
    case INSTRUCTION_CMD:
    case INSTRUCTION_ENTRYPOINT:
        return set_command(image, config, in, cmd_set);
    case INSTRUCTION_ONBUILD:
        return push(member(config, "OnBuild", json_array), json_string(in->args.v[0]));
    case INSTRUCTION_SHELL:
        return put(config, "Shell", list_of(&in->args, 0));
    case INSTRUCTION_USER:
        return put(config, "User", json_string(in->args.v[0]));
    case INSTRUCTION_STOPSIGNAL:
        return put(config, "StopSignal", json_string(in->args.v[0]));
    case INSTRUCTION_MAINTAINER:
        return put(image, "author", json_string(in->args.v[0]));
    case INSTRUCTION_ARG:
        return 0;
    case INSTRUCTION_UNKNOWN:
    case INSTRUCTION_ADD:
    case INSTRUCTION_COPY:
    case INSTRUCTION_FROM:
    case INSTRUCTION_RUN:
        break;
    }
    return sw_err_set(err, SW_E_UNSUPPORTED, "%s changes more than the configuration", in->word);
}

int config_invalid(struct sw_err *err)
{
    return sw_err_set(err, SW_E_INVALID,
                      "the image configuration is malformed or contains invalid UTF-8");
}

int config_change(json_t *image, const struct instruction *in, bool *cmd_set, struct sw_err *err)
{
    json_t *changed = json_copy(image); /* shallow, because the history may be long */
    json_t *config = json_deep_copy(json_object_get(image, "config"));
    bool set = *cmd_set;
    int r = config != NULL ? put(changed, "config", config) : 0;

    if (r == 0)
        r = apply(changed, in, &set, err);
    if (r == 0)
        (void)json_object_update(image, changed);
    json_decref(changed);
    if (r == 0)
        *cmd_set = set;
    return r == -EINVAL ? config_invalid(err) : r;
}
