/* SPDX-License-Identifier: Apache-2.0
 * register.c - write a node's state, description and keys to the store. A write that loses a race
 * with another change of the node is retried from the new state.
 *
 * A worker's description is written at most once per WRITE_LIMIT_NS, except for a new session or
 * when something is waiting for it (description_is_awaited()). All writes of a worker together are
 * rate limited (write_limit.h). An update that comes too early is deferred, and is replaced by a
 * later one. */
#include <errno.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/time.h"
#include "common/crypto/machine_proof.h"
#include "common/log/log.h"
#include "manager/dispatcher/reboot.h"
#include "manager/dispatcher/session.h"
#include "manager/trust/ca/cert_status.h"
#include "manager/trust/machine/machine.h"
#include "manager/view/description.h"
#include "manager/view/patch.h"
#include "manager/view/predicates.h"
#include "proto/pb.h"

#define BOOT_ID_CHARS  36
#define KEYS_BYTES_MAX 4096
/* A full description, plus the rest of the node. */
#define BURST_BYTES (WRITE_LIMIT_BYTES + WRITE_LIMIT_BYTES / 4)
/* One renewal per 5 s, which is how often a refused node retries. */
#define RENEWAL_BYTES  (WRITE_LIMIT_BYTES / 2)
#define RENEWALS_BURST 30

/* "10.0.0.7:51234" -> "10.0.0.7", "[fd00::1]:2377" -> "fd00::1" */
static void host_of(const char *address, char *out, size_t cap)
{
    const char *start = address[0] == '[' ? address + 1 : address;
    const char *end = address[0] == '[' ? strchr(start, ']') : strrchr(start, ':');
    size_t n = end != NULL ? (size_t)(end - start) : strlen(start);

    n = SW_MIN(n, cap - 1);
    memcpy(out, start, n);
    out[n] = '\0';
}

static void set_status(Swarm__V1__Node *n, Swarm__V1__NodeState state,
                       Swarm__V1__NodeStatus__Reason reason, const char *message)
{
    if (n->status == NULL)
        n->status = pb_new(&swarm__v1__node_status__descriptor);
    if (n->status->state != state)
        n->status->since_ns = (uint64_t)sw_now_ns();
    n->status->state = state;
    n->status->reason = reason;
    pb_set_string(&n->status->message, message);
}

/* The overlay keys and the key that signs them are changed in one write, so that no node ever sees
 * one without the other. */
static void set_certificate(const struct session *s, Swarm__V1__Node *n)
{
    if (n->certificate == NULL)
        return;
    if (s->request->n_data_keys > 0)
        pb_set_bytes(&n->certificate->public_key, s->peer.public_key, SW_KEY_BYTES);
    cert_status_note_use(s->d->view, n->certificate, &s->peer);
}

static bool is_boot_id(const char *text)
{
    const size_t len = strspn(text, "0123456789abcdef-");

    return len > 0 && len <= BOOT_ID_CHARS && text[len] == '\0';
}

static void fill(struct session *s, Swarm__V1__Node *n)
{
    const Swarm__V1__Cluster *cluster = view_cluster(s->d->view);
    char host[SW_RPC_ADDRESS_MAX];

    set_certificate(s, n);
    set_status(n, SWARM__V1__NODE_STATE__NODE_READY, NODE_REASON(OTHER), "");
    if (is_boot_id(s->request->machine_boot_id))
        pb_set_string(&n->status->boot_id, s->request->machine_boot_id);
    if (s->describing) {
        pb_free(n->description);
        n->description = pb_clone(s->said);
    }
    if (cluster != NULL &&
        (s->describing || s->said == NULL || !description_is_awaited(n->description, s->said)))
        n->status->restored_ns = cluster->restored_ns;
    if (s->stream != NULL) {
        host_of(sw_rpc_stream_peer(s->stream)->address, host, sizeof(host));
        /* A manager reaches itself over loopback: its advertised address says more. */
        if (strncmp(host, "127.", 4) == 0 && n->description != NULL &&
            n->description->peer_addr[0] != '\0')
            host_of(n->description->peer_addr, host, sizeof(host));
        pb_set_string(&n->status->addr, host);
    }
    if (s->request->n_data_keys == 0)
        return;
    n->data_epoch = s->request->installed_epoch;
    for (size_t i = 0; i < n->n_data_keys; i++)
        pb_free(n->data_keys[i]);
    n->n_data_keys = 0;
    for (size_t i = 0; i < s->request->n_data_keys; i++)
        pb_add(&n->n_data_keys, &n->data_keys, pb_clone(s->request->data_keys[i]));
}

