/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/cluster/member/diagnose.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>

#include "agent/cluster/member/interfaces.h"
#include "agent/cluster/member/member_priv.h"
#include "common/base/alloc.h"
#include "common/base/version.h"
#include "proto/pb.h"

/* The interface that has the data path address. NULL if none has it, as behind 1:1 NAT. */
static json_t *interface_json(const Swarm__V1__NodeFile *n)
{
    SW_CLEANUP(sw_close_ptr) int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    struct ifreq link = { 0 };
    struct sw_ip ip;

    if (!sw_ip_parse(n->data_addr, &ip) || !interfaces_find(ip, link.ifr_name) ||
        ioctl(fd, SIOCGIFMTU, &link) < 0)
        return NULL;
    return json_pack("{s:o,s:i}", "Name", diagnosis_text(link.ifr_name), "MTU", link.ifr_mtu);
}

static json_t *certificate_json(const struct member *m)
{
    if (m->identity == NULL)
        return NULL;
    return json_pack("{s:I,s:I,s:I}", "NotBefore", (json_int_t)m->identity->cert.not_before_ns,
                     "NotAfter", (json_int_t)m->identity->cert.not_after_ns, "RenewAt",
                     (json_int_t)m->renew_at_ns);
}

static json_t *swarm_json(const struct member *m)
{
    const struct sw_err *manager = manager_process_trouble(m->manager);
    struct member_facts f;

    member_facts(m, &f);
    if (!f.belongs)
        return NULL;
    return json_pack("{s:s,s:o,s:b,s:b,s:b,s:o,s:o,s:o*,s:o*}", "NodeID", f.id, "Addr",
                     diagnosis_text(f.host), "Manager", f.manager, "Locked", f.locked, "Connected",
                     session_is_up(m->session), "Error", diagnosis_text(f.trouble), "ManagerError",
                     diagnosis_text(f.manager && manager->code != 0 ? manager->msg : ""),
                     "Certificate", certificate_json(m), "Interface", interface_json(m->node));
}

/* @o: its request, callback and policy are set */
static int start(struct member *m, struct diagnosis_options o, struct diagnosis **out,
                 struct sw_err *err)
{
    json_auto_t *facts =
        json_pack("{s:o,s:s,s:I,s:o*}", "Hostname", diagnosis_text(m->o.hostname), "Version",
                  sw_version, "Time", (json_int_t)sw_now_ns(), "Swarm", swarm_json(m));

    o.loop = m->o.loop;
    o.net = m->with.net;
    o.facts = facts;
    return diagnosis_start(out, &o, err);
}

int member_diagnose(struct member *m, bool details, struct diagnosis **out, diagnosis_done *done,
                    void *arg, struct sw_err *err)
{
    Swarm__V1__DiagnoseRequest request = SWARM__V1__DIAGNOSE_REQUEST__INIT;
    Swarm__V1__DiagnoseTarget targets[CONNECTIONS_MAX];
    Swarm__V1__DiagnoseTarget *list[CONNECTIONS_MAX];
    size_t known = member_active_belongs(m) ? m->node->n_managers : 0;
    size_t n = 0;

    for (size_t i = 0; i < known && n < CONNECTIONS_MAX; i++) {
        if (strcmp(m->node->managers[i], m->node->advertise_addr) == 0)
            continue;
        swarm__v1__diagnose_target__init(&targets[n]);
        targets[n].addr = m->node->managers[i];
        targets[n].manager = true;
        list[n] = &targets[n];
        n++;
    }
    request.targets = list;
    request.n_targets = n;
    request.details = details;
    return start(m, (struct diagnosis_options){ .request = &request, .done = done, .arg = arg },
                 out, err);
}

/* ---- requests from the leader ---- */

struct call {
    struct sw_rpc_stream *stream;
    struct diagnosis *diagnosis;
    int64_t received_ns;
};

static void on_diagnosed(void *arg, json_t *facts)
{
    SW_CLEANUP(sw_free_ptr) struct call *c = arg;
    SW_CLEANUP(sw_free_ptr) char *text = NULL;
    Swarm__V1__DiagnoseReply reply = SWARM__V1__DIAGNOSE_REPLY__INIT;
    size_t len = json_dumpb(facts, NULL, 0, JSON_COMPACT);
    struct sw_err err;

    text = len > 0 ? sw_try_malloc(len) : NULL;
    if (text == NULL || json_dumpb(facts, text, len, JSON_COMPACT) != len) {
        (void)sw_err_set(&err, -ENOMEM, "diagnose the node");
        sw_rpc_stream_fail(c->stream, &err);
        return;
    }
    reply.facts = (ProtobufCBinaryData){ len, (uint8_t *)text };
    reply.received_ns = (uint64_t)c->received_ns;
    reply.sent_ns = (uint64_t)sw_now_ns();
    sw_rpc_stream_set_cb(c->stream, NULL, NULL);
    sw_rpc_reply_msg(c->stream, &reply.base);
}

static void on_close(struct sw_rpc_stream *s, const struct sw_err *err, void *arg)
{
    struct call *c = arg;

    (void)s;
    (void)err;
    diagnosis_cancel(c->diagnosis);
    sw_free(c);
}

static int accept_call(struct member *m, struct sw_rpc_stream *s, const uint8_t *bytes, size_t len,
                       struct sw_err *err)
{
    static const struct sw_rpc_stream_cb cb = { .on_close = on_close };
    SW_CLEANUP(pb_free_ptr) Swarm__V1__DiagnoseRequest *request = NULL;
    SW_CLEANUP(sw_free_ptr) struct call *c = sw_calloc(1, sizeof(*c));
    struct diagnosis_options o = { .done = on_diagnosed, .arg = c, .policy = m->o.policy };

    c->stream = s;
    c->received_ns = sw_now_ns();
    if (pb_unpack(&swarm__v1__diagnose_request__descriptor, bytes, len, &request, err) < 0)
        return err->code;
    o.request = request;
    if (start(m, o, &c->diagnosis, err) < 0)
        return err->code;
    sw_rpc_stream_set_cb(s, &cb, sw_steal(c));
    return 0;
}

void diagnose_on_call(struct sw_rpc_stream *s, const uint8_t *bytes, size_t len, void *arg)
{
    struct sw_err err;

    if (accept_call(arg, s, bytes, len, &err) < 0)
        sw_rpc_stream_fail(s, &err);
}
