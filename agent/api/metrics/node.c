/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/api/metrics/node.h"

#include <sys/sysinfo.h>
#include <sys/utsname.h>
#include <time.h>

#include <uv.h>

#include "agent/api/tls/expiry.h"
#include "agent/api/tls/supervisor.h"
#include "agent/base/disk/disk.h"
#include "agent/base/event/event.h"
#include "agent/cluster/member/member.h"
#include "agent/container/ctr.h"
#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/base/time.h"
#include "common/base/user_ns.h"
#include "common/base/version.h"
#include "common/io/loop.h"
#include "common/io/os_release.h"
#include "common/metrics/text.h"
#include "proto/pb.h"

static void write_engine(struct sw_buf *out, const char *engine_id)
{
    static const struct sw_metric info = {
        "engine_daemon_engine_info", SW_METRIC_GAUGE,
        "The versions of the daemon and of the operating system."
    };
    static const struct sw_metric cpus = { "engine_daemon_engine_cpus_cpus", SW_METRIC_GAUGE,
                                           "Processors of the machine." };
    static const struct sw_metric memory = { "engine_daemon_engine_memory_bytes", SW_METRIC_GAUGE,
                                             "Memory of the machine." };
    struct utsname un = { 0 };
    char os[128];
    char os_version[64];

    (void)uname(&un);
    sw_os_release("PRETTY_NAME", os, sizeof(os));
    sw_os_release("VERSION_ID", os_version, sizeof(os_version));
    sw_metric_header(out, &info);
    sw_metric_sample(out, &info,
                     SW_METRIC_LABELS({ "architecture", un.machine }, { "daemon_id", engine_id },
                                      { "graphdriver", "overlay2" }, { "kernel", un.release },
                                      { "os", os }, { "os_type", "linux" },
                                      { "os_version", os_version }, { "version", sw_version }),
                     1);
    sw_metric_single(out, &cpus, (uint64_t)get_nprocs());
    sw_metric_single(out, &memory, sw_node_memory_bytes());
}

struct state_counts {
    uint64_t paused, running, stopped;
};

static void count_container(void *arg, struct ctr *ctr)
{
    struct state_counts *n = arg;
    struct ctr_info info;

    ctr_get_info(ctr, &info);
    if (info.id[0] == '\0') /* a task that has no container yet */
        return;
    if (info.stage != CTR_RUNNING)
        n->stopped++;
    else if (info.container != NULL && container_is_paused(info.container))
        n->paused++;
    else
        n->running++;
}

static void write_activity(struct sw_buf *out, const struct metrics_sources *from)
{
    static const struct sw_metric states = { "engine_daemon_container_states_containers",
                                             SW_METRIC_GAUGE, "Containers by state." };
    static const struct sw_metric probes = { "engine_daemon_health_checks_total", SW_METRIC_COUNTER,
                                             "Health checks that have run." };
    static const struct sw_metric failed = { "engine_daemon_health_checks_failed_total",
                                             SW_METRIC_COUNTER, "Health checks that have failed." };
    static const struct sw_metric events = { "engine_daemon_events_total", SW_METRIC_COUNTER,
                                             "Events that have been logged." };
    static const struct sw_metric readers = { "engine_daemon_events_subscribers_total",
                                              SW_METRIC_UNTYPED,
                                              "Clients that follow the events." };
    const struct ctr_probe_counts probe_counts = ctr_table_probe_counts(from->ctr_table);
    struct state_counts n = { 0 };

    ctr_table_each(from->ctr_table, NULL, count_container, &n);
    sw_metric_header(out, &states);
    sw_metric_sample(out, &states, SW_METRIC_LABELS({ "state", "paused" }), n.paused);
    sw_metric_sample(out, &states, SW_METRIC_LABELS({ "state", "running" }), n.running);
    sw_metric_sample(out, &states, SW_METRIC_LABELS({ "state", "stopped" }), n.stopped);
    sw_metric_single(out, &probes, probe_counts.all);
    sw_metric_single(out, &failed, probe_counts.failed);
    sw_metric_single(out, &events, event_count(from->events));
    sw_metric_single(out, &readers, event_readers(from->events));
}

static void write_process(struct sw_buf *out)
{
    static const struct sw_metric cpu = { "process_cpu_seconds_total", SW_METRIC_COUNTER,
                                          "Processor time of swarmd." };
    static const struct sw_metric memory = { "process_resident_memory_bytes", SW_METRIC_GAUGE,
                                             "Resident memory of swarmd." };
    static const struct sw_metric turns = {
        "swarm_node_loop_turn_seconds", SW_METRIC_HISTOGRAM,
        "Duration of one iteration of the event loop of swarmd."
    };
    const struct sw_loop_histogram *wall = &sw_loop_stats()->wall;
    struct timespec used;
    size_t resident;

    if (clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &used) == 0)
        sw_metric_single_nano(out, &cpu, used.tv_sec * SW_NS_PER_S + used.tv_nsec);
    if (uv_resident_set_memory(&resident) == 0)
        sw_metric_single(out, &memory, resident);
    sw_metric_histogram(
        out, &turns,
        (struct sw_buckets){ sw_loop_bounds_ns, wall->turns, SW_LOOP_BUCKETS, wall->total_ns });
}

