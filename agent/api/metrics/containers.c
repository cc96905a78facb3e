/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/api/metrics/containers.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "agent/container/ctr.h"
#include "agent/container/spec/labels.h"
#include "agent/sandbox/core/cgroup.h"
#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/base/parse.h"
#include "common/base/time.h"
#include "common/io/file.h"
#include "common/metrics/text.h"
#include "common/rules/label.h"

#define ABSENT            UINT64_MAX /* no sample; also what a cgroup reports for "no limit" */
#define CPU_PERIOD_US     100000     /* the kernel's default */
#define NET_DEV_MAX_BYTES ((size_t)1 << 20)
#define NET_DEV_TX_BYTES  8 /* the column of /proc/net/dev, counted from rx_bytes */

enum { LABEL_NAME, LABEL_SERVICE, LABEL_STACK, LABEL_TASK, LABELS };

struct entry {
    char *labels[LABELS]; /* owned; NULL: absent */
    struct cgroup cgroup;
    int pid;
    bool exists; /* its cgroup, after the reading */
    struct container_stats stats;
    uint64_t started_ns, restarts, healthy, cpu_limit_nano;
    uint64_t working_set_bytes, rx_bytes, tx_bytes;
};

struct metrics_containers {
    struct sw_buf entries; /* an array of struct entry */
};

static struct entry *entry_at(const struct metrics_containers *list, size_t i)
{
    struct entry *all = (void *)list->entries.data;

    return i < list->entries.len / sizeof(*all) ? &all[i] : NULL;
}

/* ---- the list -------------------------------------------------------------------------------- */

static uint64_t cpu_limit_nano(const Swarm__V1__ContainerConfig *c)
{
    const Swarm__V1__Resources *limits = c->resources != NULL ? c->resources->limits : NULL;
    const Swarm__V1__StandaloneOptions *o = c->options;

    if (limits != NULL && limits->nano_cpus > 0)
        return (uint64_t)limits->nano_cpus;
    if (o == NULL || o->cpu_quota_us <= 0)
        return ABSENT;
    return (uint64_t)o->cpu_quota_us * (uint64_t)SW_NS_PER_S /
           (uint64_t)(o->cpu_period_us > 0 ? o->cpu_period_us : CPU_PERIOD_US);
}

static void copy_labels(struct entry *e, const Swarm__V1__ContainerConfig *c)
{
    const char *labels[LABELS] = { [LABEL_NAME] = c->name };

    if (strcmp(c->owner, "task") == 0) {
        labels[LABEL_SERVICE] = labels_get(c->container, "com.docker.swarm.service.name");
        labels[LABEL_STACK] = labels_get(c->container, SW_LABEL_STACK);
        labels[LABEL_TASK] = labels_get(c->container, "com.docker.swarm.task.id");
    }
    for (size_t i = 0; i < LABELS; i++)
        e->labels[i] = sw_strdup(labels[i]);
}

static void add_container(void *arg, struct ctr *ctr)
{
    struct metrics_containers *list = arg;
    struct ctr_info info;
    struct entry *e;

    ctr_get_info(ctr, &info);
    if (info.stage != CTR_RUNNING || info.container == NULL)
        return;
    e = (void *)sw_buf_reserve(&list->entries, sizeof(*e));
    if (e == NULL)
        return;
    *e = (struct entry){ .cgroup = *container_cgroup(info.container),
                         .pid = info.pid,
                         .started_ns = (uint64_t)info.started_ns,
                         .restarts = info.spec->restart != NULL ? info.restarts : ABSENT,
                         .healthy =
                             info.health != NULL ? strcmp(info.health, "healthy") == 0 : ABSENT,
                         .cpu_limit_nano = cpu_limit_nano(info.spec) };
    sw_buf_commit(&list->entries, sizeof(*e));
    copy_labels(e, info.spec);
}

int metrics_containers_new(struct metrics_containers **out, const struct ctr_table *table,
                           struct sw_err *err)
{
    struct metrics_containers *list = sw_calloc(1, sizeof(*list));

    ctr_table_each(table, NULL, add_container, list);
    if (sw_buf_failed(&list->entries)) {
        metrics_containers_free(list);
        return sw_err_set(err, -ENOMEM, "list the containers");
    }
    *out = list;
    return 0;
}

void metrics_containers_free(struct metrics_containers *list)
{
    struct entry *e;

    if (list == NULL)
        return;
    for (size_t i = 0; (e = entry_at(list, i)) != NULL; i++) {
        for (size_t k = 0; k < LABELS; k++)
            sw_free(e->labels[k]);
    }
    sw_buf_fini(&list->entries);
    sw_free(list);
}

/* ---- reading --------------------------------------------------------------------------------- */

/* Each line of /proc/PID/net/dev after the headings is an interface, a colon and its counters; see
 * proc(5). An interface's name cannot contain a colon. */
static void sum_interfaces(struct entry *e, char *text)
{
    char *rest = NULL;

    e->rx_bytes = e->tx_bytes = 0;
    for (char *line = strtok_r(text, "\n", &rest); line != NULL;
         line = strtok_r(NULL, "\n", &rest)) {
        const char *at = strchr(line, ':');
        uint64_t columns[NET_DEV_TX_BYTES + 1] = { 0 };

        if (at == NULL || strncmp(line + strspn(line, " "), "lo:", 3) == 0)
            continue;
        at++;
        for (unsigned i = 0; i <= NET_DEV_TX_BYTES; i++)
            (void)sw_uint_scan(&at, 10, &columns[i]);
        e->rx_bytes += columns[0];
        e->tx_bytes += columns[NET_DEV_TX_BYTES];
    }
}

