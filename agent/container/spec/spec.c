/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/container/spec/spec.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "agent/container/log/log_options.h"
#include "agent/container/spec/spec_priv.h"
#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/rules/endpoint_options.h"
#include "common/rules/settings/settings.h"
#include "common/rules/signal_name.h"

const char *spec_keep(struct spec *s, char *text)
{
    sw_strs_take(&s->owned, text);
    return text;
}

void spec_free(struct spec *s)
{
    if (s == NULL)
        return;
    sw_strs_fini(&s->owned);
    sw_strs_fini(&s->argv);
    sw_strs_fini(&s->env);
    sw_strs_fini(&s->lower);
    sw_strs_fini(&s->groups);
    sw_strs_fini(&s->cap_add);
    sw_strs_fini(&s->cap_drop);
    sw_strs_fini(&s->volumes);
    sw_strs_fini(&s->rules);
    sw_strs_fini(&s->folders);
    sw_strs_fini(&s->masked);
    sw_strs_fini(&s->readonly);
    sw_free(s->devices);
    sw_free(s->block_limits);
    sw_free(s->mounts);
    sw_free(s->ulimits);
    sw_free(s->sysctls);
    sw_free(s);
}

/* Command replaces the entrypoint and the image's arguments; Args alone replace the
 * image's arguments. The command [""] only removes the entrypoint. */
static int build_argv(struct spec *s, const struct spec_input *in, struct sw_err *err)
{
    const Swarm__V1__ContainerSpec *c = in->ctr->container;
    const bool blank = c->n_command == 1 && c->command[0][0] == '\0';

    if (c->n_command > 0) {
        for (size_t i = 0; !blank && i < c->n_command; i++)
            sw_strs_add(&s->argv, c->command[i]);
    } else if (in->ctr->options == NULL || !in->ctr->options->no_entrypoint) {
        for (size_t i = 0; i < in->image->n_entrypoint; i++)
            sw_strs_add(&s->argv, in->image->entrypoint[i]);
    }
    if (c->n_args > 0) {
        for (size_t i = 0; i < c->n_args; i++)
            sw_strs_add(&s->argv, c->args[i]);
    } else if (c->n_command == 0) {
        for (size_t i = 0; i < in->image->n_cmd; i++)
            sw_strs_add(&s->argv, in->image->cmd[i]);
    }
    if (s->argv.n == 0)
        return sw_err_set(err, SW_E_INVALID, "no command specified");
    return 0;
}

/* ---- limits and confinement ------------------------------------------------------------------ */

/* The interfaces of a new namespace are created after the sandbox, so agent/net writes their
 * sysctls. */
static bool is_for_new_interface(const Swarm__V1__ContainerConfig *ctr, const char *sysctl)
{
    return spec_network(ctr) == SWARM__V1__NETWORK_ATTACHMENT__KIND__OVERLAY &&
           (ctr->options == NULL || ctr->options->network_of[0] == '\0') &&
           sw_link_sysctl_is_key(sysctl);
}

static void build_limits(struct spec *s, const struct spec_input *in)
{
    const Swarm__V1__ContainerSpec *c = in->ctr->container;
    const Swarm__V1__ResourceRequirements *rr = in->ctr->resources;

    if (rr != NULL && rr->limits != NULL) {
        s->c.resources.nano_cpus = rr->limits->nano_cpus;
        s->c.resources.memory_bytes = rr->limits->memory_bytes;
        s->c.resources.pids = rr->limits->pids;
    }
    if (rr != NULL && rr->swap_bytes != NULL) /* -1: unlimited */
        s->c.resources.memory_swap_bytes =
            rr->swap_bytes->value < 0 ? -1 : s->c.resources.memory_bytes + rr->swap_bytes->value;
    if (rr != NULL && rr->reservations != NULL)
        s->c.resources.memory_low_bytes = rr->reservations->memory_bytes;
    s->ulimits = sw_calloc(c->n_ulimits + RLIM_NLIMITS, sizeof(*s->ulimits));
    s->sysctls = sw_calloc(c->n_sysctls + 1, sizeof(*s->sysctls));
    for (size_t i = 0; i < c->n_ulimits; i++)
        s->ulimits[i] = (struct container_ulimit){ c->ulimits[i]->name, c->ulimits[i]->soft,
                                                   c->ulimits[i]->hard };
    for (size_t i = 0; i < c->n_sysctls; i++)
        if (!is_for_new_interface(in->ctr, c->sysctls[i]->key))
            s->sysctls[s->c.sysctls_len++] =
                (struct container_pair){ c->sysctls[i]->key, c->sysctls[i]->value };
    s->c.ulimits = s->ulimits;
    s->c.ulimits_len = c->n_ulimits;
    s->c.sysctls = s->sysctls;
    if (c->oom_score_adj != NULL) {
        s->c.oom_score_adj_set = true;
        s->c.oom_score_adj = (int)c->oom_score_adj->value;
    }
}

