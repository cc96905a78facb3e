/* SPDX-License-Identifier: Apache-2.0
 * nodes.c - the numbers of nodes in each state, the quorum, and the fullest disk. */
#include <string.h>

#include "manager/api/status/sections.h"
#include "manager/view/each.h"
#include "manager/view/predicates.h"
#include "swarm/v1/dispatcher.pb-c.h"

#define STATE(x) SWARM__V1__NODE_STATE__NODE_##x

static void count_manager(struct status_nodes *s, const struct api *a, const struct view_node *n)
{
    uint64_t raft_id = n->n->manager->raft_id;
    bool leads = a->o.leader(a->o.arg) == raft_id;
    const char *reachability = leads ? "reachable" : a->o.reachability(a->o.arg, raft_id);

    s->managers++;
    s->reachable += strcmp(reachability, "reachable") == 0;
    s->joining += strcmp(reachability, "unknown") == 0;
    if (leads)
        s->leader = n->o->key;
}

static double used_share(uint64_t total, uint64_t available)
{
    return total > 0 ? (double)(total - available) / (double)total : 0;
}

/* Rounded up, as by df(1). */
static int percent(double share)
{
    return 100 - (int)(100 - 100 * share + 1e-9);
}

static void compare_disk(struct status_nodes *s, const struct view_node *n,
                         const Swarm__V1__FileSystemUsage *fs)
{
    double blocks = used_share(fs->size_bytes, fs->available_bytes);
    double inodes = used_share(fs->inodes, fs->available_inodes);

    if (fs->size_bytes == 0 ||
        (s->fullest_disk != NULL && SW_MAX(blocks, inodes) <= s->fullest_share))
        return;
    json_decref(s->fullest_disk);
    s->fullest_share = SW_MAX(blocks, inodes);
    s->fullest_disk =
        json_pack("{s:s,s:I,s:I,s:i,s:i}", "NodeID", n->o->id, "Size", (json_int_t)fs->size_bytes,
                  "Available", (json_int_t)fs->available_bytes, "UsedPercent", percent(blocks),
                  "InodesUsedPercent", percent(inodes));
    api_put_text(s->fullest_disk, "Hostname", node_hostname(n->n));
    api_put_text(s->fullest_disk, "MountPoint", fs->mount_point);
}

static void count_node(struct status_nodes *s, const struct api *a, const struct view_node *n)
{
    Swarm__V1__NodeState state = unconfirmed_node_state(api_unconfirmed(a), n->n);
    const Swarm__V1__NodeUsage *usage =
        a->o.node_usage != NULL ? a->o.node_usage(a->o.arg, n->o->key) : NULL;

    for (size_t i = 0; usage != NULL && i < usage->n_file_systems; i++)
        compare_disk(s, n, usage->file_systems[i]);
    s->total++;
    s->unconfirmed += state != node_state(n->n);
    s->ready += state == STATE(READY);
    s->disconnected += state == STATE(DISCONNECTED);
    s->down += state == STATE(DOWN);
    s->drained += node_is_drained(n->n);
    s->paused += node_is_paused(n->n);
    if (n->n->manager != NULL)
        count_manager(s, a, n);
}

/* A manager that is joining has no vote. */
static int quorum_of(const struct status_nodes *s)
{
    return (s->managers - s->joining) / 2 + 1;
}

int status_managers_may_fail(const struct api *a, int *total)
{
    struct status_nodes s = { 0 };

    view_each_manager(n, a->view)
    {
        if (n->n->manager != NULL)
            count_manager(&s, a, n);
    }
    *total = s.managers;
    return s.reachable - quorum_of(&s);
}

/* Only the leader knows which managers take part in Raft. */
static json_t *managers_json(const struct status_nodes *s, const struct api *a)
{
    const struct view_node *leader = view_node(a->view, s->leader);
    int quorum = quorum_of(s);
    json_t *o = json_pack("{s:i,s:i}", "Total", s->managers, "Quorum", quorum);

    if (leader == NULL || !a->o.is_leader(a->o.arg))
        return o;
    api_put_text(o, "Leader", api_node_name(leader));
    (void)json_object_update_new(o, json_pack("{s:i,s:i,s:i}", "Reachable", s->reachable, "Joining",
                                              s->joining, "MayFail",
                                              SW_MAX(s->reachable - quorum, 0)));
    return o;
}

bool status_nodes_step(struct status_nodes *s, struct api_list *l)
{
    const struct view_node *n = view_as_node(api_list_next(l, VIEW_NODE));

    if (n != NULL) {
        count_node(s, l->a, n);
        return true;
    }
    status_write_member(l, "Nodes",
                        json_pack("{s:i,s:i,s:i,s:i,s:i,s:i,s:i,s:i}", "Total", s->total, "Ready",
                                  s->ready, "Disconnected", s->disconnected, "Down", s->down,
                                  "Unknown", s->total - s->ready - s->disconnected - s->down,
                                  "Unconfirmed", s->unconfirmed, "Drained", s->drained, "Paused",
                                  s->paused));
    status_write_member(l, "Managers", managers_json(s, l->a));
    if (s->fullest_disk != NULL)
        status_write_member(l, "FullestDisk", sw_steal(s->fullest_disk));
    return false;
}

void status_nodes_fini(struct status_nodes *s)
{
    json_decref(s->fullest_disk);
}