static void registered(struct session *s)
{
    if (s->stream != NULL && !s->up) {
        s->up = true;
        outbox_wake(s);
    }
}

static void on_registered(void *arg, uint64_t index, const struct sw_err *err)
{
    struct session *s = arg;
    bool current = s->sent != NULL; /* no new stream has been opened since */

    (void)index;
    s->writing = false;
    if (s->node == 0) { /* forgotten while the write was under way */
        session_free(s);
        return;
    }
    if (err->code == SW_E_SEQUENCE && s->request == NULL)
        s->request = sw_steal(s->sent); /* the node changed meanwhile: from its new state again */
    pb_free(sw_steal(s->sent));
    if (err->code != 0 && err->code != SW_E_SEQUENCE) {
        session_close(s, err);
        return;
    }
    if (err->code != 0) {
        register_node(s);
        return;
    }
    if (s->describing)
        s->describe_ns = sw_mono_ns() + WRITE_LIMIT_NS;
    if (current)
        registered(s);
    register_node(s); /* something newer may have come in meanwhile */
}

/* The node keeps its session and its previous data, so that its tasks are not affected. */
static void warn_once(struct session *s, const struct sw_err *err)
{
    const struct view_node *n = view_node(s->d->view, s->node);

    if (!s->warned && n != NULL)
        log_warn("node update ignored node=%s hostname=%s: %s", n->o->id, node_hostname(n->n),
                 err->msg);
    s->warned = true;
}

static void drop_excess_keys(struct session *s)
{
    Swarm__V1__SessionRequest *r = s->request;
    struct sw_err err;
    size_t bytes = 0;

    for (size_t i = 0; i < r->n_data_keys; i++)
        bytes += protobuf_c_message_get_packed_size(&r->data_keys[i]->base) + 2;
    if (bytes <= KEYS_BYTES_MAX)
        return;
    while (r->n_data_keys > 0)
        pb_free(r->data_keys[--r->n_data_keys]);
    (void)sw_err_set(&err, SW_E_INVALID, "its overlay keys are too large (%zu bytes)", bytes);
    warn_once(s, &err);
}

void register_describe(struct session *s, Swarm__V1__NodeDescription *d)
{
    struct sw_err err;

    if (description_fit(d, &err) < 0) {
        warn_once(s, &err);
        pb_free(sw_steal(d));
    }
    if (d == NULL)
        return;
    pb_free(s->said);
    s->said = d;
    image_index_update(s->d, s->node);
    outbox_review(s);
    if (s->d->o.on_described != NULL)
        s->d->o.on_described(s->d->o.arg);
}

const Swarm__V1__NodeDescription *dispatcher_description(const struct dispatcher *d,
                                                         const Swarm__V1__Node *n)
{
    const struct session *s = d != NULL ? sw_map_get(&d->by_node, n->meta->key) : NULL;

    return s != NULL && s->said != NULL ? s->said : n->description;
}

static bool is_worker(const Swarm__V1__Node *n)
{
    return n->role != SWARM__V1__NODE_ROLE__MANAGER;
}

static bool is_due(const struct session *s, const Swarm__V1__Node *n)
{
    return !is_worker(n) || (s->stream != NULL && !s->up) || sw_mono_ns() >= s->describe_ns ||
           description_is_awaited(n->description, s->said);
}

