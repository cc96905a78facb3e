/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/sandbox/isolation.h"

#include <stdio.h>
#include <string.h>

#include "agent/sandbox/apparmor.h"
#include "agent/sandbox/core/process.h"
#include "agent/sandbox/host.h"
#include "agent/sandbox/spec.h"
#include "agent/sandbox/subid.h"
#include "common/base/user_ns.h"
#include "common/log/log.h"

/* An idmapped mount needs privileges in the user namespace that has mounted the file system. */
#define NO_IDMAP                                                                                   \
    "this node runs in a user namespace, where idmapped mounts are not permitted: remove "         \
    "userns-remap or the label swarm.userns, or use another node"

int host_init_isolation(struct container_host *h, const char *remap, struct sw_err *err)
{
    struct sw_err why;

    if (remap != NULL && remap[0] != '\0' && subid_find(remap, "/etc", &h->remap, err) < 0)
        return sw_err_wrap(err, "userns-remap");
    if (container_host_remaps(h) && sw_in_user_ns())
        log_warn("only containers with --userns=host can start; " NO_IDMAP);
    if (!apparmor_is_enabled())
        return 0;
    h->apparmor = apparmor_load_default(&why) == 0;
    if (!h->apparmor)
        log_warn("containers run without an AppArmor profile: error=\"%s\"", why.msg);
    return 0;
}

bool container_host_remaps(const struct container_host *h)
{
    return h->remap.count > 0;
}

bool container_host_has_apparmor(const struct container_host *h)
{
    return h->apparmor;
}

int container_ids(const struct container_host *h, const struct container_spec *spec,
                  struct userns_map *out, struct sw_err *err)
{
    if (spec->userns == CONTAINER_USERNS_REMAP && !container_host_remaps(h))
        return subid_find(SUBID_DEFAULT, "/etc", out, err);
    *out = spec->userns == CONTAINER_USERNS_HOST ? (struct userns_map){ 0 } : h->remap;
    return 0;
}

/* Source: moby daemon/daemon_unix.go, verifyPlatformContainerSettings(). */
static int check_remapped(const struct container_spec *spec, struct sw_err *err)
{
    if (sw_in_user_ns())
        return sw_err_set(err, SW_E_INVALID, "cannot remap the container's IDs; " NO_IDMAP);
    if (spec->privileged)
        return sw_err_set(err, SW_E_INVALID,
                          "privileged mode is incompatible with user namespaces: add "
                          "--userns=host");
    if (spec->pid_ns == CONTAINER_NS_HOST)
        return sw_err_set(err, SW_E_INVALID,
                          "cannot share the host PID namespace when user namespaces are enabled: "
                          "add --userns=host");
    return 0;
}

int host_isolation(const struct container_host *h, const struct container_spec *spec,
                   struct container_isolation *out, struct sw_err *err)
{
    const char *profile = spec->apparmor;

    if (container_ids(h, spec, &out->ids, err) < 0 ||
        (out->ids.count > 0 && check_remapped(spec, err) < 0))
        return err->code;
    if (profile == NULL)
        profile = h->apparmor && !spec->privileged ? CONTAINER_APPARMOR : "";
    if (strlen(profile) >= sizeof(out->apparmor))
        return sw_err_set(err, SW_E_INVALID,
                          "the name of an AppArmor profile has %zu bytes at most",
                          sizeof(out->apparmor) - 1);
    (void)snprintf(out->apparmor, sizeof(out->apparmor), "%s", profile);
    return profile[0] != '\0' ? apparmor_provide(profile, err) : 0;
}

int container_isolation_of(const char *bundle, struct container_isolation *out, struct sw_err *err)
{
    Swarm__V1__ShimSpec *m = spec_read(bundle);

    if (m == NULL)
        return sw_err_set(err, SW_E_NOT_FOUND, "no container in '%s'", bundle);
    out->ids = process_ids(m);
    out->host_cgroup_ns = m->cgroup_ns == SWARM__V1__SHIM_SPEC__NS__HOST;
    (void)snprintf(out->apparmor, sizeof(out->apparmor), "%s", m->apparmor);
    swarm__v1__shim_spec__free_unpacked(m, NULL);
    return 0;
}
