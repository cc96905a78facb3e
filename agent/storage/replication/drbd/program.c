/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/storage/replication/drbd/program.h"

#include <stdio.h>
#include <unistd.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/io/run.h"

#define PATH_BYTES   64
#define OUTPUT_BYTES 239u

static bool find(const char *name, char path[PATH_BYTES])
{
    static const char *const dirs[] = { "/usr/sbin", "/usr/bin", "/sbin", "/bin",
                                        "/usr/local/sbin" };

    for (size_t i = 0; i < SW_ARRAY_LEN(dirs); i++) {
        (void)snprintf(path, PATH_BYTES, "%s/%s", dirs[i], name);
        if (access(path, X_OK) == 0)
            return true;
    }
    return false;
}

bool program_exists(const char *name)
{
    char path[PATH_BYTES];

    return find(name, path);
}

static const char *end_as_one_line(struct sw_buf *output)
{
    sw_buf_consume(output, output->len - SW_MIN(output->len, OUTPUT_BYTES));
    for (size_t i = 0; i < output->len; i++) {
        if (output->data[i] < ' ' || output->data[i] > '~')
            output->data[i] = ' ';
    }
    for (size_t n = output->len; n > 0 && output->data[n - 1] == ' '; n--)
        output->data[n - 1] = '\0';
    return sw_buf_str(output);
}

static int run(const char *const *args, struct sw_run_options o, int max_ok, int *exit_status,
               struct sw_err *err)
{
    static const char *const env[] = { "PATH=/usr/sbin:/usr/bin:/sbin:/bin", "LC_ALL=C", NULL };
    SW_CLEANUP(sw_buf_fini) struct sw_buf output = SW_BUF_INIT;
    char path[PATH_BYTES];
    int status;

    o.argv = args;
    o.path = path;
    o.env = env;
    o.errors = &output;
    if (o.output == NULL)
        o.output = &output;
    if (!find(args[0], path))
        return sw_err_set(err, SW_E_NOT_FOUND, "the program %s is not installed", args[0]);
    status = sw_run(&o, err);
    if (status < 0)
        return status;
    if (status < SW_RUN_SIGNALED)
        *exit_status = status;
    if (status <= max_ok)
        return 0;
    return sw_err_set(err, SW_E_INTERNAL, "%s failed: %s", args[0], end_as_one_line(&output));
}

int program_run(const char *const *args, int input, unsigned timeout_s, int max_ok,
                struct sw_err *err)
{
    return program_run_status(args, input, timeout_s, max_ok, &(int){ 0 }, err);
}

int program_run_status(const char *const *args, int input, unsigned timeout_s, int max_ok,
                       int *exit_status, struct sw_err *err)
{
    const struct sw_run_options o = { .input_fd = input, .timeout_ms = timeout_s * 1000 };

    return run(args, o, max_ok, exit_status, err);
}

int program_read(const char *const *args, unsigned timeout_s, struct sw_buf *out,
                 struct sw_err *err)
{
    const struct sw_run_options o = {
        .input_fd = -1, .output = out, .max_bytes = 1 << 20, .timeout_ms = timeout_s * 1000
    };

    return run(args, o, 0, &(int){ 0 }, err);
}
