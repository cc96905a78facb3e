/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/api/backup/record.h"

#include "agent/volume/replicated.h"
#include "common/base/alloc.h"
#include "common/base/base64.h"
#include "common/base/text.h"
#include "proto/pb.h"
#include "proto/pb_limits.h"

Swarm__V1__VolumeRecord backup_record_of_replica(const struct volume_replica *v)
{
    Swarm__V1__VolumeRecord record = SWARM__V1__VOLUME_RECORD__INIT;

    record.labels = (Swarm__V1__Label **)(uintptr_t)v->labels;
    record.n_labels = v->n_labels;
    return record;
}

char *backup_record_encode(const Swarm__V1__VolumeRecord *record,
                           Swarm__V1__VolumeIdentity *identity)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf packed = SW_BUF_INIT;
    Swarm__V1__VolumeRecord copy = *record;

    copy.identity = identity;
    copy.n_options = 0;
    if (pb_pack(&copy, &packed) < 0)
        sw_out_of_memory();
    return sw_base64_encode((const uint8_t *)sw_buf_str(&packed), packed.len);
}

/* With driver options, the node that was backed up could make this one mount any of its directories. */
static bool is_acceptable(const Swarm__V1__VolumeRecord *record)
{
    for (size_t i = 0; i < record->n_labels; i++) {
        if (!sw_text_is_utf8(record->labels[i]->key) || !sw_text_is_utf8(record->labels[i]->value))
            return false;
    }
    return record->n_options == 0 && (record->identity == NULL ||
                                      (record->identity->id != 0 &&
                                       protobuf_c_message_get_packed_size(
                                           &record->identity->base) <= VOLUME_IDENTITY_BYTES_MAX));
}

int backup_record_decode(const char *text, Swarm__V1__VolumeRecord **out, struct sw_err *err)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__VolumeRecord *record = NULL;
    SW_CLEANUP(sw_free_ptr) uint8_t *bytes = NULL;
    size_t len = 0;

    if (sw_base64_decode(text, &bytes, &len, err) < 0 ||
        pb_unpack_exact(&swarm__v1__volume_record__descriptor, bytes, len, &record, err) < 0 ||
        !is_acceptable(record))
        return sw_err_set(err, SW_E_INVALID, "the record of the volume is invalid");
    *out = sw_steal(record);
    return 0;
}
