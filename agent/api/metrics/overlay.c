/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/api/metrics/overlay.h"

#include <stdio.h>
#include <string.h>

#include "agent/net/net_paths.h"
#include "common/base/alloc.h"
#include "common/base/id.h"
#include "common/base/macro.h"
#include "common/metrics/text.h"
#include "proto/pb.h"

#define PATH(kind) SWARM__V1__PEER_PATH__KIND__##kind

static const char *const path_names[] = {
    [PATH(UNKNOWN)] = "unknown",       [PATH(DIRECT)] = "direct",
    [PATH(RELAYED)] = "relayed",       [PATH(UNREACHABLE)] = "unreachable",
    [PATH(NOT_PROBED)] = "not_probed", [PATH(NO_KEY)] = "no_key",
};

static size_t path_of(const Swarm__V1__NetdPeerStats *p)
{
    return (size_t)p->path < SW_ARRAY_LEN(path_names) ? p->path : PATH(UNKNOWN);
}

/* ---- each peer ------------------------------------------------------------------------------- */

enum { TX_PACKETS, TX_BYTES, RX_PACKETS, RX_BYTES, RX_ERRORS, PATH_MTU, PATH_KIND, PEER_METRICS };

static const struct sw_metric peer_metrics[PEER_METRICS] = {
    [TX_PACKETS] = { "swarm_overlay_peer_transmit_packets_total", SW_METRIC_COUNTER,
                     "Encrypted packets sent to the peer." },
    [TX_BYTES] = { "swarm_overlay_peer_transmit_bytes_total", SW_METRIC_COUNTER,
                   "Bytes of UDP payload sent to the peer." },
    [RX_PACKETS] = { "swarm_overlay_peer_receive_packets_total", SW_METRIC_COUNTER,
                     "Encrypted packets received from the peer." },
    [RX_BYTES] = { "swarm_overlay_peer_receive_bytes_total", SW_METRIC_COUNTER,
                   "Bytes of UDP payload received from the peer." },
    [RX_ERRORS] = { "swarm_overlay_peer_receive_errors_total", SW_METRIC_COUNTER,
                    "Packets from the peer that were damaged, replayed or not allowed." },
    [PATH_MTU] = { "swarm_overlay_peer_path_mtu_bytes", SW_METRIC_GAUGE,
                   "The largest IP packet that is known to reach the peer; 0 if none is known." },
    [PATH_KIND] = { "swarm_overlay_peer_path", SW_METRIC_GAUGE, "How packets reach the peer." },
};

struct peer {
    const Swarm__V1__NetdPeerStats *stats;
    char id[SW_ID_CHARS + 1];
    char hostname[65];
};

/* Return: false if the peer has been removed since swarm-netd answered. */
static bool name_peer(struct peer *out, const Swarm__V1__NetdPeerStats *stats,
                      const struct net *net)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__DataPeer *p = net_find_peer(net, stats->node);
    struct sw_id id;

    if (p == NULL || p->node_id.len != sizeof(id.b))
        return false;
    memcpy(id.b, p->node_id.data, sizeof(id.b));
    sw_id_format(&id, out->id);
    (void)snprintf(out->hostname, sizeof(out->hostname), "%s", p->hostname);
    out->stats = stats;
    return true;
}

static void write_peer(struct sw_buf *out, size_t metric, const struct peer *p)
{
    const Swarm__V1__NetdPeerStats *s = p->stats;
    const uint64_t values[PEER_METRICS] = {
        [TX_PACKETS] = s->tx_packets,
        [TX_BYTES] = s->tx_bytes,
        [RX_PACKETS] = s->rx_packets,
        [RX_BYTES] = s->rx_bytes,
        [RX_ERRORS] = s->rx_bad,
        [PATH_MTU] = s->path_mtu,
        [PATH_KIND] = 1,
    };
    const char *path = metric == PATH_KIND ? path_names[path_of(s)] : NULL;

    sw_metric_sample(
        out, &peer_metrics[metric],
        SW_METRIC_LABELS({ "peer", p->hostname }, { "peer_id", p->id }, { "path", path }),
        values[metric]);
}

