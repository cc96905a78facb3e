/* SPDX-License-Identifier: Apache-2.0
 * container_codec.c - what a task's container is made from. */
#include <errno.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/json/container.h"
#include "common/json/table.h"
#include "manager/api/api_priv.h"
#include "manager/api/codec/part_codec.h"
#include "manager/api/codec/spec_codec.h"
#include "manager/view/slot_mount.h"
#include "proto/pb.h"
#include "swarm/v1/objects.pb-c.h"

static const struct codec_field dns_fields[] = {
    F_LIST(Swarm__V1__DnsConfig, nameservers, "Nameservers", CODEC_STRINGS),
    F_LIST(Swarm__V1__DnsConfig, search, "Search", CODEC_STRINGS),
    F_LIST(Swarm__V1__DnsConfig, options, "Options", CODEC_STRINGS),
};
static const struct codec codec_dns =
    CODEC("DNSConfig", swarm__v1__dns_config__descriptor, dns_fields);

typedef Swarm__V1__Privileges P;
static const char *const seccomp_modes[] = { "default", "unconfined", "custom", NULL };
static const char *const apparmor_modes[] = { "default", "disabled", NULL };

static const struct codec_field seccomp_fields[] = {
    F_ONE_OF(P, seccomp_mode, "Mode", seccomp_modes, "invalid seccomp mode"),
    F(P, seccomp_profile, "Profile", CODEC_BASE64),
};
static const struct codec codec_seccomp =
    CODEC("SeccompOpts", swarm__v1__privileges__descriptor, seccomp_fields);

static const struct codec_field apparmor_fields[] = {
    F_ONE_OF_OR_IGNORED(P, apparmor_mode, "Mode", apparmor_modes, "invalid AppArmor mode"),
};
static const struct codec codec_apparmor =
    CODEC("AppArmorOpts", swarm__v1__privileges__descriptor, apparmor_fields);

/* No container has an SELinux label, so labeling can only be disabled. */
static const struct codec_field selinux_fields[] = {
    F(P, selinux_disabled, "Disable", CODEC_BOOL),
    F_IGNORED("User"),
    F_IGNORED("Role"),
    F_IGNORED("Type"),
    F_IGNORED("Level"),
};
static const struct codec codec_selinux =
    CODEC("SELinuxContext", swarm__v1__privileges__descriptor, selinux_fields);

static int read_selinux(void *msg, const json_t *v, struct sw_err *err)
{
    return json_is_object(v) ? codec_read(&codec_selinux, msg, v, err)
                             : codec_type_error(v, NULL, "swarm.SELinuxContext", err);
}

static int write_selinux(const void *msg, json_t *o, const char *name)
{
    const P *p = msg;

    return json_object_set_new(o, name,
                               p->selinux_disabled
                                   ? json_pack("{s:b,s:s,s:s,s:s,s:s}", "Disable", 1, "User", "",
                                               "Role", "", "Type", "", "Level", "")
                                   : json_null());
}

static const struct codec_field privileges_fields[] = {
    { .json = "CredentialSpec", .kind = CODEC_REFUSED, .flags = CODEC_ALWAYS },
    F_CUSTOM("SELinuxContext", read_selinux, write_selinux),
    { .json = "Seccomp", .kind = CODEC_PART, .sub = &codec_seccomp },
    { .json = "AppArmor", .kind = CODEC_PART, .sub = &codec_apparmor },
    F(P, no_new_privileges, "NoNewPrivileges", CODEC_BOOL),
};
static const struct codec codec_privileges =
    CODEC("Privileges", swarm__v1__privileges__descriptor, privileges_fields);

static int write_isolation(const void *msg, json_t *o, const char *name)
{
    const Swarm__V1__ContainerSpec *c = msg;

    return json_object_set_new(o, name,
                               json_string(c->isolation[0] != '\0' ? c->isolation : "default"));
}

