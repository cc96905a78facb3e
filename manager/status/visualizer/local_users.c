/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/status/visualizer/local_users.h"

#include <dirent.h>
#include <grp.h>
#include <pwd.h>
#include <stdatomic.h>
#include <string.h>
#include <unistd.h>

#include "common/base/alloc.h"
#include "common/http/peer.h"
#include "common/io/tcp_owner.h"
#include "common/io/work.h"
#include "proto/pb.h"

#define LOOKUPS_MAX 128
#define LOOKUP_MS   10000
#define ENTRY_BYTES (256 << 10) /* a group's entry lists its members */
#define GROUPS_MAX  1024
#define REFUSAL                                                                                    \
    "only those who may use the API can open this page: join the group of an API socket "          \
    "(swarm-users by default), use \"swarm visualizer\", or set visualizer-password-file\n"

struct lookup { /* belongs to its thread */
    struct sw_tcp_owner owner;
    Swarm__V1__VisualizerSetup *setup;
};

struct waiting {
    struct sw_list link;
    struct local_users *users;
    struct http_request *req;
    struct sw_work *work;
};

static atomic_uint lookups; /* including those whose request has ended */

static bool is_child(const char *parent, uint64_t cgroup)
{
    DIR *d = opendir(parent);
    const struct dirent *e = NULL;

    while (d != NULL && (e = readdir(d)) != NULL && (e->d_ino != cgroup || e->d_name[0] == '.'))
        continue;
    if (d != NULL)
        (void)closedir(d);
    return e != NULL;
}

static bool is_member(uid_t uid, const char *group)
{
    SW_CLEANUP(sw_free_ptr) char *entry = sw_malloc(ENTRY_BYTES);
    struct passwd p, *has_user = NULL;
    struct group g, *has_group = NULL;
    gid_t gids[GROUPS_MAX];
    int n = GROUPS_MAX;

    if (getgrnam_r(group, &g, entry, ENTRY_BYTES, &has_group) != 0 || has_group == NULL ||
        getpwuid_r(uid, &p, entry, ENTRY_BYTES, &has_user) != 0 || has_user == NULL)
        return false;
    (void)getgrouplist(p.pw_name, p.pw_gid, gids, &n);
    for (int i = 0; i < n && i < GROUPS_MAX; i++) {
        if (gids[i] == g.gr_gid)
            return true;
    }
    return false;
}

static int lookup_run(void *data, struct sw_err *err)
{
    const struct lookup *l = data;
    bool may = l->owner.uid == 0 || l->owner.uid == geteuid();

    for (size_t i = 0; !may && i < l->setup->n_groups; i++)
        may = is_member(l->owner.uid, l->setup->groups[i]);
    if (!may || is_child(l->setup->container_cgroups, l->owner.cgroup))
        return sw_err_set(err, SW_E_PERMISSION, REFUSAL);
    return 0;
}

static void lookup_free(void *data)
{
    pb_free(((struct lookup *)data)->setup);
    sw_free(data);
    lookups--;
}

static void refuse(struct http_request *req, int status, const char *text)
{
    http_reply(req, status, "text/plain; charset=utf-8", text, strlen(text));
}

static void waiting_free(struct waiting *w)
{
    http_on_close(w->req, NULL, NULL);
    sw_list_del(&w->link);
    sw_free(w);
}

static void on_closed(struct http_request *req, void *arg)
{
    sw_work_abandon(((struct waiting *)arg)->work);
    waiting_free(arg);
    http_abort(req);
}

static void on_looked_up(void *arg, void *data, const struct sw_err *err)
{
    struct local_users *u = ((struct waiting *)arg)->users;
    struct http_request *req = ((struct waiting *)arg)->req;

    waiting_free(arg);
    if (err != NULL) {
        refuse(req, data != NULL ? 403 : 503, err->msg);
    } else if (http_is_gone(req)) {
        http_abort(req);
    } else {
        u->admitted = req;
        http_again(req);
        u->admitted = NULL;
    }
}

bool local_users_admit(struct local_users *u, struct http_request *req,
                       const Swarm__V1__VisualizerSetup *setup)
{
    struct sw_work_ops ops = { lookup_run, on_looked_up, lookup_free, .deadline_ms = LOOKUP_MS,
                               .what = "look up the groups of the user" };
    struct sw_tcp_owner owner;
    struct http_peer peer;
    struct waiting *w;
    struct lookup *l;
    struct sw_err err;

    http_peer(req, &peer);
    if (req == u->admitted || peer.kind == HTTP_PEER_UNIX)
        return true;
    if (peer.kind != HTTP_PEER_TCP || sw_tcp_owner(peer.fd, &owner) < 0) {
        refuse(req, 403, REFUSAL);
        return false;
    }
    ops.data = l = sw_malloc(sizeof(*l));
    ops.arg = w = sw_malloc(sizeof(*w));
    *l = (struct lookup){ owner, pb_clone(setup) };
    *w = (struct waiting){ .users = u, .req = req };
    if (++lookups > LOOKUPS_MAX || sw_work_start(&w->work, u->loop, &ops, &err) < 0) {
        lookup_free(l);
        sw_free(w);
        refuse(req, 503, "too many requests are waiting for the user database\n");
        return false;
    }
    sw_list_push_back(&u->waiting, &w->link);
    http_on_close(req, on_closed, w);
    return false;
}

void local_users_fini(struct local_users *u)
{
    sw_list_each_safe(l, &u->waiting)
    {
        struct waiting *w = sw_list_entry(l, struct waiting, link);

        on_closed(w->req, w);
    }
}