/* A container in the host's network namespace has no counters of its own. */
static void read_network(struct entry *e, const struct stat *host_ns)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    struct sw_err ignored;
    struct stat ns;
    char path[64];

    e->rx_bytes = e->tx_bytes = ABSENT;
    (void)snprintf(path, sizeof(path), "/proc/%d/ns/net", e->pid);
    if (stat(path, &ns) < 0 || ns.st_ino == host_ns->st_ino)
        return;
    (void)snprintf(path, sizeof(path), "/proc/%d/net/dev", e->pid);
    if (sw_file_read(path, NET_DEV_MAX_BYTES, &text, &ignored) == 0 && text.len > 0)
        sum_interfaces(e, (char *)text.data);
}

static uint64_t working_set_bytes(const struct container_stats *s)
{
    if (s->memory_bytes == ABSENT || s->memory_inactive_file_bytes == ABSENT)
        return ABSENT;
    return s->memory_bytes - SW_MIN(s->memory_bytes, s->memory_inactive_file_bytes);
}

void metrics_containers_read(struct metrics_containers *list)
{
    struct stat host_ns = { 0 };
    struct entry *e;

    (void)stat("/proc/thread-self/ns/net", &host_ns);
    for (size_t i = 0; (e = entry_at(list, i)) != NULL; i++) {
        cgroup_read_stats(&e->cgroup, ABSENT, &e->stats);
        e->exists = cgroup_exists(&e->cgroup);
        e->working_set_bytes = working_set_bytes(&e->stats);
        read_network(e, &host_ns);
    }
}

/* ---- writing --------------------------------------------------------------------------------- */

#define AT(member) offsetof(struct entry, member)

static const struct family {
    size_t at; /* of a uint64_t in struct entry */
    bool is_nano;
    struct sw_metric metric;
} families[] = {
    { AT(stats.cpu_ns),
      true,
      { "swarm_container_cpu_usage_seconds_total", SW_METRIC_COUNTER, "Processor time used." } },
    { AT(stats.cpu_throttled_ns),
      true,
      { "swarm_container_cpu_throttled_seconds_total", SW_METRIC_COUNTER,
        "Time spent waiting because of the CPU limit." } },
    { AT(cpu_limit_nano),
      true,
      { "swarm_container_cpu_limit_cpus", SW_METRIC_GAUGE, "The CPU limit. Absent without one." } },
    { AT(stats.memory_bytes),
      false,
      { "swarm_container_memory_usage_bytes", SW_METRIC_GAUGE,
        "Memory in use, with the page cache." } },
    { AT(working_set_bytes),
      false,
      { "swarm_container_memory_working_set_bytes", SW_METRIC_GAUGE,
        "Memory in use without inactive file pages, as in docker stats." } },
    { AT(stats.memory_limit_bytes),
      false,
      { "swarm_container_memory_limit_bytes", SW_METRIC_GAUGE,
        "The memory limit. Absent without one." } },
    { AT(stats.oom_kills),
      false,
      { "swarm_container_oom_kills_total", SW_METRIC_COUNTER,
        "Processes killed for lack of memory." } },
    { AT(stats.pids),
      false,
      { "swarm_container_pids", SW_METRIC_GAUGE, "Processes and threads." } },
    { AT(stats.pids_limit),
      false,
      { "swarm_container_pids_limit", SW_METRIC_GAUGE,
        "The limit of processes and threads. Absent without one." } },
    { AT(stats.blk_read_bytes),
      false,
      { "swarm_container_block_read_bytes_total", SW_METRIC_COUNTER,
        "Bytes read from block devices." } },
    { AT(stats.blk_write_bytes),
      false,
      { "swarm_container_block_write_bytes_total", SW_METRIC_COUNTER,
        "Bytes written to block devices." } },
    { AT(rx_bytes),
      false,
      { "swarm_container_network_receive_bytes_total", SW_METRIC_COUNTER,
        "Bytes received on all interfaces but loopback." } },
    { AT(tx_bytes),
      false,
      { "swarm_container_network_transmit_bytes_total", SW_METRIC_COUNTER,
        "Bytes sent on all interfaces but loopback." } },
    { AT(started_ns),
      true,
      { "swarm_container_start_time_seconds", SW_METRIC_GAUGE,
        "When the container started, since 1970." } },
    { AT(restarts),
      false,
      { "swarm_container_restarts_total", SW_METRIC_COUNTER,
        "Restarts of a standalone container by its restart policy." } },
    { AT(healthy),
      false,
      { "swarm_container_healthy", SW_METRIC_GAUGE,
        "1 if the container is healthy. Absent without a health check." } },
};

static void write_sample(struct sw_buf *out, const struct family *f, const struct entry *e)
{
    const struct sw_metric_label *labels =
        SW_METRIC_LABELS({ "id", e->cgroup.id }, { "name", e->labels[LABEL_NAME] },
                         { "service", e->labels[LABEL_SERVICE] },
                         { "stack", e->labels[LABEL_STACK] }, { "task", e->labels[LABEL_TASK] });
    uint64_t value;

    memcpy(&value, (const char *)e + f->at, sizeof(value));
    if (!e->exists || value == ABSENT)
        return;
    if (f->is_nano)
        sw_metric_sample_nano(out, &f->metric, labels, (int64_t)value);
    else
        sw_metric_sample(out, &f->metric, labels, value);
}

void metrics_containers_write(const struct metrics_containers *list, struct sw_buf *out)
{
    const struct entry *e;

    for (const struct family *f = families; f < families + SW_ARRAY_LEN(families); f++) {
        sw_metric_header(out, &f->metric);
        for (size_t i = 0; (e = entry_at(list, i)) != NULL; i++)
            write_sample(out, f, e);
    }
}
