/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/cluster/member/machine_identity.h"

#include <errno.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/parse.h"
#include "common/crypto/secret.h"
#include "common/io/file.h"
#include "proto/machine.h"
#include "proto/pb.h"
#include "swarm/v1/local.pb-c.h"

static constexpr size_t FILE_MAX = 4096;
static constexpr size_t ASSERTED_CHARS = 16;

static char *key_path(const struct machine_identity *id)
{
    return sw_asprintf("%s/machine.pb", id->dir);
}

/* 2.0 has only this file. A cluster may still know the machine by its number. */
static char *asserted_path(const struct machine_identity *id)
{
    return sw_asprintf("%s/machine-id", id->dir);
}

void machine_identity_init(struct machine_identity *id, const char *dir)
{
    *id = (struct machine_identity){ .dir = dir };
    sw_sign_key_make(&id->spare);
}

void machine_identity_fini(struct machine_identity *id)
{
    sw_wipe(id, sizeof(*id));
}

static int save(const struct machine_identity *id, const struct sw_sign_key *key, bool is_copy,
                struct sw_err *err)
{
    SW_CLEANUP(sw_secret_buf_fini) struct sw_buf bytes = SW_BUF_INIT;
    SW_CLEANUP(sw_free_ptr) char *path = key_path(id);
    Swarm__V1__MachineFile file = SWARM__V1__MACHINE_FILE__INIT;
    uint8_t seed[SW_KEY_BYTES];
    int r;

    sw_sign_key_seed(key, seed);
    file.seed = (ProtobufCBinaryData){ sizeof(seed), seed };
    file.is_copy = is_copy;
    r = pb_pack(&file, &bytes);
    sw_wipe(seed, sizeof(seed));
    if (r < 0)
        return sw_err_set(err, r, "save %s", path);
    return sw_file_write(path, bytes.data, bytes.len, 0600, err);
}

/* Return: 0; SW_FILE_ABSENT; SW_E_CORRUPT; -errno. */
static int read_key(struct machine_identity *id, struct sw_err *err)
{
    SW_CLEANUP(sw_secret_buf_fini) struct sw_buf bytes = SW_BUF_INIT;
    SW_CLEANUP(pb_free_ptr) Swarm__V1__MachineFile *file = nullptr;
    SW_CLEANUP(sw_free_ptr) char *path = key_path(id);
    const int r = sw_file_read(path, FILE_MAX, &bytes, err);

    if (r != 0)
        return r;
    if (pb_unpack(&swarm__v1__machine_file__descriptor, bytes.data, bytes.len, &file, err) < 0 ||
        file->seed.len != SW_KEY_BYTES)
        return sw_err_set(err, SW_E_CORRUPT,
                          "%s is damaged: restore it, or delete it to join as another machine",
                          path);
    sw_sign_key_from_seed(&id->key, file->seed.data);
    sw_wipe(file->seed.data, file->seed.len);
    id->is_copy = file->is_copy;
    return 0;
}

static uint64_t read_asserted_id(struct machine_identity *id)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    SW_CLEANUP(sw_free_ptr) char *path = asserted_path(id);
    struct sw_err ignored;
    uint64_t number = 0;

    if (sw_file_read(path, ASSERTED_CHARS + 1, &text, &ignored) == 0 &&
        strspn(sw_buf_str(&text), "0123456789abcdef") == ASSERTED_CHARS &&
        sw_uint_scan(&(const char *){ sw_buf_str(&text) }, 16, &number) == 0 && number != 0)
        return number;
    return machine_of_key((ProtobufCBinaryData){ SW_KEY_BYTES, id->key.public_key });
}

static int load(struct machine_identity *id, bool replaces_damaged, struct sw_err *err)
{
    int r;

    if (id->is_loaded)
        return 0;
    r = read_key(id, err);
    if (r == SW_FILE_ABSENT || (r == SW_E_CORRUPT && replaces_damaged)) {
        sw_sign_key_make(&id->key);
        r = save(id, &id->key, false, err);
    }
    if (r < 0)
        return r;
    id->asserted_id = read_asserted_id(id);
    id->is_loaded = true;
    return 0;
}

int machine_identity_load(struct machine_identity *id, struct sw_err *err)
{
    return load(id, false, err);
}

int machine_identity_load_as_member(struct machine_identity *id, struct sw_err *err)
{
    return load(id, true, err);
}

int machine_identity_renew(struct machine_identity *id, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *asserted = asserted_path(id);

    /* In this order, a new key never comes with the number of the other machine. */
    if (sw_file_remove(asserted, err) < 0 || save(id, &id->spare, true, err) < 0)
        return err->code;
    id->key = id->spare;
    id->is_copy = id->is_loaded = true;
    id->asserted_id = read_asserted_id(id);
    sw_sign_key_make(&id->spare);
    return 0;
}

int machine_identity_note_member(struct machine_identity *id, struct sw_err *err)
{
    if (!id->is_copy)
        return 0;
    if (save(id, &id->key, false, err) < 0)
        return err->code;
    id->is_copy = false;
    return 0;
}
