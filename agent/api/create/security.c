/* SPDX-License-Identifier: Apache-2.0
 * security.c - docker run --security-opt. Source: moby daemon/daemon_unix.go. */
#include <string.h>

#include "agent/api/create/priv.h"
#include "agent/container/spec/spec.h"
#include "common/base/alloc.h"
#include "common/base/parse.h"
#include "common/json/codec.h"
#include "common/json/member.h"
#include "proto/pb.h"

static int read_seccomp(Swarm__V1__Privileges *p, const char *value, struct sw_err *err)
{
    if (strcmp(value, "builtin") == 0)
        return 0;
    if (strcmp(value, "unconfined") == 0) {
        pb_set_string(&p->seccomp_mode, "unconfined");
        return 0;
    }
    if (value[strspn(value, " \t\r\n")] != '{')
        return sw_err_set(err, SW_E_INVALID, "Decoding seccomp profile failed: \"%.100s\"", value);
    pb_set_string(&p->seccomp_mode, "custom");
    pb_set_bytes(&p->seccomp_profile, value, strlen(value));
    return 0;
}

static void read_apparmor(Swarm__V1__Privileges *p, const char *profile)
{
    SW_CLEANUP(sw_free_ptr) char *named = sw_asprintf(SPEC_APPARMOR_NAMED "%s", profile);
    const char *mode = named;

    if (profile[0] == '\0')
        mode = "";
    else if (strcmp(profile, "unconfined") == 0)
        mode = "disabled";
    else if (strcmp(profile, "docker-default") == 0)
        mode = "default";
    pb_set_string(&p->apparmor_mode, mode);
}

/* Parses "name=value" or the older "name:value". The numbers in the messages are Docker's. */
static int read_option(Swarm__V1__Privileges *p, const char *option, struct sw_err *err)
{
    size_t len = strcspn(option, strchr(option, '=') != NULL ? "=" : ":");
    const char *value = option[len] != '\0' ? option + len + 1 : "";

#define IS(name) (len == sizeof(name) - 1 && memcmp(option, name, len) == 0)
    if (IS("no-new-privileges")) {
        if (option[len] == '\0' || sw_bool_or(value, SW_BOOL_GO, false))
            p->no_new_privileges = true;
        else if (sw_bool_or(value, SW_BOOL_GO, true))
            return sw_err_set(err, SW_E_INVALID, "invalid --security-opt 2: \"%s\"", option);
        return 0;
    }
    if (IS("writable-cgroups"))
        return sw_bool_or(value, SW_BOOL_GO, true) ? codec_refuse(NULL, option, err) : 0;
    if (option[len] == '\0')
        return sw_err_set(err, SW_E_INVALID, "invalid --security-opt 1: \"%s\"", option);
    if (IS("seccomp"))
        return read_seccomp(p, value, err);
    if (IS("apparmor")) {
        read_apparmor(p, value);
        return 0;
    }
    if (IS("label") && strcmp(value, "disable") == 0)
        return 0; /* no container has an SELinux label anyway */
    if (IS("label"))
        return codec_refuse(NULL, option, err);
#undef IS
    return sw_err_set(err, SW_E_INVALID, "invalid --security-opt 2: \"%s\"", option);
}

int create_security(void *msg, const json_t *v, struct sw_err *err)
{
    Swarm__V1__ContainerSpec *c = msg;

    for (size_t i = 0; i < json_array_size(v); i++) {
        const char *option = json_string_value(json_array_get(v, i));

        if (option == NULL)
            return codec_type_error(json_array_get(v, i), NULL, "string", err);
        if (c->privileges == NULL)
            c->privileges = pb_new(&swarm__v1__privileges__descriptor);
        if (read_option(c->privileges, option, err) < 0)
            return err->code;
    }
    return 0;
}
