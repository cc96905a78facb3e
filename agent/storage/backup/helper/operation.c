/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/storage/backup/helper/operation.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>

#include "common/backup/key.h"
#include "common/backup/line.h"
#include "common/base/fd.h"
#include "common/base/text.h"
#include "common/base/time.h"
#include "common/crypto/secret.h"
#include "common/json/member.h"

#define HEARTBEAT_NS (5 * SW_NS_PER_S)
#define PROGRESS_NS  (500 * SW_NS_PER_MS)

/* A write fails only if swarmd has closed the socket, which the next tick notices. */
void operation_emit(struct operation *op, json_t *line)
{
    char *text = sw_allocated(json_dumps(line, JSON_COMPACT));
    size_t len = strlen(text);

    text[len] = '\n';
    (void)sw_write_all(op->output_fd, text, len + 1);
    op->output_ns = sw_mono_ns();
    sw_free(text);
    json_decref(line);
}

json_t *operation_text(const char *s)
{
    SW_CLEANUP(sw_free_ptr) char *copy = sw_strdup(s);

    sw_text_repair(copy);
    return sw_allocated(json_string(copy));
}

void operation_report(struct operation *op, const Swarm__V1__BackupReport *report)
{
    json_auto_t *object = codec_write(&backup_report_codec, report);

    operation_emit(op, BACKUP_LINE(.report = object));
}

void operation_status(struct operation *op, const char *id, const char *status)
{
    operation_emit(op, BACKUP_LINE(.id = id, .status = status));
}

void operation_progress(struct operation *op, const char *id, const char *status, int64_t current,
                        int64_t total)
{
    if (sw_mono_ns() - op->output_ns >= PROGRESS_NS)
        operation_emit(op, BACKUP_LINE(.id = id, .status = status, .has_progress = true,
                                       .current = current, .total = total));
}

int operation_tick(struct operation *op, struct sw_err *err)
{
    if (!op->must_finish &&
        poll(&(struct pollfd){ .fd = op->output_fd, .events = POLLIN }, 1, 0) > 0)
        return sw_err_set(err, SW_E_CANCELED, "the operation was canceled");
    if (sw_mono_ns() - op->output_ns >= HEARTBEAT_NS)
        operation_emit(op, json_object());
    return 0;
}

/* The wait ends, because the holder is another operation, which has deadlines of its own. */
int operation_lock(struct operation *op, const char *name, int how, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s/%s", op->work_dir, name);
    SW_CLEANUP(sw_close_ptr) int fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);

    if (fd < 0)
        return sw_err_errno(err, errno, "open %s", path);
    for (bool first = true; flock(fd, how | LOCK_NB) < 0; first = false) {
        if (errno != EWOULDBLOCK)
            return sw_err_errno(err, errno, "lock %s", path);
        if (how & LOCK_NB)
            return sw_err_set(err, -EBUSY, "another operation is using the repository");
        if (first)
            operation_status(op, "repository", "waiting for another operation");
        if (operation_tick(op, err) < 0)
            return err->code;
        (void)poll(NULL, 0, OPERATION_TICK_MS);
    }
    return sw_steal_fd(&fd);
}

void operation_state_key(const struct operation *op, char out[SW_UNLOCK_KEY_CHARS + 1])
{
    const char *password =
        op->state_key[0] != '\0' ? op->state_key : sw_json_text(op->key, BACKUP_KEY_PASSWORD);
    uint8_t key[SW_UNLOCK_KEY_BYTES];
    struct sw_err ignored;

    if (sw_unlock_key_parse(password, key, &ignored) < 0)
        sw_sha256(password, strlen(password), key);
    sw_unlock_key_format(key, out);
    sw_wipe(key, sizeof(key));
}

void operation_set_text(char **field, const char *s)
{
    json_auto_t *text = operation_text(s);

    pb_set_string(field, json_string_value(text));
}

void operation_warn(Swarm__V1__Manifest *m, const char *s)
{
    json_auto_t *text = operation_text(s);

    pb_add(&m->n_warnings, &m->warnings, sw_strdup(json_string_value(text)));
}
