/* SPDX-License-Identifier: Apache-2.0
 * download.c - stream a response body into a file. */
#include "cli/cmd/download.h"

#include <string.h>

#include "cli/cmd/output_file.h"

static int put(void *arg, const char *data, size_t n, struct sw_err *err)
{
    return output_file_write(arg, data, n, err);
}

static int receive(struct cli *cli, const char *path, struct output_file *out, struct sw_err *err)
{
    struct client_stream s = {
        .method = "GET", .path = path, .upload_fd = -1, .on_data = put, .arg = out
    };

    if (cli_stream(cli, &s, err) < 0)
        return err->code;
    return output_file_commit(out, err);
}

int download_to_stdout(struct cli *cli, const char *path, struct sw_err *err)
{
    SW_CLEANUP(output_file_fini) struct output_file out = { 0 };

    return output_file_open(&out, "", 0, err) < 0 ? err->code : receive(cli, path, &out, err);
}

int download(struct cli *cli, const char *path, const char *file, const char *failed,
             struct sw_err *err)
{
    SW_CLEANUP(output_file_fini) struct output_file out = { 0 };

    if (output_file_open(&out, file, OUTPUT_PRIVATE, err) < 0)
        return *file == '\0' ? err->code : sw_err_wrap(err, "%s", failed);
    if (strcmp(cli->program, "swarm") == 0) /* Docker's client prints no warning */
        output_file_check_tar_name(file);
    return receive(cli, path, &out, err);
}
