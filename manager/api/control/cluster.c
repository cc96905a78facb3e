/* SPDX-License-Identifier: Apache-2.0 */
#include <errno.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/base/time.h"
#include "common/crypto/secret.h"
#include "common/crypto/token.h"
#include "common/rules/service/volume.h"
#include "manager/api/control/submit.h"
#include "manager/view/view.h"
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

static const char *const keys[] = { SW_LABEL_LOST_VOLUME, SW_LABEL_DRAIN_VOLUME };

/* These labels are the defaults for the services.
 * Return: 0; SW_E_INVALID if @spec has an invalid default that @was, which may
 * be NULL, does not. */
static int volume_defaults_check(const Swarm__V1__ClusterSpec *spec,
                                 const Swarm__V1__ClusterSpec *was, struct sw_err *err)
{
    for (size_t i = 0; i < SW_ARRAY_LEN(keys); i++) {
        const struct sw_label label = { keys[i], view_label(spec->annotations, keys[i]) };
        const char *stored = view_label(was != NULL ? was->annotations : NULL, keys[i]);
        struct sw_label_err e;

        if (label.value != NULL && (stored == NULL || strcmp(stored, label.value) != 0) &&
            sw_volume_default_check(label, &e) < 0)
            return sw_err_set(err, SW_E_INVALID, "%s", e.err.msg);
    }
    return 0;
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

/* Adds to @x the change of the unlock key that @u implies: create, rotate or remove it.
 * manager/trust/keys/keyring.h describes how the managers use that key. */
static int change_unlock_key(struct control *c, const struct control_cluster_update *u,
                             struct txn *x, struct sw_err *err)
{
    const Swarm__V1__Cluster *now = view_cluster(c->view);
    bool was_on = now->spec != NULL && now->spec->autolock;
    bool on = u->spec != NULL ? u->spec->autolock : was_on;
    Swarm__V1__UnlockKey next = SWARM__V1__UNLOCK_KEY__INIT;
    uint8_t key[SW_UNLOCK_KEY_BYTES];
    Swarm__V1__Cluster *copy;

    if (on == was_on && !(on && u->rotate_unlock_key))
        return 0;
    if (c->prepare_lock(c->arg, &next.generation, err) < 0)
        return err->code;
    copy = txn_edit(x, view_object(c->view, now->meta->key));
    if (on) {
        sw_unlock_key_make(key);
        next.key = (ProtobufCBinaryData){ sizeof(key), key };
    }
    pb_free(copy->unlock_key);
    copy->unlock_key = pb_clone(&next);
    sw_wipe(key, sizeof(key));
    return 0;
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
        r = change_unlock_key(c, u, x, err);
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