static void write_peers(struct sw_buf *out, const Swarm__V1__NetdStats *stats,
                        const struct net *net)
{
    struct peer peers[METRICS_PEERS_MAX];
    size_t n = 0;

    if (stats->n_peers > METRICS_PEERS_MAX)
        return;
    for (size_t i = 0; i < stats->n_peers; i++)
        n += name_peer(&peers[n], stats->peers[i], net);
    for (size_t metric = 0; metric < PEER_METRICS; metric++) {
        sw_metric_header(out, &peer_metrics[metric]);
        for (size_t i = 0; i < n; i++)
            write_peer(out, metric, &peers[i]);
    }
}

/* ---- the whole node -------------------------------------------------------------------------- */

static void write_paths(struct sw_buf *out, const Swarm__V1__NetdStats *stats)
{
    static const struct sw_metric peers = { "swarm_overlay_peers", SW_METRIC_GAUGE,
                                            "Other nodes by how packets reach them." };
    uint64_t n[SW_ARRAY_LEN(path_names)] = { 0 };

    for (size_t i = 0; i < stats->n_peers; i++)
        n[path_of(stats->peers[i])]++;
    sw_metric_header(out, &peers);
    for (size_t i = 0; i < SW_ARRAY_LEN(n); i++)
        sw_metric_sample(out, &peers, SW_METRIC_LABELS({ "path", path_names[i] }), n[i]);
}

static void write_drops(struct sw_buf *out, const Swarm__V1__NetdDrops *d)
{
    static const struct sw_metric dropped = { "swarm_overlay_dropped_packets_total",
                                              SW_METRIC_COUNTER,
                                              "Packets that swarm-netd has dropped, by reason." };
    const struct {
        const char *reason;
        uint64_t n;
    } rows[] = {
        { "no_key", d->no_key },
        { "malformed", d->malformed },
        { "unknown_key", d->unknown_index },
        { "bad_tag", d->bad_tag },
        { "replayed", d->replayed },
        { "bad_network", d->bad_network },
        { "bad_source", d->bad_source },
        { "send_full", d->send_full },
        { "tap_full", d->tap_full },
        { "bad_frame", d->bad_frame },
        { "too_big", d->too_big },
        { "congestion", d->shed },
        { "not_relayed", d->not_relayed },
    };

    sw_metric_header(out, &dropped);
    for (size_t i = 0; i < SW_ARRAY_LEN(rows); i++)
        sw_metric_sample(out, &dropped, SW_METRIC_LABELS({ "reason", rows[i].reason }), rows[i].n);
}

void metrics_write_overlay(struct sw_buf *out, const Swarm__V1__NetdStats *stats,
                           const struct net *net)
{
    static const struct sw_metric up = { "swarm_node_netd_up", SW_METRIC_GAUGE,
                                         "1 if swarm-netd answers." };
    static const struct sw_metric queries = { "swarm_dns_queries_total", SW_METRIC_COUNTER,
                                              "DNS queries from containers." };
    static const struct sw_metric forwarded = { "swarm_dns_forwarded_total", SW_METRIC_COUNTER,
                                                "Queries passed to an external name server." };
    static const struct sw_metric failed = { "swarm_dns_failed_total", SW_METRIC_COUNTER,
                                             "Queries that no external name server answered." };

    sw_metric_single(out, &up, stats != NULL);
    if (stats == NULL)
        return;
    sw_metric_single(out, &queries, stats->dns_queries);
    sw_metric_single(out, &forwarded, stats->dns_forwarded);
    sw_metric_single(out, &failed, stats->dns_failed);
    if (stats->drops != NULL)
        write_drops(out, stats->drops);
    write_paths(out, stats);
    write_peers(out, stats, net);
}
