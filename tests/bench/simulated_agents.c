/* SPDX-License-Identifier: Apache-2.0
 * simulated_agents.c - thousands of node agents in one process, for scale.py.
 *
 *   simulated_agents COUNT MANAGER_IPV4
 *
 * Each agent joins with the real join code and keeps a real session over its own Noise connection.
 * It has no containers and no data plane: it reports an assigned task as running at once, and
 * discards network tables.
 *
 * The first line of standard input is the join token. Each further line is answered with the
 * counters as a JSON object. The program ends at the end of its input. */
#include <arpa/inet.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <uv.h>

#include "agent/cluster/member/join.h"
#include "agent/cluster/session/session.h"
#include "agent/cluster/session/usage.h"
#include "agent/net/netd/netd_client.h"
#include "common/base/alloc.h"
#include "common/base/fd.h"
#include "common/base/map.h"
#include "common/base/time.h"
#include "common/crypto/secret.h"
#include "common/log/log.h"
#include "common/rules/node/release.h"
#include "proto/pb.h"

#define STATE(x) SWARM__V1__TASK_STATE__TASK_##x

#define AGENTS_MAX    60000
#define FIRST_ADDRESS 0xc6120001u /* 198.18.0.1, in the range for benchmarks (RFC 2544) */
#define MANAGER_PORT  2377
#define JOINS_AT_ONCE 64
#define JOIN_ATTEMPTS 20
#define EPOCHS_MAX    8

struct task {
    uint64_t key;
    Swarm__V1__TaskState state;
    unsigned assignment; /* the last complete assignment that listed it */
};

struct agent {
    unsigned number;
    char host[INET_ADDRSTRLEN];
    unsigned join_attempts;
    struct sw_sign_key machine_key;
    struct sw_identity *identity;
    struct session *session;
    struct sw_map tasks; /* key -> struct task */
    unsigned assignment; /* counts complete assignments */
    uint64_t epoch;      /* the newest one for which it has a key */
};

static struct {
    uv_loop_t loop;
    const char *manager;
    uint32_t manager_ip; /* host byte order */
    char token[256];
    struct agent *agents;
    unsigned count;
    unsigned started;
} run;

static struct {
    uint64_t joined;
    uint64_t joins_failed;
    uint64_t sessions;
    uint64_t sessions_lost;
    uint64_t tasks;
    uint64_t running;
    uint64_t messages;
} counters;

static void require(bool ok, const char *what)
{
    if (ok)
        return;
    log_error("%s", what);
    _exit(1);
}

/* ---- replaced with the linker's --wrap ------------------------------------------------------- */

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */
int __real_uv_tcp_connect(uv_connect_t *req, uv_tcp_t *tcp, const struct sockaddr *to,
                          uv_connect_cb cb);
int __wrap_uv_tcp_connect(uv_connect_t *req, uv_tcp_t *tcp, const struct sockaddr *to,
                          uv_connect_cb cb);
void __wrap_usage_sample(struct usage *u, int64_t *nano_cpus, int64_t *memory_bytes);

/* Managers limit connections per source address and record each node's address, so every agent
 * needs its own. common/rpc cannot bind before it connects. An agent therefore dials
 * "OWN_ADDRESS:N", and this function connects from that address to host N of the managers' /24. */
int __wrap_uv_tcp_connect(uv_connect_t *req, uv_tcp_t *tcp, const struct sockaddr *to,
                          uv_connect_cb cb)
{
    struct sockaddr_in source;
    struct sockaddr_in manager = { .sin_family = AF_INET, .sin_port = htons(MANAGER_PORT) };
    int r;

    memcpy(&source, to, sizeof(source));
    manager.sin_addr.s_addr = htonl((run.manager_ip & ~0xffu) | (ntohs(source.sin_port) & 0xffu));
    source.sin_port = 0;
    r = uv_tcp_bind(tcp, (const struct sockaddr *)&source, 0);
    return r < 0 ? r : __real_uv_tcp_connect(req, tcp, (const struct sockaddr *)&manager, cb);
}

