/* SPDX-License-Identifier: Apache-2.0
 * info.c - GET /info, as far as containers and the swarm are concerned. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "agent/api/node_priv.h"
#include "agent/container/ctr.h"
#include "agent/member/member.h"
#include "agent/sandbox/isolation.h"
#include "common/base/alloc.h"
#include "common/base/time.h"

const char *node_swarm_state(void *arg)
{
    const struct agent_api_node *n = arg;
    struct member_facts f;

    member_facts(n->member, &f);
    if (f.locked)
        return "locked";
    if (f.belongs)
        return f.manager ? "active/manager" : "active/worker";
    return f.state == MEMBER_ENTERING || f.state == MEMBER_LEAVING ? "pending" : "inactive";
}

struct counts {
    int total, running, paused, stopped;
};

static void count(void *arg, const struct container_view *t)
{
    struct counts *c = arg;

    c->total++;
    if (t->paused)
        c->paused++;
    else if (t->running)
        c->running++;
    else
        c->stopped++;
}

static json_t *trouble(const struct member_facts *f)
{
    if (!f->stranded)
        return json_string(f->trouble);
    return json_sprintf("%s%sno manager of this swarm answers. If they have all moved and don't "
                        "find this node either, tell it where one is: swarm join HOST:%d",
                        f->trouble, f->trouble[0] != '\0' ? "; " : "", MEMBER_MANAGER_PORT);
}

static json_t *swarm_info(const struct member_facts *f)
{
    static const char *const states[] = { "inactive", "pending", "active", "pending" };
    const char *state = f->belongs ? "active" : states[f->state];
    json_t *s = json_object();

    (void)json_object_set_new(s, "NodeID", json_string(f->id));
    (void)json_object_set_new(s, "NodeAddr", json_string(f->host));
    (void)json_object_set_new(s, "LocalNodeState", json_string(f->locked ? "locked" : state));
    (void)json_object_set_new(s, "ControlAvailable", json_false());
    (void)json_object_set_new(s, "Error", trouble(f));
    if (f->belongs) {
        json_t *remote = json_array();

        for (size_t i = 0; i < f->n_managers; i++)
            (void)json_array_append_new(
                remote, json_pack("{s:s,s:s}", "NodeID", "", "Addr", f->managers[i]));
        (void)json_object_set_new(s, "RemoteManagers", remote);
    } else {
        (void)json_object_set_new(s, "RemoteManagers", json_null());
    }
    return s;
}

static void add_security(json_t *options, const struct container_host *host)
{
    if (container_host_has_apparmor(host))
        (void)json_array_insert_new(options, 0, json_string("name=apparmor"));
    if (container_host_remaps(host))
        (void)json_array_append_new(options, json_string("name=userns"));
}

void node_info(json_t *o, void *arg)
{
    const struct agent_api_node *n = arg;
    struct counts c = { 0 };
    struct member_facts f;
    char version[4];

    member_facts(n->member, &f);
    node_each(n, count, &c);
    (void)snprintf(version, sizeof(version), "%d", container_host_cgroup_version(n->host));
    (void)json_object_set_new(o, "Containers", json_integer(c.total));
    (void)json_object_set_new(o, "ContainersRunning", json_integer(c.running));
    (void)json_object_set_new(o, "ContainersPaused", json_integer(c.paused));
    (void)json_object_set_new(o, "ContainersStopped", json_integer(c.stopped));
    (void)json_object_set_new(o, "LoggingDriver", json_string(ctr_table_log_driver(n->ctr_table)));
    (void)json_object_set_new(o, "CgroupVersion", json_string(version));
    add_security(json_object_get(o, "SecurityOptions"), n->host);
    (void)json_object_set_new(o, "Name", json_string(n->hostname));
    (void)json_object_set_new(o, "Swarm", swarm_info(&f));
    for (size_t i = 0; i < n->n_labels; i++)
        (void)json_array_append_new(json_object_get(o, "Labels"), json_string(n->labels[i]));
    if (n->n_warnings > 0 && !json_is_array(json_object_get(o, "Warnings")))
        (void)json_object_set_new(o, "Warnings", json_array());
    for (size_t i = 0; i < n->n_warnings; i++)
        (void)json_array_append_new(json_object_get(o, "Warnings"),
                                    json_sprintf("WARNING: %s", n->warnings[i]));
}
