/* SPDX-License-Identifier: Apache-2.0
 * autolock.c - turn autolock on or off and rotate the unlock key. manager/trust/keys/keyring.h describes
 * how the managers use that key. */

#include "common/crypto/secret.h"
#include "common/crypto/token.h"
#include "manager/api/control/submit.h"
#include "proto/pb.h"

int control_autolock(struct control *c, const struct control_cluster_update *u, struct txn *x,
                     struct sw_err *err)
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
