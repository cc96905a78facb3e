/* SPDX-License-Identifier: Apache-2.0
 * manager_alert_files.c - store what a manager needs for the alerts that it sends by itself.
 *
 * No alert waits for the disk. What has been announced goes to the run directory, which is in memory,
 * and moves to manager.pb when that can be written. The copy of the webhooks is a file in the state
 * directory, encrypted like the log. */
#include <errno.h>
#include <inttypes.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/time.h"
#include "common/crypto/secret.h"
#include "common/io/file.h"
#include "common/log/log.h"
#include "manager/daemon/manager_priv.h"
#include "proto/pb.h"

#define FILE_MAX_BYTES (1u << 20)
#define RETRY_NS       (10 * SW_NS_PER_S)

/* ---- what has been announced ----------------------------------------------------------------- */

static char *state_path(const struct manager *m)
{
    return sw_asprintf("%s/alerts.pb", m->run_dir);
}

const Swarm__V1__Alerts *manager_own_alerts(void *arg)
{
    const struct manager *m = arg;

    return m->file != NULL ? m->file->quorum_alerts : NULL;
}

void manager_save_own_alerts(void *arg, Swarm__V1__Alerts *state)
{
    struct manager *m = arg;
    Swarm__V1__ManagerFile part = SWARM__V1__MANAGER_FILE__INIT;
    SW_CLEANUP(sw_buf_fini) struct sw_buf bytes = SW_BUF_INIT;
    SW_CLEANUP(sw_free_ptr) char *path = state_path(m);
    struct sw_err err;

    pb_free(m->file->quorum_alerts);
    m->file->quorum_alerts = part.quorum_alerts = state;
    m->alert_files.state_changed = true;
    part.raft_id = m->file->raft_id;
    if (pb_pack(&part, &bytes) < 0)
        sw_out_of_memory();
    if (sw_file_write(path, bytes.data, bytes.len, 0600, &err) < 0)
        log_warn("%s", err.msg);
}

static void load_state(struct manager *m)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ManagerFile *part = NULL;
    SW_CLEANUP(sw_buf_fini) struct sw_buf bytes = SW_BUF_INIT;
    SW_CLEANUP(sw_free_ptr) char *path = state_path(m);
    struct sw_err err;

    if (sw_file_read(path, FILE_MAX_BYTES, &bytes, &err) != 0 ||
        pb_unpack(&swarm__v1__manager_file__descriptor, bytes.data, bytes.len, &part, &err) < 0 ||
        part->raft_id != m->file->raft_id)
        return;
    pb_free(m->file->quorum_alerts);
    m->file->quorum_alerts = sw_steal(part->quorum_alerts);
    m->alert_files.state_changed = true;
}

static int flush_state(struct manager *m, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *path = NULL;

    if (!m->alert_files.state_changed)
        return 0;
    path = state_path(m);
    if (manager_file_save(m->state_dir, m->file, err) < 0 || sw_file_remove(path, err) < 0)
        return err->code;
    m->alert_files.state_changed = false;
    return 0;
}

/* ---- the copy of the webhooks ---------------------------------------------------------------- */

static char *webhooks_path(const struct manager *m)
{
    return sw_asprintf("%s/webhooks", m->state_dir);
}

/* Encrypts or decrypts @in and appends it to @out. The file of another member does not decrypt. */
static int convert(const struct manager *m, bool encrypt, const struct sw_buf *in,
                   struct sw_buf *out, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *context = sw_asprintf("webhooks %" PRIu64, m->file->raft_id);
    const struct consensus_seal s = sealer_hooks(m->keys.sealer);
    uint8_t *room = sw_buf_reserve(out, in->len + s.overhead);
    size_t len;

    if (room == NULL)
        return sw_err_set(err, -ENOMEM, "out of memory");
    if ((encrypt ? s.seal : s.open)(s.arg, (const uint8_t *)context, strlen(context), in->data,
                                    in->len, room, &len, err) < 0)
        return err->code;
    sw_buf_commit(out, len);
    return 0;
}

const Swarm__V1__Alerts *manager_own_webhooks(void *arg)
{
    return ((struct manager *)arg)->alert_files.webhooks;
}

void manager_save_own_webhooks(void *arg, Swarm__V1__Alerts *webhooks)
{
    struct manager *m = arg;

    pb_free(m->alert_files.webhooks);
    m->alert_files.webhooks = webhooks;
    m->alert_files.webhooks_changed = true;
}

/* Return: 0; SW_FILE_ABSENT; < 0. */
static int load_webhooks(struct manager *m, struct sw_err *err)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Alerts *webhooks = NULL;
    SW_CLEANUP(sw_buf_fini) struct sw_buf sealed = SW_BUF_INIT;
    SW_CLEANUP(sw_secret_buf_fini) struct sw_buf plain = SW_BUF_INIT;
    SW_CLEANUP(sw_free_ptr) char *path = webhooks_path(m);
    int r = sw_file_read(path, FILE_MAX_BYTES, &sealed, err);

    if (r != 0)
        return r;
    if (sealed.len == 0 || convert(m, false, &sealed, &plain, err) < 0 ||
        pb_unpack(&swarm__v1__alerts__descriptor, plain.data, plain.len, &webhooks, err) < 0 ||
        webhooks->n_problems != 1)
        return sw_err_set(err, SW_E_CORRUPT, "%s is damaged or belongs to another manager", path);
    m->alert_files.webhooks = sw_steal(webhooks);
    return 0;
}

/* The file is also written once after each start and each change of the keyring, because the key with
 * which it was encrypted may be discarded. */
static int flush_webhooks(struct manager *m, struct sw_err *err)
{
    struct manager_alert_files *f = &m->alert_files;
    SW_CLEANUP(sw_buf_fini) struct sw_buf sealed = SW_BUF_INIT;
    SW_CLEANUP(sw_secret_buf_fini) struct sw_buf plain = SW_BUF_INIT;
    SW_CLEANUP(sw_free_ptr) char *path = NULL;
    int r;

    if (!f->webhooks_changed && (f->webhooks == NULL || f->keys_edition == m->keys.edition))
        return 0;
    path = webhooks_path(m);
    if (f->webhooks == NULL)
        r = sw_file_remove(path, err);
    else if (pb_pack(f->webhooks, &plain) < 0)
        r = sw_err_set(err, -ENOMEM, "save %s", path);
    else if ((r = convert(m, true, &plain, &sealed, err)) == 0)
        r = sw_file_write(path, sealed.data, sealed.len, 0600, err);
    if (r < 0)
        return r;
    f->webhooks_changed = false;
    f->keys_edition = m->keys.edition;
    return 0;
}

/* ---- both ------------------------------------------------------------------------------------ */

void manager_alert_files_load(struct manager *m)
{
    struct sw_err err;

    load_state(m);
    if (load_webhooks(m, &err) >= 0)
        return;
    log_warn("copy of the webhooks discarded: %s", err.msg);
    m->alert_files.webhooks_changed = true;
}

void manager_alert_files_flush(struct manager *m)
{
    struct manager_alert_files *f = &m->alert_files;
    struct sw_err err;

    if (f->failed_ns != 0 && sw_mono_ns() - f->failed_ns < RETRY_NS)
        return;
    if (flush_webhooks(m, &err) == 0 && flush_state(m, &err) == 0) {
        f->failed_ns = 0;
        return;
    }
    if (f->failed_ns == 0)
        log_warn("state of this manager's alerts not saved: %s", err.msg);
    f->failed_ns = sw_mono_ns();
}
