/* SPDX-License-Identifier: Apache-2.0 */
#include <signal.h>
#include <string.h>

#include "agent/cluster/worker/unit.h"
#include "agent/https/proxy/container.h"
#include "agent/https/proxy/proxy.h"
#include "common/base/alloc.h"
#include "common/log/log.h"
#include "common/rules/route.h"

struct unit_proxy {
    struct proxy_files *files; /* until the sandbox is created */
    struct sw_timer files_ready;
    struct proxy_instance *instance; /* while the process runs */
    bool ready;
};

bool unit_is_proxy(const struct unit *u)
{
    const Swarm__V1__TaskSpec *spec = task_assigned(u->task)->spec;

    return u->w->o.proxy != NULL && spec != NULL && strcmp(spec->runtime, SW_PROXY_RUNTIME) == 0;
}

static void on_files_ready(void *arg)
{
    ctr_files_ready(((struct unit *)arg)->ctr, &(struct sw_err){ 0 });
}

static struct unit_proxy *proxy_of(struct unit *u)
{
    if (u->proxy == NULL) {
        u->proxy = sw_calloc(1, sizeof(*u->proxy));
        sw_timer_init(&u->proxy->files_ready, u->w->o.loop, on_files_ready, u);
    }
    return u->proxy;
}

int unit_proxy_ask_files(struct unit *u)
{
    struct unit_proxy *p = proxy_of(u);

    p->files = proxy_files_new(unit_info(u).spec);
    sw_timer_start(&p->files_ready, 0);
    return 0;
}

const struct container_file *unit_proxy_files(const struct unit *u, size_t *n)
{
    *n = SW_ARRAY_LEN(u->proxy->files->files);
    return u->proxy->files->files;
}

void unit_proxy_drop_files(struct unit *u)
{
    if (u->proxy == NULL)
        return;
    sw_timer_stop(&u->proxy->files_ready);
    proxy_files_free(sw_steal(u->proxy->files));
}

static void on_ready(void *arg)
{
    struct unit *u = arg;

    u->proxy->ready = true;
    task_on_health(u->task, TASK_HEALTHY);
    sw_timer_start(&u->step, 0);
}

static void on_stuck(void *arg)
{
    struct sw_err ignored;
    const struct ctr_info info = unit_info(arg);

    if (info.stage == CTR_RUNNING)
        (void)container_stop(info.container, SIGKILL, 0, &ignored);
}

void unit_proxy_started(struct unit *u)
{
    struct proxy_instance_options o = { .on_ready = on_ready, .on_stuck = on_stuck, .arg = u };
    const struct ctr_info info = unit_info(u);

    if (!info.spec->https_proxy || info.stage != CTR_RUNNING)
        return;
    o.pid = info.pid;
    o.task = u->key;
    o.backends = proxy_container_backends(info.spec);
    proxy_of(u)->instance = proxy_instance_new(u->w->o.proxy, &o);
}

void unit_proxy_stopping(struct unit *u)
{
    if (u->proxy != NULL && u->proxy->instance != NULL)
        proxy_instance_stopping(u->proxy->instance);
}

/* One that has never worked fails like any task, so that its output is shown and the managers delay
 * the next attempt. */
bool unit_proxy_exited(struct unit *u)
{
    const bool has_worked = u->proxy != NULL && u->proxy->ready;

    unit_proxy_free(u);
    if (!has_worked || !sw_list_empty(&u->requests) || !task_restart(u->task))
        return false;
    log_warn("the HTTPS proxy has exited, starting it again task=%s", task_assigned(u->task)->id);
    return true;
}

void unit_proxy_free(struct unit *u)
{
    if (u->proxy == NULL)
        return;
    proxy_instance_free(u->proxy->instance);
    proxy_files_free(u->proxy->files);
    sw_timer_fini(&u->proxy->files_ready);
    sw_free(sw_steal(u->proxy));
}
