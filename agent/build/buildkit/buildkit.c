/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/build/buildkit/buildkit.h"

#include <errno.h>

#include "agent/build/buildkit/control.h"
#include "agent/build/buildkit/filesync/files_kept.h"
#include "agent/build/buildkit/records.h"
#include "agent/build/buildkit/session.h"
#include "agent/build/buildkit/solve.h"
#include "agent/build/buildkit/version2.h"
#include "common/base/alloc.h"

struct buildkit {
    struct solve_host host;
    struct control *control;
    struct version2 *version2;
};

int buildkit_new(struct buildkit **out, const struct buildkit_options *o, struct sw_err *err)
{
    struct buildkit *b = sw_calloc(1, sizeof(*b));
    int r;

    b->host = (struct solve_host){ .loop = o->loop, .builds = o->builds, .images = o->images };
    b->host.sessions = sessions_new(o->loop);
    r = files_kept_new(&b->host.kept, o->loop, o->dir, o->keep_bytes, err);
    if (r < 0) {
        buildkit_free(b);
        return r;
    }
    b->control = control_new(&b->host);
    b->version2 = version2_new(&b->host);
    *out = b;
    return 0;
}

void buildkit_free(struct buildkit *b)
{
    if (b == NULL)
        return;
    version2_free(b->version2);
    control_end_builds(b->control);
    sessions_free(b->host.sessions);
    control_free(b->control);
    files_kept_free(b->host.kept);
    sw_free(b);
}

void buildkit_session(struct buildkit *b, struct http_request *req)
{
    sessions_http(b->host.sessions, req);
}

void buildkit_grpc(struct buildkit *b, struct http_request *req)
{
    control_http(b->control, req);
}

void buildkit_build(struct buildkit *b, struct http_request *req)
{
    version2_build(b->version2, req);
}

void buildkit_cancel(struct buildkit *b, struct http_request *req)
{
    version2_cancel(b->version2, req);
}

int buildkit_usage(struct buildkit *b, build_records *done, void *arg, struct sw_err *err)
{
    return records_usage(&b->host, done, arg, err);
}

int buildkit_prune(struct buildkit *b, const struct build_prune *what, struct sw_err *err)
{
    return records_prune(&b->host, what, err);
}
