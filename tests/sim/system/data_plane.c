/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/system/data_plane.h"

#include <stdlib.h>

#include "proto/pb.h"
#include "swarm/v1/paths.pb-c.h"
#include "tests/sim/system/cluster.h"
#include "tests/sim/system/network.h"

#define PROBE_MS 100

struct ping {
    struct sw_rpc_stream *stream;
    struct sim_event *report;
    Swarm__V1__PeerPath path;
};

static bool reaches(const struct node *from, const struct node *to)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__DataPeer *peer = NULL;

    if (from != to && from->tables.keys.replica != NULL)
        peer = replica_peer(from->tables.keys.replica, node_object(to)->o->key);
    return peer != NULL && to->has_data_plane && !network_is_blocked(&from->host, &to->host) &&
           !network_is_blocked(&to->host, &from->host);
}

static void on_close(struct sw_rpc_stream *s, const struct sw_err *err, void *arg)
{
    struct ping *p = arg;

    (void)s;
    (void)err;
    sim_cancel(&p->report);
    free(p);
}

static void send_report(void *arg)
{
    Swarm__V1__PathsReport report = SWARM__V1__PATHS_REPORT__INIT;
    struct ping *p = arg;
    Swarm__V1__PeerPath *path = &p->path;

    p->report = NULL;
    report.n_paths = 1;
    report.paths = &path;
    sw_rpc_reply_msg(p->stream, &report.base);
}

static void on_ping(struct sw_rpc_stream *s, const uint8_t *bytes, size_t len, void *arg)
{
    static const struct sw_rpc_stream_cb cb = { .on_close = on_close };
    SW_CLEANUP(pb_free_ptr) Swarm__V1__PathsRequest *request = NULL;
    struct ping *p = sim_alloc(sizeof(*p));
    struct sw_err err;

    (void)arg;
    if (pb_unpack(&swarm__v1__paths_request__descriptor, bytes, len, &request, &err) < 0)
        sim_fail("the leader's request for a ping: %s", err.msg);
    swarm__v1__peer_path__init(&p->path);
    p->path.node = request->nodes[0];
    p->path.sent = request->wait_ms / PROBE_MS;
    for (unsigned i = 0; i < cluster.n_nodes; i++) {
        const struct view_node *n = node_object(cluster.nodes[i]);

        if (n != NULL && n->o->key == p->path.node && reaches(sim.current->owner, cluster.nodes[i]))
            p->path.received = p->path.sent;
    }
    p->stream = s;
    p->report = sim_post(sim.current, SIM_MS(request->wait_ms), send_report, p);
    sw_rpc_stream_set_cb(s, &cb, p);
}

const struct sw_rpc_method data_plane_ping = { .method = SWARM__V1__METHOD__METHOD_PING_PEERS,
                                               .name = "node.ping",
                                               .allow = SW_RPC_MANAGER,
                                               .on_call = on_ping };

bool data_plane_check_absent_agent(struct node *n)
{
    bool has_peer = false;

    for (unsigned i = 0; i < cluster.n_nodes && !has_peer; i++)
        has_peer = node_object(cluster.nodes[i]) != NULL && reaches(cluster.nodes[i], n);
    if (!has_peer)
        return false;
    sim_note("fault: the agent on %s stays away", n->host.name);
    node_kill_agent(n);
    sim_run(SIM_S(60));
    if (node_object(n)->n->status->state != SWARM__V1__NODE_STATE__NODE_DISCONNECTED)
        sim_fail("O10: the data plane of %s answers, and it is not marked disconnected",
                 n->host.name);
    return true;
}