static uint64_t ended_serial(const Swarm__V1__Node *n)
{
    return n->certificate != NULL ? n->certificate->ended_serial : 0;
}

/* A change of state and the revocation of an old key bypass the rate limit. A node cannot trigger
 * either at will. */
static bool may_write(const struct session *s, const Swarm__V1__Node *was,
                      const Swarm__V1__Node *now, size_t bytes)
{
    return !is_worker(was) || was->status == NULL || was->status->state != now->status->state ||
           ended_serial(was) != ended_serial(now) ||
           write_limit_allows(&s->writes, bytes, BURST_BYTES);
}

/* Return: 0 if the write is in progress, or a negative error. */
static int propose(struct session *s, const Swarm__V1__Node *was, Swarm__V1__Node *now,
                   struct txn *x, size_t bytes, struct sw_err *err)
{
    if (is_worker(was))
        write_limit_charge(&s->writes, bytes);
    txn_update(x, VIEW_NODE, now);
    s->sent = sw_steal(s->request);
    s->writing = true;
    if (proposer_propose_all(s->d->proposer, x, on_registered, s, err) == 0)
        return 0;
    s->writing = false;
    pb_free(sw_steal(s->sent));
    return err->code;
}

static void txn_free_ptr(struct txn **x)
{
    if (*x != nullptr)
        txn_free(*x);
}

static int write_node(struct session *s, const Swarm__V1__Node *was, struct sw_err *err)
{
    struct machine_keys keys = { .present = { s->has_machine_key ? SW_KEY_BYTES : 0,
                                              s->machine_key } };
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Node *now = NULL;
    SW_CLEANUP(txn_free_ptr) struct txn *x = NULL;
    size_t bytes;

    if (cert_status_verify(s->d->view, was, &s->peer, err) < 0)
        return err->code;
    if (s->request == NULL)
        s->request = pb_new(&swarm__v1__session_request__descriptor);
    drop_excess_keys(s);
    now = pb_clone(was);
    fill(s, now);
    x = txn_new(proposer_keys(s->d->proposer), sw_now_ns(), proposer_random());
    if (sw_machine_proof_is_valid(s->request->spare, s->peer.public_key))
        keys.spare = s->request->spare->key;
    machine_register(s->d->view, was, now, keys, x);
    if (pb_equal(now, was)) { /* nothing has changed */
        pb_free(sw_steal(s->request));
        registered(s);
        return 0;
    }
    bytes = patch_bytes(s->d->view, now);
    if (may_write(s, was, now, bytes))
        return propose(s, was, sw_steal(now), sw_steal(x), bytes, err);
    s->put_off = true;
    lease_defer(s);
    registered(s); /* the node sends no heartbeats until it is registered */
    return 0;
}

void register_node(struct session *s)
{
    struct view_node *n = view_node(s->d->view, s->node);
    struct sw_err err;

    if (n == NULL || s->writing || reboot_mark_tasks(s))
        return;
    if (s->said != NULL && pb_equal(s->said, n->n->description))
        pb_free(sw_steal(s->said));
    s->describing = s->said != NULL && is_due(s, n->n);
    s->put_off = s->said != NULL && !s->describing;
    if (s->put_off)
        lease_defer(s);
    if ((s->request != NULL || s->describing) && write_node(s, n->n, &err) < 0) {
        s->put_off = false;
        session_close(s, &err);
    }
}

void dispatcher_note_restore(struct dispatcher *d)
{
    sw_list_each(l, &d->sessions)
    {
        struct session *s = sw_list_entry(l, struct session, link);

        if (s->stream == NULL)
            continue;
        if (s->request == NULL) /* a write in progress may have to be repeated with its keys */
            s->request = s->sent != NULL ? pb_clone(s->sent)
                                         : pb_new(&swarm__v1__session_request__descriptor);
        register_node(s);
    }
}

