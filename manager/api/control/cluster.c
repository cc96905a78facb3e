/* SPDX-License-Identifier: Apache-2.0 */
#include <errno.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/time.h"
#include "common/crypto/token.h"
#include "manager/api/control/submit.h"
#include "manager/api/control/volume_defaults.h"
#include "proto/pb.h"

#define DATA_KEY_PERIOD_MIN_NS (10 * SW_NS_PER_S)
#define PERIOD_MAX_NS          (100ll * 365 * 24 * 3600 * SW_NS_PER_S)

static void rotate(ProtobufCBinaryData *field)
{
    uint8_t secret[SW_TOKEN_SECRET_BYTES];

    sw_token_secret_make(secret);
    pb_set_bytes(field, secret, sizeof(secret));
    sw_wipe(secret, sizeof(secret));
}

static const char *name_of(const Swarm__V1__ClusterSpec *s)
{
    return s != NULL && s->annotations != NULL ? s->annotations->name : "";
}

int control_validate_cluster(const Swarm__V1__ClusterSpec *s, const Swarm__V1__ClusterSpec *was,
                             struct sw_err *err)
{
    if (name_of(s)[0] != '\0' && strcmp(name_of(s), "default") != 0 &&
        strcmp(name_of(s), name_of(was)) != 0)
        return sw_err_set(err, SW_E_INVALID, "swarm spec must be named \"default\"");
    if (s->node_cert_expiry_ns != 0 && s->node_cert_expiry_ns < 3600 * SW_NS_PER_S)
        return sw_err_set(
            err, SW_E_INVALID,
            "rpc error: code = InvalidArgument desc = minimum certificate expiry time "
            "is: 1h0m0s");
    if (s->heartbeat_period_ns < 0)
        return sw_err_set(
            err, SW_E_INVALID,
            "rpc error: code = InvalidArgument desc = heartbeat time period cannot be a "
            "negative duration");
    if (s->data_key_period_ns != 0 && s->data_key_period_ns < DATA_KEY_PERIOD_MIN_NS)
        return sw_err_set(
            err, SW_E_INVALID,
            "rpc error: code = InvalidArgument desc = minimum period of the data path's keys is: "
            "10s");
    if (s->heartbeat_period_ns > PERIOD_MAX_NS || s->node_cert_expiry_ns > PERIOD_MAX_NS ||
        s->data_key_period_ns > PERIOD_MAX_NS)
        return sw_err_set(err, SW_E_INVALID,
                          "rpc error: code = InvalidArgument desc = periods of a cluster cannot be "
                          "longer than 100 years");
    return volume_defaults_check(s, was, err);
}

static void update_free(void *op)
{
    pb_free(((struct control_cluster_update *)op)->spec);
    sw_free(op);
}

static int update_make(struct control *c, void *op, const struct view_object *o, struct txn *x,
                       struct sw_err *err)
{
    const struct control_cluster_update *u = op;
    const Swarm__V1__Cluster *cur = o->msg;
    Swarm__V1__Cluster *copy;
    int r = control_spec_version(o, u->version, cur->spec_base, err);

    if (r == 0 && u->spec != NULL)
        r = control_validate_cluster(u->spec, cur->spec, err);
    if (r == 0)
        r = control_autolock(c, u, x, err);
    if (r < 0)
        return r;
    copy = txn_edit(x, o);
    if (u->rotate_worker_token)
        rotate(&copy->root_ca->worker_token_secret);
    if (u->rotate_manager_token)
        rotate(&copy->root_ca->manager_token_secret);
    if (u->spec != NULL) {
        pb_free(copy->spec);
        copy->spec = pb_clone(u->spec);
    }
    copy->rotate_epoch |= u->rotate_data_keys;
    copy->spec_base = cur->meta->version;
    return 0;
}

int control_cluster_update(struct control *c, const struct control_cluster_update *u,
                           control_done *done, void *arg, struct sw_err *err)
{
    static const struct control_change how = { VIEW_CLUSTER, update_make, update_free };
    struct control_cluster_update *op = sw_calloc(1, sizeof(*op));

    *op = *u;
    return control_change_cluster(c, &how, op, done, arg, err);
}
