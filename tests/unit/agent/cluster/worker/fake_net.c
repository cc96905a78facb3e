/* SPDX-License-Identifier: Apache-2.0
 * fake_net.c - fakes of agent/image and agent/net. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "agent/image/image.h"
#include "agent/net/hosts.h"
#include "common/base/alloc.h"
#include "tests/unit/agent/cluster/worker/pending.h"

/* ---- images ---------------------------------------------------------------------------------- */

static struct image_config image = { .id = "sha256:1",
                                     .entrypoint = (char *[]){ TEXT("sleep") },
                                     .n_entrypoint = 1,
                                     .user = TEXT(""),
                                     .workdir = TEXT(""),
                                     .stop_signal = TEXT(""),
                                     .lower = (char *[]){ TEXT("/layer") },
                                     .n_lower = 1 };

int image_resolve(const struct image_store *s, const char *what, struct image_config **out,
                  struct sw_err *err)
{
    (void)s;
    if (world.no_image)
        return sw_err_set(err, SW_E_NOT_FOUND, "no such image: %s", what);
    image.volumes = &world.image_volume;
    image.n_volumes = world.image_volume != NULL;
    image.ports = &world.image_port;
    image.n_ports = world.image_port != NULL;
    image.n_lower = world.image_volume == NULL;
    *out = &image;
    return 0;
}

void image_touch(struct image_store *s, const char *id)
{
    (void)s;
    (void)id;
}

void image_config_free(struct image_config *c)
{
    (void)c;
}

void fetch_image(void *arg, const char *reference,
                 void (*done)(void *done_arg, const struct sw_err *err), void *done_arg)
{
    char text[128];
    struct pending *o = pending_add(FETCH, NULL, "");

    (void)arg;
    (void)snprintf(text, sizeof(text), "fetch %s", reference);
    record_call(text);
    o->fetched = done;
    o->arg = done_arg;
}

/* ---- network --------------------------------------------------------------------------------- */

static const struct net_result no_ports = { .resolv_conf = TEXT("resolv.conf"),
                                            .hosts = TEXT("hosts") };
static const struct sw_err canceled = { .code = SW_E_CANCELED, .msg = "detached" };

static void append_all(char *text, size_t cap, const char *const *words, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        assert_true(strlen(text) + strlen(words[i]) + 2 < cap);
        strcat(strcat(text, " "), words[i]);
    }
}

static void record_attach(const char *what, const struct net_attach *a)
{
    const struct world_sandbox *b = sandbox_of(a->container_id);
    char text[256];
    int n = snprintf(text, sizeof(text), "%s", what);

    assert_int_equal(a->pid, b != NULL ? b->pid : -1);
    for (size_t i = 0; i < a->n_attachments; i++)
        n += snprintf(text + n, sizeof(text) - (size_t)n, " %llu:%x",
                      (unsigned long long)a->attachments[i].network, a->attachments[i].addr);
    for (size_t i = 0; i < a->n_ports; i++)
        n += snprintf(text + n, sizeof(text) - (size_t)n, " %d/%u->%u", a->ports[i].proto,
                      a->ports[i].published, a->ports[i].target);
    if (a->hostname != NULL)
        append_all(text, sizeof(text), (const char *const[]){ "as", a->hostname }, 2);
    append_all(text, sizeof(text), a->dns.servers, a->dns.n_servers);
    append_all(text, sizeof(text), a->dns.search, a->dns.n_search);
    append_all(text, sizeof(text), a->dns.options, a->dns.n_options);
    append_all(text, sizeof(text), a->hosts, a->n_hosts);
    record_call(text);
}

int net_attach(struct net *net, const struct net_attach *a, net_attach_cb cb, void *arg,
               struct sw_err *err)
{
    struct world_sandbox *b = sandbox_of(a->container_id);
    struct pending *o;

    (void)net;
    if (is_refused(err))
        return err->code;
    assert_true(b->network == WORLD_DETACHED || b->network == WORLD_ORPHANED);
    b->network = WORLD_ATTACHING;
    b->n_networks = a->n_attachments;
    o = pending_add(ATTACH, NULL, a->container_id);
    record_attach(a->again ? "attach again" : "attach", a);
    o->attached = cb;
    o->arg = arg;
    if (a->n_ports > 0)
        o->port = a->ports[0];
    return 0;
}

char *hosts_own_file(const struct net_attach *a, const char *node_file)
{
    (void)a;
    record_call(node_file != NULL ? "the node's files" : "files");
    return sw_strdup("hosts");
}

