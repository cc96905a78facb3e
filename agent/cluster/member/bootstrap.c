/* SPDX-License-Identifier: Apache-2.0
 * bootstrap.c - create a cluster from the body of POST /swarm/init: the root CA, the first node's
 * certificate, and the initial cluster specification. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "agent/cluster/member/address.h"
#include "agent/cluster/member/member_priv.h"
#include "common/base/time.h"
#include "common/json/member.h"
#include "proto/network_subnets.h"
#include "proto/pb.h"

int bootstrap_availability(const json_t *body, Swarm__V1__NodeAvailability *out, struct sw_err *err)
{
    const char *s = docker_json_str(body, "Availability");

    *out = SWARM__V1__NODE_AVAILABILITY__AVAILABILITY_ACTIVE;
    if (s == NULL || s[0] == '\0' || strcmp(s, "active") == 0)
        return 0;
    if (strcmp(s, "pause") == 0)
        *out = SWARM__V1__NODE_AVAILABILITY__AVAILABILITY_PAUSE;
    else if (strcmp(s, "drain") == 0)
        *out = SWARM__V1__NODE_AVAILABILITY__AVAILABILITY_DRAIN;
    else
        return sw_err_set(err, SW_E_INVALID, "invalid Availability: \"%s\"", s);
    return 0;
}

/* The specification is passed on as JSON, because only the manager can validate it. */
static void fill_spec(const json_t *spec, Swarm__V1__Bootstrap *b)
{
    char *text = sw_allocated(json_dumps(spec, JSON_COMPACT | JSON_ENCODE_ANY));

    pb_set_string(&b->spec_json, text);
    free(text);
}

static int fill_pools(const json_t *pools, Swarm__V1__Bootstrap *b, struct sw_err *err)
{
    if (pools == NULL) { /* Docker then shows the default, but null for an empty list */
        b->default_pool = 0x0a000000; /* 10.0.0.0 */
        b->default_pool_len = 8;
    }
    if (json_array_size(pools) > SW_DEFAULT_POOLS_MAX)
        return sw_err_set(err, SW_E_INVALID, "a swarm can have at most %d default address pools",
                          SW_DEFAULT_POOLS_MAX);
    for (size_t i = 0; i < json_array_size(pools); i++) {
        Swarm__V1__Subnet *more;
        uint32_t len = 0;
        uint32_t addr;

        err->code = 0;
        addr = address_parse_pool(json_string_value(json_array_get(pools, i)), &len, err);
        if (err->code < 0)
            return err->code;
        if (addr == 0)
            return sw_err_set(err, SW_E_INVALID, "invalid default address pool \"0.0.0.0/%u\"",
                              len);
        if (i == 0) {
            b->default_pool = addr;
            b->default_pool_len = len;
            continue;
        }
        more = pb_new(&swarm__v1__subnet__descriptor);
        pb_add(&b->n_more_pools, &b->more_pools, more);
        more->addr = addr;
        more->len = len;
    }
    return 0;
}

int bootstrap_fill(struct member *m, const json_t *body, const struct sw_root_key *root,
                   Swarm__V1__Bootstrap *b, struct sw_err *err)
{
    int64_t subnet = docker_json_int(body, "SubnetSize", 0);
    const json_t *spec = docker_json_get(body, "Spec");
    int r = bootstrap_availability(body, &b->availability, err);

    if (r < 0)
        return r;
    b->autolock = docker_json_bool(body, "AutoLockManagers", false);
    if (fill_pools(docker_json_get(body, "DefaultAddrPool"), b, err) < 0)
        return err->code;
    if (subnet != 0 && (subnet < 8 || subnet > 29))
        return sw_err_set(err, SW_E_INVALID, "invalid subnet size %lld: it must be at most 29",
                          (long long)subnet);
    b->subnet_len = (uint32_t)subnet;
    b->data_path_port = m->node->data_port;
    if (spec != NULL)
        fill_spec(spec, b);
    b->description = describe_node(m);
    pb_set_bytes(&b->root_record, root->root.record, root->root.record_len);
    pb_set_bytes(&b->root_key, root->key.secret, sizeof(root->key.secret));
    pb_set_bytes(&b->node_id, m->identity->cert.node_id.b, SW_ID_BYTES);
    return 0;
}

int bootstrap_cluster(struct member *m, const json_t *body, struct sw_root_key *root,
                      struct sw_err *err)
{
    const json_t *ca = docker_json_get(docker_json_get(body, "Spec"), "CAConfig");
    int64_t expiry_ns = docker_json_int(ca, "NodeCertExpiry", 0);
    struct sw_identity *keys = NULL;
    struct sw_identity *id = NULL;
    struct sw_cert_grant grant = { .role = SW_ROLE_MANAGER, .serial = 1, .now_ns = sw_now_ns() };
    struct sw_cert_request wish;
    struct sw_id cluster;
    struct sw_cert cert;
    int r;

    /* the manager rejects other values */
    if (expiry_ns > 0 && expiry_ns < INT64_MAX - grant.now_ns)
        grant.expiry_ns = expiry_ns;
    sw_id_random(&cluster);
    sw_id_random(&grant.node_id);
    r = sw_root_key_make(root, &cluster, grant.now_ns, err);
    if (r == 0)
        r = sw_identity_new(&keys, err);
    if (r == 0) {
        memcpy(wish.public_key, keys->sign.public_key, SW_KEY_BYTES);
        memcpy(wish.static_key, keys->dh.public_key, SW_KEY_BYTES);
        r = sw_cert_issue(&cert, root, &wish, &grant, err);
    }
    if (r == 0)
        r = sw_identity_renew(&id, keys, &cert, &root->root, 1, err);
    sw_identity_unref(keys);
    if (r == 0)
        renew_set_identity(m, id);
    return r;
}
