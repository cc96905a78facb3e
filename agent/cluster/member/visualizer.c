/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/cluster/member/visualizer.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/base/text.h"
#include "common/crypto/secret.h"
#include "common/io/file.h"
#include "proto/pb.h"

#define FILE_MAX   4096
#define DIGITS     "0123456789"
#define NAME_CHARS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ.-_" DIGITS
#define SEPARATORS ", \t"
#define CGROUPS    "/sys/fs/cgroup"
#define HYBRID_V2  CGROUPS "/unified"

static int add_hosts(Swarm__V1__VisualizerSetup *s, const char *list, struct sw_err *err)
{
    for (const char *p = list + strspn(list, SEPARATORS); *p != '\0'; p += strspn(p, SEPARATORS)) {
        size_t len = *p == '*' ? 1 : strspn(p, NAME_CHARS);
        size_t port = p[len] == ':' ? 1 + strspn(p + len + 1, DIGITS) : 0;

        if (len == 0 || len + port != strcspn(p, SEPARATORS))
            return sw_err_set(err, SW_E_INVALID,
                              "--visualizer-host \"%s\": give a name such as swarm.example.com, "
                              "or * for any",
                              list);
        pb_add(&s->n_hosts, &s->hosts, sw_strndup(p, len));
        p += len + port;
    }
    return 0;
}

/* The password is the only line that is neither empty nor a comment. If the file has just one line
 * and it begins with '#', that line is the password. */
static int read_password(Swarm__V1__VisualizerSetup *s, const char *path, struct sw_err *err)
{
    SW_CLEANUP(sw_secret_buf_fini) struct sw_buf text = SW_BUF_INIT;
    const char *password = "";
    const char *comment = "";
    unsigned comments = 0;
    int r = sw_file_read(path, FILE_MAX, &text, err);
    char *rest;

    if (r > 0)
        return sw_err_set(err, -ENOENT, "no such file");
    if (r < 0 || sw_text_clean_strict(&text, err) < 0)
        return err->code;
    rest = (char *)text.data;
    for (unsigned n = 1; rest != NULL; n++) {
        const char *line = sw_text_trim(strsep(&rest, "\n"));

        if (*line == '#') {
            comment = line;
            comments++;
        }
        if (*line == '\0' || *line == '#')
            continue;
        if (*password != '\0')
            return sw_err_set(err, SW_E_INVALID, "line %u: only the password may be in the file",
                              n);
        if (!sw_text_is_utf8(line))
            return sw_err_set(err, SW_E_INVALID, "line %u: " SW_TEXT_NOT_UTF8, n);
        password = line;
    }
    if (*password == '\0' && comments > 1)
        return sw_err_set(err, SW_E_INVALID,
                          "only comments: a password that begins with # must be the only line");
    if (*password == '\0' && sw_text_is_utf8(comment))
        password = comment;
    if (strlen(password) < VISUALIZER_PASSWORD_MIN || strlen(password) > VISUALIZER_PASSWORD_MAX)
        return sw_err_set(err, SW_E_INVALID, "the password must have %d to %d bytes",
                          VISUALIZER_PASSWORD_MIN, VISUALIZER_PASSWORD_MAX);
    pb_set_string(&s->password, password);
    return 0;
}

int visualizer_setup_new(Swarm__V1__VisualizerSetup **out, const struct visualizer_options *o,
                         struct sw_err *err)
{
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__VisualizerSetup *s = pb_new(&swarm__v1__visualizer_setup__descriptor);

    s->output = o->output;
    for (size_t i = 0; i < SW_ARRAY_LEN(o->groups); i++) {
        if (o->groups[i] != NULL && o->groups[i][0] != '\0')
            pb_add(&s->n_groups, &s->groups, sw_strdup(o->groups[i]));
    }
    if (o->cgroup_parent != NULL)
        s->container_cgroups = sw_asprintf(
            "%s/%s", access(HYBRID_V2, F_OK) == 0 ? HYBRID_V2 : CGROUPS, o->cgroup_parent);
    for (size_t i = 0; i < o->n_hosts; i++) {
        if (add_hosts(s, o->hosts[i], err) < 0)
            return err->code;
    }
    if (o->password_file != NULL && o->password_file[0] != '\0' &&
        read_password(s, o->password_file, err) < 0)
        return sw_err_wrap(err, "--visualizer-password-file %s", o->password_file);
    *out = sw_steal(s);
    return 0;
}