static int read_isolation(void *msg, const json_t *v, struct sw_err *err)
{
    if (!json_is_string(v))
        return codec_type_error(v, "Isolation", "string", err);
    if (strcmp(json_string_value(v), "default") == 0)
        return 0; /* what we show for none: a specification sent back must not differ */
    if (json_string_length(v) > 0 && !codec_was_taken(NULL, v))
        return codec_ignore(NULL) ? 0 : codec_refuse(NULL, json_string_value(v), err);
    pb_set_string(&((Swarm__V1__ContainerSpec *)msg)->isolation, json_string_value(v));
    return 0;
}

/* A specification looks the same after the conversion of a slot volume. */
static int write_mounts(const void *msg, json_t *o, const char *name)
{
    Swarm__V1__ContainerSpec mounts = SWARM__V1__CONTAINER_SPEC__INIT;
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ContainerSpec *shown = NULL;

    mounts.mounts = ((const Swarm__V1__ContainerSpec *)msg)->mounts;
    mounts.n_mounts = ((const Swarm__V1__ContainerSpec *)msg)->n_mounts;
    if (mounts.n_mounts == 0)
        return 0;
    shown = pb_clone(&mounts);
    slot_mounts_remove(shown);
    if (shown->n_mounts == 0)
        return 0;
    return json_object_set_new(o, name,
                               api_messages_json(&codec_mount, shown->n_mounts, shown->mounts));
}

typedef Swarm__V1__ContainerSpec C;
static const struct codec_field container_fields[] = {
    F(C, image, "Image", CODEC_STRING),
    F_LIST(C, labels, "Labels", CODEC_LABELS),
    F_LIST(C, command, "Command", CODEC_STRINGS),
    F_LIST(C, args, "Args", CODEC_STRINGS),
    F(C, hostname, "Hostname", CODEC_STRING),
    F_LIST(C, env, "Env", CODEC_STRINGS),
    F(C, dir, "Dir", CODEC_STRING),
    F(C, user, "User", CODEC_STRING),
    F_LIST(C, groups, "Groups", CODEC_STRINGS),
    F_MSG(C, privileges, "Privileges", codec_privileges),
    F(C, init, "Init", CODEC_OPT_BOOL),
    F(C, stop_signal, "StopSignal", CODEC_STRING),
    F(C, tty, "TTY", CODEC_BOOL),
    F(C, open_stdin, "OpenStdin", CODEC_BOOL),
    F(C, read_only, "ReadOnly", CODEC_BOOL),
    { .json = "Mounts",
      .kind = CODEC_MSGS,
      .offset = offsetof(C, mounts),
      .n_offset = offsetof(C, n_mounts),
      .sub = &codec_mount,
      .flags = CODEC_READ_ONLY },
    { .json = "Mounts", .kind = CODEC_CUSTOM, .write = write_mounts, .flags = CODEC_WRITE_ONLY },
    F(C, stop_grace_ns, "StopGracePeriod", CODEC_OPT_I64),
    F_MSG(C, health, "Healthcheck", codec_health),
    F_LIST(C, hosts, "Hosts", CODEC_STRINGS),
    F_MSG(C, dns, "DNSConfig", codec_dns),
    F_MSGS(C, secrets, "Secrets", codec_secret_ref),
    F_MSGS(C, configs, "Configs", codec_config_ref),
    F_CUSTOM("Isolation", read_isolation, write_isolation),
    F_LIST(C, sysctls, "Sysctls", CODEC_LABELS),
    F_LIST(C, cap_add, "CapabilityAdd", CODEC_STRINGS),
    F_LIST(C, cap_drop, "CapabilityDrop", CODEC_STRINGS),
    F_MSGS(C, ulimits, "Ulimits", codec_ulimit),
    F(C, oom_score_adj, "OomScoreAdj", CODEC_OPT_I64),
};
const struct codec codec_container_spec =
    CODEC("ContainerSpec", swarm__v1__container_spec__descriptor, container_fields);
