/* SPDX-License-Identifier: Apache-2.0 */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "agent/cluster/diagnose/job.h"
#include "common/base/alloc.h"
#include "common/base/buf.h"
#include "common/io/file.h"
#include "common/io/run.h"

#define WAIT_MS       11000
#define ARGUMENTS_MAX (1u << 20) /* bytes */
#define OUTPUT_MAX    (32u << 10)

struct machine {
    char output[OUTPUT_MAX];
    char errors[512];
};

/* Return: the words of @line, which each end with a NUL, and "--check". Release with sw_free(). */
static const char **check_arguments(struct sw_buf *line)
{
    const char **argv;
    size_t n = 0;

    sw_buf_add(line, "--check", sizeof("--check"));
    if (sw_buf_failed(line))
        sw_out_of_memory();
    for (size_t i = 0; i < line->len; i++)
        n += line->data[i] == '\0';
    argv = sw_calloc(n + 1, sizeof(*argv));
    for (size_t i = 0, at = 0; i < n; at += strlen(argv[i++]) + 1)
        argv[i] = sw_buf_str(line) + at;
    return argv;
}

static int run_check(void *data, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf line = SW_BUF_INIT;
    SW_CLEANUP(sw_buf_fini) struct sw_buf output = SW_BUF_INIT;
    SW_CLEANUP(sw_buf_fini) struct sw_buf errors = SW_BUF_INIT;
    SW_CLEANUP(sw_free_ptr) const char **argv = NULL;
    /* /proc/self/exe is the running version even after an upgrade, so the child notices that the
     * other programs have been replaced. */
    struct sw_run_options o = {
        .path = "/proc/self/exe", .output = &output, .errors = &errors, .timeout_ms = WAIT_MS
    };
    struct machine *m = data;
    int r;

    if (sw_file_read("/proc/self/cmdline", ARGUMENTS_MAX, &line, err) != 0)
        return sw_err_set(err, -EIO, "cannot read /proc/self/cmdline");
    argv = check_arguments(&line);
    o.argv = argv;
    r = sw_run(&o, err);
    if (r == SW_E_DEADLINE)
        return sw_err_set(err, r, "swarmd --check did not finish in %d s", WAIT_MS / 1000);
    if (r < 0)
        return sw_err_errno(err, -r, "run swarmd --check");
    if (output.len == 0 && errors.len == 0)
        return sw_err_set(err, SW_E_INTERNAL, "swarmd --check ended without a result");
    (void)snprintf(m->output, sizeof(m->output), "%s", sw_buf_str(&output));
    (void)snprintf(m->errors, sizeof(m->errors), "%s", sw_buf_str(&errors));
    m->errors[strcspn(m->errors, "\n")] = '\0';
    return 0;
}

static json_t *machine_json(void *data)
{
    const struct machine *m = data;
    json_t *items = json_loads(m->output, 0, NULL);

    if (items != NULL)
        return json_pack("{s:o}", "Items", items);
    if (m->output[0] != '\0')
        return json_pack("{s:s}", "Error", "the output of swarmd --check is not JSON");
    /* swarmd exits before the checks if swarmd.conf has become invalid since the start. */
    return json_pack("{s:s,s:[{s:s,s:b,s:o}]}", "Error", "swarmd --check failed", "Items", "Kind",
                     "configuration", "Fatal", 1, "Message", diagnosis_text(m->errors));
}

struct part_job machine_job(void)
{
    return (struct part_job){ run_check, machine_json, sw_free,
                              sw_calloc(1, sizeof(struct machine)), "check the machine" };
}
