/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/container/wal.h"

#include <fcntl.h>
#include <stdbool.h>
#include <sys/stat.h>

#include <uv.h>

#include "agent/container/db.h"
#include "common/base/alloc.h"
#include "common/io/syncer.h"
#include "common/io/work.h"
#include "common/log/log.h"

#define CHECKPOINT_PAGES 750 /* 3 MiB of log */
/* SQLite reuses the log only if no commit arrives during a checkpoint. If commits never pause, the
 * loop does a checkpoint itself at this size. */
#define BLOCKING_CHECKPOINT_PAGES 8000
#define LOG_RESERVE_BYTES         (4 << 20) /* from the start of the log */
#define DB_RESERVE_BYTES          (1 << 20) /* beyond the end of the database */

struct wal {
    sqlite3 *sql; /* NULL after wal_free() */
    uv_loop_t *loop;
    struct sw_syncer *syncer;
    char *db_path, *log_path;
    int db_fd;  /* for fallocate(2); see wal_new() */
    bool busy;  /* a checkpoint is in progress */
    int result; /* of the checkpoint, an SQLite result code */
};

/* Failures are ignored: the disk may be full already, or the file system cannot preallocate. */
static void reserve_space(const struct wal *w)
{
    SW_CLEANUP(sw_close_ptr) int log = open(w->log_path, O_WRONLY | O_NOFOLLOW | O_CLOEXEC);
    struct stat st;

    if (log >= 0)
        (void)fallocate(log, FALLOC_FL_KEEP_SIZE, 0, LOG_RESERVE_BYTES);
    if (w->db_fd >= 0 && fstat(w->db_fd, &st) == 0)
        (void)fallocate(w->db_fd, FALLOC_FL_KEEP_SIZE, st.st_size, DB_RESERVE_BYTES);
}

static void destroy(struct wal *w)
{
    sw_close_ptr(&w->db_fd);
    sw_free(w->db_path);
    sw_free(w->log_path);
    sw_free(w);
}

/* On a worker thread. A passive checkpoint never makes the loop's connection wait. */
static void checkpoint(void *arg)
{
    struct wal *w = arg;
    sqlite3 *own = NULL;

    w->result =
        sqlite3_open_v2(w->db_path, &own, SQLITE_OPEN_READWRITE | SQLITE_OPEN_NOMUTEX, NODE_DB_VFS);
    if (w->result == SQLITE_OK)
        w->result = sqlite3_db_config(own, SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, 1, (int *)NULL);
    if (w->result == SQLITE_OK)
        w->result = sqlite3_exec(own, "PRAGMA wal_checkpoint(PASSIVE)", NULL, NULL, NULL);
    (void)sqlite3_close(own);
    reserve_space(w);
}

static void on_checkpointed(void *arg)
{
    struct wal *w = arg;

    w->busy = false;
    if (w->result != SQLITE_OK)
        log_warn("worker database: checkpoint failed: %s", sqlite3_errstr(w->result));
    if (w->sql == NULL)
        destroy(w);
}

static int on_commit(void *arg, sqlite3 *sql, const char *name, int pages)
{
    struct wal *w = arg;

    if (w->busy || pages < CHECKPOINT_PAGES)
        return SQLITE_OK;
    if (pages >= BLOCKING_CHECKPOINT_PAGES) {
        (void)sqlite3_wal_checkpoint(sql, name); /* the next commit tries again */
        return SQLITE_OK;
    }
    w->busy = true;
    sw_work_queue(w->loop, SW_WORK_SHORT, checkpoint, on_checkpointed, w);
    return SQLITE_OK;
}

struct wal *wal_new(sqlite3 *sql, struct uv_loop_s *loop, struct sw_syncer *syncer)
{
    struct wal *w = sw_calloc(1, sizeof(*w));
    const char *path = sqlite3_db_filename(sql, "main");
    int persist = 1;

    *w = (struct wal){ .sql = sql, .loop = loop, .syncer = syncer, .db_fd = -1 };
    w->db_path = sw_strdup(path);
    w->log_path = sw_asprintf("%s-wal", path);
    /* It stays open, because closing any descriptor of a file releases the process's POSIX locks on
     * it, including SQLite's. */
    w->db_fd = open(path, O_WRONLY | O_NOFOLLOW | O_CLOEXEC);
    /* The log and its reserved blocks are kept when swarmd exits. */
    (void)sqlite3_file_control(sql, "main", SQLITE_FCNTL_PERSIST_WAL, &persist);
    reserve_space(w);
    (void)sqlite3_wal_hook(sql, on_commit, w);
    return w;
}

void wal_free(struct wal *w)
{
    if (w == NULL)
        return;
    (void)sqlite3_wal_hook(w->sql, NULL, NULL);
    w->sql = NULL;
    if (!w->busy)
        destroy(w);
}

void wal_sync(const struct wal *w)
{
    if (w != NULL)
        sw_syncer_add(w->syncer, w->log_path);
}
