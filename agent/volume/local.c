/* SPDX-License-Identifier: Apache-2.0
 * local.c - validate the names and options of the "local" volume driver, with Docker's messages. */
#include <string.h>

#include "agent/volume/volume_priv.h"
#include "common/base/macro.h"

static bool is_alnum(char c)
{
    return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');
}

int volume_name_check(const char *name, struct sw_err *err)
{
    size_t n = strlen(name);

    if (n == 1)
        return sw_err_set(err, SW_E_INVALID,
                          "volume name is too short, names should be at least two alphanumeric "
                          "characters");
    if (n > VOLUME_NAME_MAX)
        return sw_err_set(err, SW_E_INVALID, "volume name is too long, at most %d characters",
                          VOLUME_NAME_MAX);
    for (size_t i = 0; i < n; i++) {
        if (!is_alnum(name[i]) && (i == 0 || strchr("_.-", name[i]) == NULL))
            return sw_err_set(err, SW_E_INVALID,
                              "\"%s\" includes invalid characters for a local volume name, only "
                              "\"[a-zA-Z0-9][a-zA-Z0-9_.-]\" are allowed. If you intended to pass "
                              "a host directory, use absolute path",
                              name);
    }
    return 0;
}

static bool has(Swarm__V1__Label *const *options, size_t n, const char *key)
{
    for (size_t i = 0; i < n; i++)
        if (strcmp(options[i]->key, key) == 0)
            return true;
    return false;
}

/* A bind mount needs no "type". dockerd requires one anyway, but services created by earlier
 * versions have none, and the managers accept them (manager/api/control/validate.c). */
static bool binds(Swarm__V1__Label *const *options, size_t n)
{
    for (size_t i = 0; i < n; i++)
        if (strcmp(options[i]->key, "o") == 0 && strstr(options[i]->value, "bind") != NULL)
            return true;
    return false;
}

int volume_options_check(Swarm__V1__Label *const *options, size_t n, struct sw_err *err)
{
    static const struct {
        const char *given, *needs;
    } pairs[] = { { "device", "type" }, { "type", "device" }, { "o", "device" }, { "o", "type" } };

    for (size_t i = 0; i < n; i++) {
        const char *key = options[i]->key;

        if (strcmp(key, "size") == 0)
            return sw_err_set(err, SW_E_INVALID, "quota size requested but no quota support");
        if (strcmp(key, "type") != 0 && strcmp(key, "o") != 0 && strcmp(key, "device") != 0)
            return sw_err_set(err, SW_E_INVALID, "invalid option: \"%s\"", key);
    }
    for (size_t i = 0; i < SW_ARRAY_LEN(pairs); i++) {
        if (strcmp(pairs[i].needs, "type") == 0 && binds(options, n))
            continue;
        if (has(options, n, pairs[i].given) && !has(options, n, pairs[i].needs))
            return sw_err_set(err, SW_E_INVALID, "missing required option: \"%s\"", pairs[i].needs);
    }
    return 0;
}
