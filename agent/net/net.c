/* SPDX-License-Identifier: Apache-2.0
 * net.c - lifetime and identity of a node's network.
 *
 * After a job has failed, the repair timer tries again with exponential back-off. */
#include "agent/net/net.h"

#include <pwd.h>
#include <stdio.h>

#include "agent/net/net_priv.h"
#include "common/base/alloc.h"
#include "common/io/file.h"
#include "common/log/log.h"

#define NET_REPAIR_MIN_MS 500
#define NET_REPAIR_MAX_MS 30000

/* -------------------------------------------------------------------------------------- repair */

static void repair_run(struct net_job *j)
{
    j->result = kern_repair(j->net->kern, &j->err);
    net_problem_kernel(j->net, j->result < 0 ? &j->err : NULL);
}

/* netd gets a table only once a flush has found its network in the kernel. */
static void resume_tables(struct net *net)
{
    struct net_table *t;

    for (size_t it = 0; (t = sw_map_next(&net->tables, &it)) != NULL;) {
        if (t->mtu == 0)
            replica_rewind(t->replica, REPLICA_KERNEL);
        net_netd_table(net, t);
    }
    net_flush_soon(net);
}

static void repair_done(struct net_job *j)
{
    if (j->result < 0) {
        net_failed(j->net, "network not repaired", &j->err);
    } else {
        log_info("network repaired");
        sw_backoff_reset(&j->net->repair_pause);
        resume_tables(j->net);
        net_applied_again(j->net);
    }
}

static void repair_fire(void *arg)
{
    struct net *net = arg;

    if (!net->closing)
        net_job_submit(net, NULL, repair_run, repair_done);
}

void net_failed(struct net *net, const char *what, const struct sw_err *err)
{
    net->failures++;
    log_warn("%s error=%s", what, err->msg);
    if (!net->closing && !sw_timer_is_running(&net->repair))
        sw_timer_start(&net->repair, sw_backoff_next(&net->repair_pause, sw_random_unit()));
}

/* ---------------------------------------------------------------------------------------- life */

static void net_timers(struct net *net)
{
    sw_timer_init(&net->flush, net->loop, net_flush_fire, net);
    sw_timer_init(&net->repair, net->loop, repair_fire, net);
    sw_timer_init(&net->wait, net->loop, net_cont_wait_fire, net);
    sw_timer_init(&net->save, net->loop, net_save_fire, net);
    sw_timer_init(&net->guard, net->loop, net_watch_fire, net);
    sw_timer_init(&net->resolv, net->loop, net_resolv_fire, net);
    sw_timer_init(&net->delete_links, net->loop, net_cont_delete_links_fire, net);
    sw_timer_init(&net->listeners.timer, net->loop, net_ports_fire, net);
    net_reset_init(net);
}

static void net_destroy(struct net *net)
{
    struct net_table *t;
    struct net_cont *c;
    size_t it = 0;

    while ((t = sw_map_next(&net->tables, &it)) != NULL)
        net_table_drop(net, t);
    for (it = 0; (c = sw_map_next(&net->conts, &it)) != NULL;)
        net_cont_free(c);
    net_table_drop_copies(net);
    net_config_free_all(net);
    sw_map_fini(&net->copies);
    sw_map_fini(&net->silent_changed);
    sw_map_fini(&net->tables);
    sw_map_fini(&net->silent);
    sw_map_fini(&net->no_path);
    sw_map_fini(&net->conts);
    sw_timer_fini(&net->flush);
    sw_timer_fini(&net->repair);
    sw_timer_fini(&net->wait);
    sw_timer_fini(&net->save);
    sw_timer_fini(&net->guard);
    sw_timer_fini(&net->resolv);
    sw_timer_fini(&net->delete_links);
    net_reset_forget(net);
    sw_timer_fini(&net->reset.timer);
    sw_timer_fini(&net->listeners.timer);
    bindings_fini(&net->listeners.active);
    net_netd_free(net);
    kern_free(net->kern);
    sw_free(net->save_dir);
    sw_free(net->sysctl_dir);
    sw_free(net->run_dir);
    sw_free(net->netd_path);
    sw_free(net->netd_user);
    sw_free(net->data_addr);
    sw_free(net);
}

/* It holds no capability as root either: without the user it goes on, one wall less. */
static bool user_exists(const char *user)
{
    if (user == NULL || user[0] == '\0')
        return false;
    if (getpwnam(user) != NULL)
        return true;
    log_warn("swarm-netd runs as swarmd does: there is no such user name=%s", user);
    return false;
}

static void net_copy_options(struct net *net, const struct net_options *o)
{
    net->run_dir = sw_strdup(o->run_dir);
    net->netd_path = sw_strdup(o->netd_path);
    net->netd_user = user_exists(o->netd_user) ? sw_strdup(o->netd_user) : NULL;
    net->save_dir = sw_asprintf("%s/net", o->state_dir);
    net->sysctl_dir = sw_strdup(o->sysctl_dir != NULL ? o->sysctl_dir : "/proc/sys");
}