/* The image's labels are ignored, because an image must not be able to turn off remapping. */
static void build_userns(struct spec *s, const Swarm__V1__ContainerSpec *c)
{
    for (size_t i = 0; i < c->n_labels; i++) {
        if (strcmp(c->labels[i]->key, SPEC_USERNS_LABEL) != 0)
            continue;
        s->c.userns = sw_setting_value(SPEC_USERNS_LABEL, c->labels[i]->value) == 0 /* "remap" */
                          ? CONTAINER_USERNS_REMAP
                          : CONTAINER_USERNS_HOST;
    }
}

static const char *apparmor_of(const char *mode)
{
    if (strcmp(mode, "default") == 0)
        return CONTAINER_APPARMOR;
    if (strncmp(mode, SPEC_APPARMOR_NAMED, strlen(SPEC_APPARMOR_NAMED)) == 0)
        return mode + strlen(SPEC_APPARMOR_NAMED);
    return strcmp(mode, "disabled") == 0 ? "" : NULL;
}

static void build_confinement(struct spec *s, const Swarm__V1__ContainerSpec *c)
{
    const Swarm__V1__Privileges *p = c->privileges;

    for (size_t i = 0; i < c->n_cap_add; i++)
        sw_strs_add(&s->cap_add, c->cap_add[i]);
    for (size_t i = 0; i < c->n_cap_drop; i++)
        sw_strs_add(&s->cap_drop, c->cap_drop[i]);
    s->c.cap_add = spec_list(&s->cap_add);
    s->c.cap_drop = spec_list(&s->cap_drop);
    if (p == NULL)
        return;
    s->c.apparmor = apparmor_of(p->apparmor_mode);
    s->c.no_new_privs = p->no_new_privileges;
    if (strcmp(p->seccomp_mode, "unconfined") == 0) {
        s->c.seccomp = CONTAINER_SECCOMP_UNCONFINED;
    } else if (strcmp(p->seccomp_mode, "custom") == 0) {
        s->c.seccomp = CONTAINER_SECCOMP_CUSTOM;
        s->c.seccomp_profile =
            spec_keep(s, sw_strndup((const char *)p->seccomp_profile.data, p->seccomp_profile.len));
    }
}