/* Reading /proc for each heartbeat of each agent would take processor time from the managers. */
void __wrap_usage_sample(struct usage *u, int64_t *nano_cpus, int64_t *memory_bytes)
{
    (void)u;
    *nano_cpus = SW_NS_PER_S;
    *memory_bytes = 1 << 30;
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */

static const char *reach(void *arg, const char *address)
{
    static char dial[32];
    const struct agent *a = arg;
    const char *dot = strrchr(address, '.');

    require(dot != NULL, "a manager has no IPv4 address");
    (void)snprintf(dial, sizeof(dial), "%s:%lu", a->host, strtoul(dot + 1, NULL, 10));
    return dial;
}

/* ---- tasks ----------------------------------------------------------------------------------- */

static void report(const struct agent *a, const struct task *t)
{
    Swarm__V1__TaskStatus status = SWARM__V1__TASK_STATUS__INIT;
    char container[65];
    char message[16];

    (void)snprintf(container, sizeof(container), "%064" PRIx64, sw_hash_u64(t->key));
    (void)snprintf(message, sizeof(message), "%s",
                   t->state == STATE(RUNNING) ? "started"
                   : t->state == STATE(READY) ? "prepared"
                                              : "shutdown");
    status.state = t->state;
    status.timestamp_ns = (uint64_t)sw_now_ns();
    status.message = message;
    status.container_id = container;
    status.pid = t->state == STATE(RUNNING) ? (int32_t)(1000 + t->key % 4000000) : 0;
    session_report(a->session, t->key, &status);
}

static void assign(struct agent *a, const Swarm__V1__AssignedTask *assigned)
{
    struct task *t = sw_map_get(&a->tasks, assigned->key);
    Swarm__V1__TaskState wanted = SW_MIN(assigned->desired, STATE(SHUTDOWN));

    if (wanted == STATE(COMPLETE))
        wanted = STATE(RUNNING);
    if (t == NULL) {
        t = sw_calloc(1, sizeof(*t));
        require(t != NULL && sw_map_put(&a->tasks, assigned->key, t) == 0, "out of memory");
        t->key = assigned->key;
        counters.tasks++;
    }
    t->assignment = a->assignment;
    if (wanted <= t->state)
        return;
    counters.running -= t->state == STATE(RUNNING);
    counters.running += wanted == STATE(RUNNING);
    t->state = wanted;
    report(a, t);
}

static void forget(struct agent *a, uint64_t key)
{
    struct task *t = sw_map_del(&a->tasks, key);

    if (t == NULL)
        return;
    counters.running -= t->state == STATE(RUNNING);
    counters.tasks--;
    sw_free(t);
}

static void apply_assignments(struct agent *a, const Swarm__V1__Assignments *list)
{
    const struct task *t;
    size_t it = 0;

    a->assignment += list->complete ? 1 : 0;
    for (size_t i = 0; i < list->n_tasks; i++)
        assign(a, list->tasks[i]);
    for (size_t i = 0; i < list->n_kept; i++) {
        struct task *kept = sw_map_get(&a->tasks, list->kept[i]);

        if (kept != NULL)
            kept->assignment = a->assignment;
    }
    for (size_t i = 0; i < list->n_removed; i++)
        forget(a, list->removed[i]);
    while (list->complete && (t = sw_map_next(&a->tasks, &it)) != NULL) {
        if (t->assignment != a->assignment)
            forget(a, t->key);
    }
}

/* ---- the session ----------------------------------------------------------------------------- */

/* Publishes a signed key for each epoch, as a node does for its swarm-netd. */
static void apply_epochs(struct agent *a, const Swarm__V1__DataPlaneKeys *plane)
{
    Swarm__V1__NodeDataKey keys[EPOCHS_MAX];
    Swarm__V1__NodeDataKey *list[EPOCHS_MAX];
    uint8_t public_keys[EPOCHS_MAX][SW_KEY_BYTES];
    uint8_t signatures[EPOCHS_MAX][SW_SIGNATURE_BYTES];
    size_t n = SW_MIN(plane->n_epochs, (size_t)EPOCHS_MAX);

    if (n == 0 || plane->epochs[n - 1]->epoch == a->epoch)
        return;
    a->epoch = plane->epochs[n - 1]->epoch;
    for (size_t i = 0; i < n; i++) {
        uint8_t message[NETD_KEY_MSG_BYTES];

        swarm__v1__node_data_key__init(&keys[i]);
        sw_random(public_keys[i], SW_KEY_BYTES);
        keys[i].epoch = plane->epochs[i]->epoch;
        keys[i].suites = 3;
        keys[i].start_key = (ProtobufCBinaryData){ SW_KEY_BYTES, public_keys[i] };
        keys[i].signature = (ProtobufCBinaryData){ SW_SIGNATURE_BYTES, signatures[i] };
        netd_key_message(&a->identity->cert.node_id, keys[i].epoch, public_keys[i], keys[i].suites,
                         message);
        require(sw_sign(&a->identity->sign, NETD_KEY_DOMAIN, message, sizeof(message),
                        signatures[i]) == 0,
                "can't sign a data plane key");
        list[i] = &keys[i];
    }
    session_data_keys(a->session, n, list);
    session_epoch_installed(a->session, a->epoch);
}

static void on_down(void *arg, const Swarm__V1__SessionDown *down)
{
    counters.messages++;
    if (down->epochs != NULL)
        apply_epochs(arg, down->epochs);
    if (down->assignments != NULL)
        apply_assignments(arg, down->assignments);
}

static void on_state(void *arg, bool up, const struct sw_err *err)
{
    const struct agent *a = arg;
    const struct task *t;
    size_t it = 0;

    if (!up) {
        counters.sessions--;
        if (counters.sessions_lost++ % 1000 == 0)
            log_warn("session lost agent=%u: %s", a->number, err->msg);
        return;
    }
    counters.sessions++;
    while ((t = sw_map_next(&a->tasks, &it)) != NULL)
        report(a, t);
}

static void on_acknowledge(void *arg)
{
    session_acknowledge(((struct agent *)arg)->session);
}

static void on_refused(void *arg, const struct sw_err *err)
{
    log_warn("session refused agent=%u: %s", ((const struct agent *)arg)->number, err->msg);
}

static struct sw_identity *identity(void *arg)
{
    return ((struct agent *)arg)->identity;
}

static void add_plugin(Swarm__V1__NodeDescription *d, const char *type, const char *name)
{
    Swarm__V1__Plugin *p = pb_new(&swarm__v1__plugin__descriptor);

    require(p != NULL && pb_set_string(&p->type, type) == 0 && pb_set_string(&p->name, name) == 0 &&
                pb_add(&d->n_plugins, &d->plugins, p) == 0,
            "out of memory");
}

static Swarm__V1__NodeDescription *describe(void *arg)
{
    const struct agent *a = arg;
    Swarm__V1__NodeDescription *d = pb_new(&swarm__v1__node_description__descriptor);
    char hostname[32];
    char peer[32];

    require(d != NULL, "out of memory");
    (void)snprintf(hostname, sizeof(hostname), "simulated%u", a->number);
    (void)snprintf(peer, sizeof(peer), "%s:7946", a->host);
    d->resources = pb_new(&swarm__v1__resources__descriptor);
    require(d->resources != NULL && pb_set_string(&d->hostname, hostname) == 0 &&
                pb_set_string(&d->os, "linux") == 0 && pb_set_string(&d->arch, "x86_64") == 0 &&
                pb_set_string(&d->engine_version, "simulated") == 0 &&
                pb_set_string(&d->data_addr, a->host) == 0 &&
                pb_set_string(&d->peer_addr, peer) == 0,
            "out of memory");
    if (a->identity != NULL)
        require(pb_set_bytes(&d->trust_root, a->identity->roots[0].record,
                             a->identity->roots[0].record_len) == 0,
                "out of memory");
    d->resources->nano_cpus = 64 * SW_NS_PER_S;
    d->resources->memory_bytes = INT64_C(256) << 30;
    d->data_port = 4789;
    d->data_workers = 1;
    d->ports_at_start = true;
    d->release = SW_RELEASE;
    add_plugin(d, "Log", "json-file");
    add_plugin(d, "Network", "overlay");
    add_plugin(d, "Network", "bridge");
    add_plugin(d, "Network", "host");
    add_plugin(d, "Volume", "local");
    return d;
}

static void start_session(struct agent *a, const Swarm__V1__JoinReply *reply)
{
    const struct session_options o = { .loop = &run.loop,
                                       .identity = identity,
                                       .describe = describe,
                                       .on_down = on_down,
                                       .on_acknowledge = on_acknowledge,
                                       .on_state = on_state,
                                       .on_refused = on_refused,
                                       .reach = reach,
                                       .arg = a };
    const char *managers[16];
    size_t n = SW_MIN(reply->n_managers, SW_ARRAY_LEN(managers));

    for (size_t i = 0; i < n; i++)
        managers[i] = reply->managers[i]->addr;
    a->session = session_new(&o);
    session_start(a->session, managers, n);
}

/* ---- joining --------------------------------------------------------------------------------- */

static void join(struct agent *a);

static void start_next_agent(void)
{
    struct agent *a;
    struct in_addr address;

    if (run.started == run.count)
        return;
    a = &run.agents[run.started];
    a->number = run.started++;
    address.s_addr = htonl(FIRST_ADDRESS + a->number);
    (void)inet_ntop(AF_INET, &address, a->host, sizeof(a->host));
    sw_map_init(&a->tasks);
    join(a);
}

static void on_joined(void *arg, struct sw_identity *id, const Swarm__V1__JoinReply *reply,
                      const struct sw_err *err)
{
    struct agent *a = arg;

    if (err->code != 0) {
        counters.joins_failed++;
        log_warn("join failed agent=%u: %s", a->number, err->msg);
        join(a);
        return;
    }
    counters.joined++;
    a->identity = id;
    start_session(a, reply);
    start_next_agent();
}

static void join(struct agent *a)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__NodeDescription *description = describe(a);
    const struct join_options o = { .loop = &run.loop,
                                    .manager = reach(a, run.manager),
                                    .token = run.token,
                                    .description = description,
                                    .machine_key = &a->machine_key,
                                    .done = on_joined,
                                    .arg = a };
    struct sw_err err = { 0 };
    struct join *pending;

    if (a->join_attempts == 0)
        sw_sign_key_make(&a->machine_key);
    require(++a->join_attempts <= JOIN_ATTEMPTS, "an agent can't join");
    require(join_start(&pending, &o, &err) == 0, err.msg);
}

