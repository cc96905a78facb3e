/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/api/control/https/certificate.h"

#include <ctype.h>

#include "common/base/alloc.h"
#include "common/base/time.h"
#include "manager/api/control/submit.h"
#include "manager/https/certs/commands.h"
#include "proto/pb.h"

struct op {
    enum control_certificate_action action;
    char *name;
    Swarm__V1__TlsKeyPair *pair;
};

static int make(struct control *c, void *arg, const struct view_object *cluster, struct txn *x,
                struct sw_err *err)
{
    int64_t now_ms = sw_now_ms();
    const struct op *op = arg;

    (void)cluster;
    if (op->action == CONTROL_CERTIFICATE_ADD)
        return cert_add(c->view, op->pair, now_ms, x, err);
    if (op->action == CONTROL_CERTIFICATE_REMOVE)
        return cert_remove(c->view, op->name, now_ms, x, err);
    if (op->action == CONTROL_CERTIFICATE_RENEW)
        return cert_renew(c->view, op->name, now_ms, x, err);
    return cert_rotate_ca(c->view, x, err);
}

static void release(void *arg)
{
    struct op *op = arg;

    sw_free(op->name);
    pb_free(op->pair);
    sw_free(op);
}

int control_certificate(struct control *c, const struct control_certificate *change,
                        control_done *done, void *arg, struct sw_err *err)
{
    static const struct control_change how = { VIEW_CLUSTER, make, release };
    struct op *op = sw_malloc(sizeof(*op));

    *op = (struct op){ change->action, sw_strdup(change->name),
                       change->pair != NULL ? pb_clone(change->pair) : NULL };
    for (char *s = op->name; s != NULL && *s != '\0'; s++)
        *s = (char)tolower((unsigned char)*s);
    return control_change_cluster(c, &how, op, done, arg, err);
}