/* The leader exports the expiry of all certificates, but they expire when there is no leader. */
static void write_membership(struct sw_buf *out, const struct member *member)
{
    static const struct sw_metric info = { "swarm_node_info", SW_METRIC_GAUGE,
                                           "The ID of this node. Absent outside a swarm." };
    static const struct sw_metric manager = { "swarm_node_manager", SW_METRIC_GAUGE,
                                              "1 if this node is a manager." };
    static const struct sw_metric remaining = {
        "swarm_node_certificate_remaining_seconds", SW_METRIC_GAUGE,
        "Time until the certificate of this node expires."
    };
    static const struct sw_metric lifetime = {
        "swarm_node_certificate_lifetime_seconds", SW_METRIC_GAUGE,
        "The whole period of validity of the certificate of this node."
    };
    struct member_facts f;

    member_facts(member, &f);
    sw_metric_single(out, &manager, f.manager);
    if (!f.belongs)
        return;
    sw_metric_header(out, &info);
    sw_metric_sample(out, &info, SW_METRIC_LABELS({ "node_id", f.id }), 1);
    if (f.cert_not_after_ns == 0)
        return;
    sw_metric_single_nano(out, &remaining, f.cert_not_after_ns - sw_now_ns());
    sw_metric_single_nano(out, &lifetime, f.cert_not_after_ns - f.cert_not_before_ns);
}

/* Limits a time to the years 1824 to 2116, so that the difference of two results cannot overflow. A
 * certificate without an expiry has the year 9999 (RFC 5280, section 4.1.2.5). */
static int64_t clamped_ns(int64_t seconds)
{
    const int64_t max_s = INT64_MAX / 2 / SW_NS_PER_S;

    return SW_MAX(-max_s, SW_MIN(seconds, max_s)) * SW_NS_PER_S;
}

static void write_api_certificates(struct sw_buf *out, const struct tls_supervisor *tls)
{
    static const struct sw_metric remaining = {
        "swarm_api_certificate_remaining_seconds", SW_METRIC_GAUGE,
        "Time until the first certificate in a TLS file of the remote API expires."
    };
    static const struct sw_metric lifetime = {
        "swarm_api_certificate_lifetime_seconds", SW_METRIC_GAUGE,
        "The whole period of validity of the certificate that expires first in that file."
    };
    const struct sw_metric *const metrics[] = { &remaining, &lifetime };

    for (size_t m = 0; tls != NULL && m < SW_ARRAY_LEN(metrics); m++) {
        sw_metric_header(out, metrics[m]);
        for (unsigned file = 0; file < TLS_CERT_FILES; file++) {
            const struct tls_validity v = tls_supervisor_validity(tls, (enum tls_cert_file)file);
            const int64_t from_ns =
                metrics[m] == &remaining ? sw_now_ns() : clamped_ns(v.not_before_s);

            if (v.not_after_s != 0)
                sw_metric_sample_nano(
                    out, metrics[m],
                    SW_METRIC_LABELS({ "option", tls_file_option((enum tls_cert_file)file) }),
                    clamped_ns(v.not_after_s) - from_ns);
        }
    }
}

static void write_file_systems(struct sw_buf *out, const struct disk_monitor *disks)
{
    static const struct sw_metric metrics[] = {
        { "swarm_node_filesystem_error", SW_METRIC_GAUGE,
          "1 if a file system with the node's state or volumes cannot be measured." },
        { "swarm_node_filesystem_size_bytes", SW_METRIC_GAUGE,
          "Used plus available space of the file system." },
        { "swarm_node_filesystem_available_bytes", SW_METRIC_GAUGE,
          "Space that is available to users other than root." },
        { "swarm_node_filesystem_inodes", SW_METRIC_GAUGE, "Inodes of the file system." },
        { "swarm_node_filesystem_available_inodes", SW_METRIC_GAUGE,
          "Inodes that are available to users other than root." },
    };
    SW_CLEANUP(pb_free_ptr) Swarm__V1__NodeUsage *usage = disk_monitor_usage(disks);

    for (size_t m = 0; m < SW_ARRAY_LEN(metrics); m++) {
        sw_metric_header(out, &metrics[m]);
        for (size_t i = 0; i < usage->n_file_systems; i++) {
            const Swarm__V1__FileSystemUsage *fs = usage->file_systems[i];
            const bool has_size = fs->size_bytes != 0, has_inodes = fs->inodes != 0;
            const struct {
                bool exists;
                uint64_t value;
            } samples[SW_ARRAY_LEN(metrics)] = { { true, !has_size },
                                                 { has_size, fs->size_bytes },
                                                 { has_size, fs->available_bytes },
                                                 { has_inodes, fs->inodes },
                                                 { has_inodes, fs->available_inodes } };

            if (samples[m].exists)
                sw_metric_sample(out, &metrics[m],
                                 SW_METRIC_LABELS({ "mountpoint", fs->mount_point }),
                                 samples[m].value);
        }
    }
}

void metrics_write_node(struct sw_buf *out, const struct metrics_sources *from)
{
    write_engine(out, from->engine_id);
    write_activity(out, from);
    write_process(out);
    write_file_systems(out, from->disks);
    write_membership(out, from->member);
    write_api_certificates(out, from->tls);
}