/* The stored tables are loaded first, so that a new bridge avoids the subnets of local networks. */
static int net_load_kern(struct net *net, struct kern_options o, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) struct sw_prefix *subnets = NULL;
    const struct net_table *t;

    net_save_load(net);
    o.networks = subnets = sw_calloc(net->tables.len + 1, sizeof(*subnets));
    for (size_t it = 0; (t = sw_map_next(&net->tables, &it)) != NULL;)
        if (t->msg->local != NULL && t->msg->subnet_len != 0)
            subnets[o.n_networks++] = sw_prefix4(t->msg->subnet, t->msg->subnet_len);
    return kern_new(&net->kern, &o, err);
}

int net_new(struct net **out, struct uv_loop_s *loop, const struct net_options *o,
            const struct net_callbacks *cb, struct sw_err *err)
{
    struct kern_options k = { .state_dir = o->state_dir,
                              .drop_link_local = o->drop_link_local,
                              .defaults = o->defaults };
    struct net *net = sw_calloc(1, sizeof(*net));
    int r;

    net->loop = loop;
    net->cb = *cb;
    sw_list_init(&net->jobs);
    sw_list_init(&net->changes);
    sw_list_init(&net->netd.tables);
    sw_backoff_init(&net->repair_pause, NET_REPAIR_MIN_MS, NET_REPAIR_MAX_MS);
    net_copy_options(net, o);
    net_timers(net);
    r = sw_dir_make(o->state_dir, 0700, err);
    if (r == 0)
        r = net_load_kern(net, k, err);
    if (r == 0) {
        kern_hold(net->kern);
        net_ports_load(net);
        net_config_load(net);
        r = net_netd_start(net, err);
    }
    if (r < 0) {
        net_destroy(net);
        return r;
    }
    net_watch_start(net);
    *out = net;
    return 0;
}

void net_idle(struct net *net)
{
    void (*freed)(void *arg) = net->freed;
    void *arg = net->freed_arg;

    if (!net->closing || net->running != NULL || net->closes > 0 || !sw_list_empty(&net->jobs))
        return;
    net_destroy(net);
    if (freed != NULL)
        freed(arg);
}

void net_free(struct net *net, void (*done)(void *arg), void *arg)
{
    net_flush_now(net); /* as in net_save_fire() */
    net->closing = true;
    net->freed = done;
    net->freed_arg = arg;
    sw_timer_stop(&net->flush);
    sw_timer_stop(&net->repair);
    sw_timer_stop(&net->wait);
    sw_timer_stop(&net->save);
    sw_timer_stop(&net->resolv);
    sw_timer_stop(&net->delete_links);
    sw_timer_stop(&net->reset.timer);
    sw_timer_stop(&net->listeners.timer);
    net_watch_close(net);
    net_cont_close_all(net);
    net_change_end(net);
    net_netd_close(net);
    net_save_close(net);
    net_job_submit(net, NULL, NULL, NULL); /* so that the end always comes from the loop */
}

/* ------------------------------------------------------------------------------------ identity */

int net_set_identity(struct net *net, const struct net_identity *id, struct sw_err *err)
{
    struct sw_ip ip;

    if (id->node_key == 0 || !sw_ip_parse(id->data_addr, &ip))
        return sw_err_set(err, SW_E_INVALID, "data path address '%s'",
                          id->data_addr != NULL ? id->data_addr : "");
    sw_free(net->data_addr);
    net->data_addr = sw_strdup(id->data_addr);
    net->data_ip = ip;
    net->data_port = id->data_port != 0 ? id->data_port : NET_DATA_PORT;
    net->node_key = id->node_key;
    net->node_id = id->node_id;
    net->identity_new = true;
    net->data_addr_found = false;
    net_flush_again(net);
    net_cont_poll(net);
    if (net->netd.keys != NULL) /* the keys of every pair depend on the identity */
        replica_rewind(net->netd.keys, REPLICA_NETD);
    net_netd_identity(net);
    return 0;
}

/* ----------------------------------------------------------------------------------- statistics */

void net_stats(const struct net *net, struct net_stats *out)
{
    const struct kern *k = net->kern; /* only what never changes after kern_new() */

    *out = (struct net_stats){ .networks = net->tables.len,
                               .containers = net->conts.len,
                               .netd_up = net->netd.up,
                               .netd_starts = net->netd_starts,
                               .netlink_changes = net->stat_netlink,
                               .nft_transactions = net->stat_nft,
                               .failures = net->failures };
    snprintf(out->bridge_subnet, sizeof(out->bridge_subnet), "%.18s",
             sw_prefix_text(sw_prefix4(k->bridge_subnet, k->bridge_len)).s);
}
