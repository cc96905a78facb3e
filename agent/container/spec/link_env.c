/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/container/spec/link_env.h"

#include <ctype.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/ip.h"
#include "common/base/parse.h"

struct writer {
    struct sw_strs *out;
    char prefix[256];
    struct sw_ip_text addr;
    unsigned long first; /* rank of the lowest port so far, which PREFIX_PORT names */
};

static void to_variable(char *name)
{
    for (char *c = name; *c != '\0'; c++)
        *c = (char)(*c == '-' ? '_' : toupper((unsigned char)*c));
}

/* @ports: "80/tcp", "80" */
static void add_ports(struct writer *w, char *const *ports, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        const char *slash = strchr(ports[i], '/');
        unsigned long port = sw_uint_or(ports[i], 0);
        const char *proto = slash != NULL ? slash + 1 : "tcp";
        unsigned long rank = 2 * port + (strcmp(proto, "tcp") != 0);
        char name[sizeof(w->prefix) + 40];

        (void)snprintf(name, sizeof(name), "%s_PORT_%lu_%.4s", w->prefix, port, proto);
        to_variable(name);
        sw_strs_take(w->out, sw_asprintf("%s=%s://%s:%lu", name, proto, w->addr.s, port));
        sw_strs_take(w->out, sw_asprintf("%s_ADDR=%s", name, w->addr.s));
        sw_strs_take(w->out, sw_asprintf("%s_PORT=%lu", name, port));
        sw_strs_take(w->out, sw_asprintf("%s_PROTO=%s", name, proto));
        if (rank >= w->first)
            continue;
        w->first = rank;
        sw_strs_take(w->out, sw_asprintf("%s_PORT=%s://%s:%lu", w->prefix, proto, w->addr.s, port));
    }
}

static void add_env(const struct writer *w, char *const *env, size_t n)
{
    for (size_t i = 0; i < n; i++)
        if (strncmp(env[i], "HOME=", 5) != 0 && strncmp(env[i], "PATH=", 5) != 0)
            sw_strs_take(w->out, sw_asprintf("%s_ENV_%s", w->prefix, env[i]));
}

void link_env_add(const struct link_env *l, struct sw_strs *out)
{
    struct writer w = { .out = out, .addr = sw_ip4_text(l->addr), .first = ULONG_MAX };

    (void)snprintf(w.prefix, sizeof(w.prefix), "%s", l->alias);
    to_variable(w.prefix);
    add_ports(&w, l->image->ports, l->image->n_ports);
    if (l->to->options != NULL)
        add_ports(&w, l->to->options->exposed, l->to->options->n_exposed);
    sw_strs_take(out, sw_asprintf("%s_NAME=/%s/%s", w.prefix, l->from, l->alias));
    add_env(&w, l->image->env, l->image->n_env);
    add_env(&w, l->to->container->env, l->to->container->n_env);
}