char *hosts_own_resolv_conf(const struct net_dns *dns, const char *node_file)
{
    (void)dns;
    (void)node_file;
    return sw_strdup("resolv.conf");
}

/* Like the real one, this calls the callback of an attach in progress before it returns. */
void net_detach(struct net *net, const char *container_id, void (*done)(void *arg), void *arg)
{
    struct world_sandbox *b = sandbox_of(container_id);
    struct pending **p = &world.open;
    struct pending *o;

    (void)net;
    (void)arg;
    assert_null(done);
    record_call("detach");
    if (b != NULL)
        b->network = WORLD_DETACHED;
    while (*p != NULL && ((*p)->kind != ATTACH || strcmp((*p)->id, container_id) != 0))
        p = &(*p)->next;
    o = *p;
    if (o == NULL)
        return;
    *p = o->next;
    o->attached(o->arg, NULL, &canceled);
    free(o);
}

const struct net_result *net_result_of(const struct net *net, const char *container_id)
{
    const struct world_sandbox *b = sandbox_of(container_id);

    (void)net;
    return world.has_net_results && b != NULL && b->network == WORLD_ATTACHED ? &no_ports : NULL;
}

void net_rename(struct net *net, const char *container_id, const char *name)
{
    (void)net;
    (void)container_id;
    (void)name;
}

void net_let_route(struct net *net, const char *container_id)
{
    (void)net;
    (void)container_id;
}

int net_change(struct net *net, const struct net_attach *a, net_attach_cb cb, void *arg,
               struct sw_err *err)
{
    struct pending *o;

    if (net_result_of(net, a->container_id) == NULL)
        return sw_err_set(err, SW_E_NOT_FOUND, "container %s is not attached", a->container_id);
    record_call("change");
    o = pending_add(CHANGE, NULL, a->container_id);
    o->attached = cb;
    o->arg = arg;
    o->n_networks = a->n_attachments;
    return 0;
}

void answer_change(const struct pending *o, const struct sw_err *err)
{
    struct world_sandbox *b = sandbox_of(o->id);

    if (b->network != WORLD_ATTACHED)
        err = &canceled;
    if (err->code == 0)
        b->n_networks = o->n_networks;
    o->attached(o->arg, err->code == 0 ? &no_ports : NULL, err);
}

const Swarm__V1__NetworkTable *net_table_of(const struct net *net, uint64_t key)
{
    (void)net;
    (void)key;
    return NULL;
}

int net_readopt(struct net *net, const struct net_attach *list, size_t n,
                void (*each)(void *arg, const char *container_id, const struct net_result *r,
                             const struct sw_err *err),
                void (*done)(void *arg), void *arg, struct sw_err *err)
{
    struct pending *o = pending_add(READOPT, NULL, "");

    (void)net;
    (void)err;
    for (size_t i = 0; i < n; i++) {
        struct world_sandbox *b = sandbox_of(list[i].container_id);

        record_attach("readopt", &list[i]);
        o->readopted |= UINT64_C(1) << (b - world.sandbox);
        b->n_networks = list[i].n_attachments;
        if (b->network == WORLD_ORPHANED)
            b->network = WORLD_ATTACHING;
    }
    for (size_t i = 0; i < world.n_sandboxes; i++)
        if (world.sandbox[i].network == WORLD_ORPHANED)
            world.sandbox[i].network = WORLD_DETACHED;
    o->each = each;
    o->done = done;
    o->arg = arg;
    return 0;
}

void answer_readopt(const struct pending *o, const struct sw_err *err)
{
    static const struct sw_err missing = { .code = SW_E_NOT_FOUND, .msg = "no interface" };

    for (size_t i = 0; i < world.n_sandboxes; i++) {
        struct world_sandbox *b = &world.sandbox[i];
        const struct sw_err *result = b->network == WORLD_ATTACHING ? err : &missing;

        if ((o->readopted & UINT64_C(1) << i) == 0)
            continue;
        b->network = result->code == 0 ? WORLD_ATTACHED : WORLD_DETACHED;
        o->each(o->arg, b->id, result->code == 0 ? &no_ports : NULL, result);
    }
    o->done(o->arg);
}

void answer_attach(const struct pending *o, const struct sw_err *err)
{
    struct net_port port = o->port;
    struct net_result r = no_ports;

    if (port.published == 0)
        port.published = 32768;
    if (port.moves && port.published == world.taken_by_others)
        port.published++;
    r.ports = &port;
    r.n_ports = port.target != 0;
    sandbox_of(o->id)->network = err->code == 0 ? WORLD_ATTACHED : WORLD_DETACHED;
    o->attached(o->arg, err->code == 0 ? &r : NULL, err);
}