int dispatcher_admit_renewal(struct dispatcher *d, const struct sw_id *node, struct sw_err *err)
{
    const struct view_node *n = d->leading ? view_node_by_id(d->view, node->b) : NULL;
    struct session *s = n != NULL ? session_get(d, n->o->key) : NULL;

    if (s == NULL) /* the CA reports this error */
        return 0;
    if (!write_limit_allows(&s->renewals, RENEWAL_BYTES, RENEWALS_BURST * RENEWAL_BYTES))
        return sw_err_set(err, SW_E_EXHAUSTED, "this node asks for certificates too often");
    write_limit_charge(&s->renewals, RENEWAL_BYTES);
    return 0;
}

static void on_down(void *arg, uint64_t index, const struct sw_err *err)
{
    struct session *s = arg;

    (void)index;
    s->writing = false;
    if (s->node == 0) {
        session_free(s);
        return;
    }
    if (err->code != 0)
        lease_retry(s);
    register_node(s); /* it may have come back meanwhile */
}

void register_drop_updates(struct session *s)
{
    pb_free(sw_steal(s->request));
    pb_free(sw_steal(s->said));
    image_index_update(s->d, s->node);
}

static void ignore_outcome(void *arg, uint64_t index, const struct sw_err *err)
{
    (void)arg;
    (void)index;
    (void)err;
}

/* The node repeats its request, and with it a write that has failed. */
void register_refused(struct session *s, const char *why)
{
    const struct view_node *n = view_node(s->d->view, s->node);
    const Swarm__V1__NodeState state = node_is_down(n->n)
                                           ? SWARM__V1__NODE_STATE__NODE_DOWN
                                           : SWARM__V1__NODE_STATE__NODE_DISCONNECTED;
    struct sw_err ignored;
    struct txn *x;

    register_drop_updates(s);
    if (s->writing ||
        (node_state(n->n) == state && node_reason(n->n) == NODE_REASON(RELEASE_REFUSED) &&
         strcmp(n->n->status->message, why) == 0) ||
        !write_limit_allows(&s->writes, RENEWAL_BYTES, BURST_BYTES))
        return;
    write_limit_charge(&s->writes, RENEWAL_BYTES);
    log_warn("node refused node=%s: %s", n->o->id, why);
    x = txn_new(proposer_keys(s->d->proposer), sw_now_ns(), proposer_random());
    set_status(txn_edit_node(x, n), state, NODE_REASON(RELEASE_REFUSED), why);
    (void)proposer_propose_all(s->d->proposer, x, ignore_outcome, NULL, &ignored);
}

void register_down(struct session *s)
{
    bool down = s->lease.state != LEASE_DISCONNECTED;
    Swarm__V1__NodeState state =
        down ? SWARM__V1__NODE_STATE__NODE_DOWN : SWARM__V1__NODE_STATE__NODE_DISCONNECTED;
    const char *message = down ? "heartbeat failure" : "swarmd does not answer; its tasks are kept";
    Swarm__V1__NodeStatus__Reason reason = NODE_REASON(OTHER);
    struct view_node *n = view_node(s->d->view, s->node);
    struct sw_err err;
    struct txn *x;

    if (n == NULL)
        return;
    if (s->writing) {
        lease_retry(s);
        return;
    }
    if (node_reason(n->n) == NODE_REASON(LEFT)) {
        reason = NODE_REASON(LEFT);
        message = n->n->status->message;
    }
    register_drop_updates(s);
    log_info("node %s node=%s hostname=%s: %s", down ? "down" : "disconnected", n->o->id,
             node_hostname(n->n), message);
    x = txn_new(proposer_keys(s->d->proposer), sw_now_ns(), proposer_random());
    set_status(txn_edit_node(x, n), state, reason, message);
    s->writing = true;
    if (proposer_propose_all(s->d->proposer, x, on_down, s, &err) < 0) {
        s->writing = false;
        lease_retry(s);
    }
}