static int build_process(struct spec *s, const struct spec_input *in, struct sw_err *err)
{
    const Swarm__V1__ContainerSpec *c = in->ctr->container;
    const char *stop = c->stop_signal[0] != '\0' ? c->stop_signal : in->image->stop_signal;
    int r;

    r = build_argv(s, in, err);
    if (r < 0)
        return r;
    spec_env(s, in);
    s->c.argv = spec_list(&s->argv);
    s->c.env = spec_list(&s->env);
    s->c.cwd =
        c->dir[0] != '\0' ? c->dir : (in->image->workdir[0] != '\0' ? in->image->workdir : NULL);
    s->c.user = c->user[0] != '\0' ? c->user : in->image->user;
    for (size_t i = 0; i < c->n_groups; i++)
        sw_strs_add(&s->groups, c->groups[i]);
    for (size_t i = 0; in->cdi != NULL && i < in->cdi->groups.n; i++)
        sw_strs_add(&s->groups, in->cdi->groups.v[i]);
    s->c.groups = spec_list(&s->groups);
    s->c.tty = c->tty;
    s->c.open_stdin = c->open_stdin;
    s->c.init = c->init != NULL && c->init->value;
    s->c.read_only = c->read_only;
    if (stop != NULL && stop[0] != '\0') {
        s->c.stop_signal = sw_signal(stop);
        if (s->c.stop_signal == 0)
            return sw_err_set(err, SW_E_INVALID, "invalid signal: %s", stop);
    }
    s->c.stop_grace_ms = c->stop_grace_ns != NULL ? c->stop_grace_ns->value / 1000000 : -1;
    if (spec_network(in->ctr) == SWARM__V1__NETWORK_ATTACHMENT__KIND__HOST) {
        s->c.net_ns = CONTAINER_NS_HOST;
        s->c.hostname = in->node_hostname; /* the name that belongs to the host's interfaces */
    }
    if (c->hostname[0] != '\0')
        s->c.hostname = c->hostname;
    return 0;
}

Swarm__V1__NetworkAttachment__Kind spec_network(const Swarm__V1__ContainerConfig *b)
{
    for (size_t i = 0; i < b->n_networks; i++) {
        Swarm__V1__NetworkAttachment__Kind kind = b->networks[i]->kind;

        if (kind == SWARM__V1__NETWORK_ATTACHMENT__KIND__HOST ||
            kind == SWARM__V1__NETWORK_ATTACHMENT__KIND__NONE)
            return kind;
    }
    return SWARM__V1__NETWORK_ATTACHMENT__KIND__OVERLAY;
}

static int build_summary(struct spec *s, const struct spec_input *in, struct sw_err *err)
{
    int r = build_argv(s, in, err);

    if (r < 0)
        return r;
    s->c.argv = spec_list(&s->argv);
    return spec_mounts(s, in, err);
}

static int build_all(struct spec *s, const struct spec_input *in, struct sw_err *err)
{
    int r;

    for (size_t i = 0; i < in->image->n_lower; i++)
        sw_strs_add(&s->lower, in->image->lower[i]);
    if (in->image->no_layers != NULL)
        sw_strs_add(&s->lower, in->image->no_layers);
    s->c.lower = spec_list(&s->lower);
    s->c.upper = spec_keep(s, sw_asprintf("%s/upper", in->bundle));
    s->c.work = spec_keep(s, sw_asprintf("%s/work", in->bundle));
    s->c.hosts = ""; /* both are written when the addresses are known */
    s->c.resolv_conf = "";
    r = build_process(s, in, err);
    if (r == 0)
        r = spec_mounts(s, in, err);
    if (r == 0)
        build_limits(s, in);
    if (r == 0)
        r = log_options_read(in->ctr, &s->c, err);
    if (r == 0)
        build_userns(s, in->ctr->container);
    if (r == 0)
        build_confinement(s, in->ctr->container);
    if (r == 0 && in->ctr->options != NULL)
        spec_options(s, in);
    else if (r == 0 && in->ctr->container->host_options != NULL)
        spec_host_options(s, in);
    if (r == 0 && in->defaults != NULL)
        spec_defaults(s, in);
    return r;
}

int spec_build(struct spec **out, const struct spec_input *in, struct sw_err *err)
{
    struct spec *s = sw_calloc(1, sizeof(*s));
    int r;

    container_spec_init(&s->c);
    s->c.id = in->container_id;
    s->c.bundle = in->bundle;
    r = in->summary ? build_summary(s, in, err) : build_all(s, in, err);
    if (r < 0) {
        spec_free(s);
        return r;
    }
    *out = s;
    return 0;
}

const struct container_spec *spec_container(const struct spec *s)
{
    return &s->c;
}

size_t spec_volumes(const struct spec *s, const char *const **dirs)
{
    *dirs = spec_list(&s->volumes);
    return s->volumes.n;
}
