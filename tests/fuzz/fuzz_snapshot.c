/* SPDX-License-Identifier: Apache-2.0
 * fuzz_snapshot.c - manifests, requests, recovery keys and restic's error output. */
// uses: agent_snapshot_helper swarm_snapshot
#include "agent/storage/backup/helper/diagnostics.h"
#include "agent/storage/backup/helper/repository/findings.h"
#include "common/backup/advice.h"
#include "common/backup/files.h"
#include "common/backup/key.h"
#include "common/backup/line.h"
#include "common/backup/messages.h"
#include "common/backup/request.h"
#include "common/backup/retention.h"
#include "common/base/alloc.h"
#include "common/base/macro.h"

static const struct codec *const codecs[] = {
    &capture_plan_codec, &capture_request_codec, &capture_codec,       &room_request_codec,
    &room_reply_codec,   &restore_commit_codec,  &restore_reply_codec, &bind_install_codec,
    &backup_image_codec, &fetched_image_codec,   &known_volume_codec,  &backup_files_codec,
};

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    SW_CLEANUP(sw_strs_fini) struct sw_strs advice = { 0 };
    SW_CLEANUP(sw_free_ptr) char *string = sw_strndup((const char *)data, size);
    json_auto_t *key = json_loadb((const char *)data, size, 0, NULL);
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Manifest *manifest = NULL;
    SW_CLEANUP(pb_free_ptr) Swarm__V1__BackupRequest *request = NULL;
    SW_CLEANUP(findings_fini) struct findings findings = { 0 };
    SW_CLEANUP(sw_strs_fini) struct sw_strs items = { 0 };
    const struct backup_line line = backup_line_read(key);
    struct diagnostics d = { 0 };
    struct sw_err err;

    if (manifest_decode(data, size, &manifest, &err) == 0) {
        struct retention_entry backups[] = { { .manifest = manifest }, { .manifest = manifest } };

        retention_decide(backups, 2, "", &(struct retention_policy){ 1, { 1, 1, 1, 1 }, 1 });
        sw_free(retention_last_copy_names(&backups[0], 100));
        retention_reduce(manifest, "0");
        json_decref(codec_write(&manifest_codec, manifest));
    }
    if (key != NULL && codec_decode(&backup_request_codec, key, &request, &err) == 0)
        json_decref(backup_request_json(request, NULL));
    for (size_t i = 0; i < SW_ARRAY_LEN(codecs); i++) {
        SW_CLEANUP(pb_free_ptr) void *message = NULL;

        if (codec_decode(codecs[i], key, &message, &err) == 0)
            json_decref(codec_write(codecs[i], message));
    }
    json_decref(backup_line_write(&line));
    if (backup_key_check(key, &err) == 0)
        backup_key_format(key, &text);
    sw_free(backup_key_location(key));
    backup_advice(key, &advice);
    findings_parse(&findings, string);
    findings_parse_items(&findings, string, &items);
    diagnostics_add(&d, (const char *)data, size);
    (void)diagnostics_error(&d, key, "restic", &err);
    return 0;
}
