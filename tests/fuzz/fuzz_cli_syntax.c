// uses: cli_project
/* SPDX-License-Identifier: Apache-2.0
 * The small syntaxes of service options, and the output of "git ls-files". */
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "cli/base/text.h"
#include "cli/project/git.h"
#include "cli/project/path.h"
#include "cli/schema/command_line.h"
#include "cli/spec/imageref.h"
#include "cli/spec/mounts.h"
#include "cli/spec/platform.h"
#include "cli/spec/ports.h"
#include "cli/yaml/dotenv.h"
#include "cli/yaml/interp.h"
#include "common/base/path.h"

static const char *lookup(void *arg, const char *name)
{
    (void)arg;
    return name[0] == 'A' ? "v" : NULL;
}

static void parse_git_output(const uint8_t *data, size_t size)
{
    SW_CLEANUP(project_git_fini) struct project_git git = { 0 };
    SW_CLEANUP(sw_buf_fini) struct sw_buf list = SW_BUF_INIT;
    SW_CLEANUP(strv_fini) struct strv submodules = { 0 };

    sw_buf_add(&list, data, size);
    project_git_parse(&git, "/p", &list, 0644, &submodules);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static int (*const checks[])(const char *s, struct sw_err *err) = {
        ports_check,  mounts_check, network_check, secret_check,
        ulimit_check, pref_check,   host_check,    words_check,
    };
    char *s = cli_strndup((const char *)data, size < 512 ? size : 512);
    const struct env_source from = { lookup, NULL, NULL };
    struct interp x = { .lookup = lookup };
    struct sw_buf saved = SW_BUF_INIT;
    struct strv vars = { 0 };
    struct sw_err err;
    int64_t n;
    struct command_line_operators operators;
    char *text;
    bool changed;

    js_setup();
    for (size_t i = 0; i < sizeof(checks) / sizeof(*checks); i++)
        (void)checks[i](s, &err);
    (void)text_bytes(s, &n, &err);
    (void)text_cpus(s, &n, &err);
    text = imageref_tagged(s);
    sw_free(text);
    text = imageref_undigested(s);
    sw_free(text);
    text = sw_path_clean(s);
    sw_free(text);
    sw_free(project_volume_path("s", s));
    parse_git_output(data, size < 512 ? size : 512);
    (void)command_line_split(s, &vars, &operators, &err);
    if (platform_to_json(s, "amd64", &text, &err) == 0)
        sw_free(text);
    if (interp_string(s, &x, &text, &changed, &err) == 0)
        sw_free(text);
    strv_fini(&x.unset);
    sw_buf_add(&saved, data, size < 512 ? size : 512);
    (void)env_file_parse(&saved, "f", &from, &vars, &err);
    sw_buf_clear(&saved);
    sw_buf_add(&saved, data, size < 512 ? size : 512);
    (void)dotenv_parse(&saved, "f", lookup, NULL, &vars, &err);
    sw_buf_fini(&saved);
    strv_fini(&vars);
    sw_free(s);
    return 0;
}
