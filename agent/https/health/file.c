/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/https/health/file.h"

#include "common/base/alloc.h"
#include "common/io/file.h"
#include "common/log/log.h"
#include "proto/pb.h"

#define FILE_NAME      "https-health.pb"
#define FILE_MAX_BYTES 65536

Swarm__V1__HttpsHealthFile *health_file_load(const char *run_dir)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s/" FILE_NAME, run_dir);
    SW_CLEANUP(sw_buf_fini) struct sw_buf bytes = SW_BUF_INIT;
    SW_CLEANUP(pb_free_ptr) Swarm__V1__HttpsHealthFile *file = NULL;
    struct sw_err err;
    int r = sw_file_read(path, FILE_MAX_BYTES, &bytes, &err);

    if (r == 0)
        r = pb_unpack(&swarm__v1__https_health_file__descriptor, bytes.data, bytes.len, &file,
                      &err);
    if (r < 0)
        log_error("settings of the HTTPS health check not loaded: %s", err.msg);
    return file != NULL && file->order != NULL ? sw_steal(file) : NULL;
}

void health_file_save(const char *run_dir, const Swarm__V1__HttpsHealthFile *file)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s/" FILE_NAME, run_dir);
    SW_CLEANUP(sw_buf_fini) struct sw_buf bytes = SW_BUF_INIT;
    struct sw_err err;

    if (pb_pack(file, &bytes) < 0)
        sw_out_of_memory();
    if ((file->order != NULL ? sw_file_write(path, bytes.data, bytes.len, 0600, &err)
                             : sw_file_remove(path, &err)) < 0)
        log_error("settings of the HTTPS health check not saved: %s", err.msg);
}