/* ---- the program ----------------------------------------------------------------------------- */

static void on_input(uv_poll_t *poll, int status, int events)
{
    char line[64];

    (void)poll;
    (void)events;
    if (status < 0 || read(STDIN_FILENO, line, sizeof(line)) <= 0)
        _exit(0);
    printf("{\"joined\":%" PRIu64 ",\"joins_failed\":%" PRIu64 ",\"sessions\":%" PRIu64
           ",\"sessions_lost\":%" PRIu64 ",\"tasks\":%" PRIu64 ",\"running\":%" PRIu64
           ",\"messages\":%" PRIu64 "}\n",
           counters.joined, counters.joins_failed, counters.sessions, counters.sessions_lost,
           counters.tasks, counters.running, counters.messages);
    (void)fflush(stdout);
}

static void read_token(void)
{
    for (size_t n = 0; n < sizeof(run.token) - 1; n++) {
        char c;

        require(read(STDIN_FILENO, &c, 1) == 1, "no join token on standard input");
        if (c == '\n')
            return;
        run.token[n] = c;
    }
}

int main(int argc, char **argv)
{
    struct sw_err err = { 0 };
    struct in_addr manager;
    uv_poll_t input;

    sw_log_init("simulated_agents", SW_LOG_WARN);
    require(argc == 3 && inet_pton(AF_INET, argv[2], &manager) == 1,
            "usage: simulated_agents COUNT MANAGER_IPV4");
    run.count = (unsigned)strtoul(argv[1], NULL, 10);
    require(run.count >= 1 && run.count <= AGENTS_MAX, "COUNT must be 1 to 60000");
    run.manager = argv[2];
    run.manager_ip = ntohl(manager.s_addr);
    run.agents = sw_calloc(run.count, sizeof(*run.agents));
    require(run.agents != NULL, "out of memory");
    read_token();
    (void)signal(SIGPIPE, SIG_IGN);
    sw_fd_allow(run.count + 1024);
    require(sw_crypto_init(&err) == 0, err.msg);
    require(uv_loop_init(&run.loop) == 0 && uv_poll_init(&run.loop, &input, STDIN_FILENO) == 0 &&
                uv_poll_start(&input, UV_READABLE, on_input) == 0,
            "standard input must be a pipe");
    for (int i = 0; i < JOINS_AT_ONCE; i++)
        start_next_agent();
    return uv_run(&run.loop, UV_RUN_DEFAULT);
}
