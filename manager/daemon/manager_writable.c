/* SPDX-License-Identifier: Apache-2.0
 * manager_writable.c - watch whether this manager can store changes, and report it if not.
 *
 * The condition is also kept in the run directory, which is in memory, so that it outlasts the process
 * when a failed write ends that. */
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/time.h"
#include "common/io/file.h"
#include "common/log/log.h"
#include "manager/daemon/manager_priv.h"
#include "manager/status/problems/monitor.h"
#include "proto/pb.h"

#define CHECK_MS       1000
#define SLOW_WRITE_MS  1000 /* another write would probably block the loop */
#define FILE_MAX_BYTES 4096

static char *record_path(const struct manager *m)
{
    return sw_asprintf("%s/unwritable.pb", m->run_dir);
}

static void save_record(struct manager *m)
{
    Swarm__V1__AlertProblem record = SWARM__V1__ALERT_PROBLEM__INIT;
    SW_CLEANUP(sw_buf_fini) struct sw_buf bytes = SW_BUF_INIT;
    SW_CLEANUP(sw_free_ptr) char *path = record_path(m);
    struct sw_err err;
    int r;

    record.key = m->file->raft_id; /* the node may leave, and become another member */
    record.since_ms = m->write_check.since_ms;
    record.error = m->write_check.error;
    if (pb_pack(&record, &bytes) < 0)
        sw_out_of_memory();
    if (record.since_ms != 0)
        r = sw_file_write(path, bytes.data, bytes.len, 0600, &err);
    else
        r = sw_file_remove(path, &err);
    if (r < 0)
        log_warn("%s", err.msg);
}

static void report(struct manager *m)
{
    const struct write_check *w = &m->write_check;

    problem_monitor_set_unwritable(m->problems, w->since_ms, w->error);
    visualizer_set_unwritable(m->visualizer, w->since_ms, w->error);
    alerts_set_unwritable(m->alerts, w->since_ms, w->error);
}

void manager_writable_load(struct manager *m)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__AlertProblem *record = NULL;
    SW_CLEANUP(sw_buf_fini) struct sw_buf bytes = SW_BUF_INIT;
    SW_CLEANUP(sw_free_ptr) char *path = record_path(m);
    struct sw_err err;

    if (sw_file_read(path, FILE_MAX_BYTES, &bytes, &err) != 0 ||
        pb_unpack(&swarm__v1__alert_problem__descriptor, bytes.data, bytes.len, &record, &err) <
            0 ||
        record->key != m->file->raft_id)
        return;
    write_check_failed(&m->write_check, record->since_ms, record->error);
    report(m);
}

void manager_writable_failed(struct manager *m, const struct sw_err *err)
{
    if (m->file == NULL || !write_check_is_disk_error(err->code))
        return;
    write_check_failed(&m->write_check, sw_now_ms(), err->msg);
    save_record(m);
}

static void check(struct manager *m, const struct consensus_status *st)
{
    const struct write_check before = m->write_check;

    write_check_update(&m->write_check, st, m->state_dir, sw_mono_ns() / SW_NS_PER_MS, sw_now_ms());
    if (strcmp(before.error, m->write_check.error) == 0)
        return;
    if (m->write_check.since_ms != 0)
        log_error("this manager cannot write: %s", m->write_check.error);
    else
        log_info("this manager can write again");
    save_record(m);
    report(m);
}

static void on_timer(void *arg)
{
    struct manager *m = arg;
    struct consensus_status st;

    sw_timer_start(&m->write_timer, CHECK_MS);
    consensus_status(m->consensus, &st);
    check(m, &st);
    if (st.write_wait_ms < SLOW_WRITE_MS)
        manager_alert_files_flush(m);
}

void manager_writable_start(struct manager *m)
{
    struct consensus_status st;

    consensus_status(m->consensus, &st);
    check(m, &st);
    report(m);
    sw_timer_init(&m->write_timer, m->loop, on_timer, m);
    sw_timer_start(&m->write_timer, CHECK_MS);
}
