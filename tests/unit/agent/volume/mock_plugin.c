/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/agent/volume/mock_plugin.h"

#include <stdio.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/http/client.h"
#include "common/io/timer.h"

struct mock_plugin mock_plugin;

struct http_call {
    struct sw_timer timer;
    char method[32];
    const struct http_call_ops *ops;
    void *arg;
};

__typeof__(http_call_start) __wrap_http_call_start;
__typeof__(http_call_write) __wrap_http_call_write;
__typeof__(http_call_cancel) __wrap_http_call_cancel;

static const char *reply_to(const char *method)
{
    if (strstr("Create Mount Unmount Remove", method) != NULL)
        sw_buf_printf(&mock_plugin.calls, "%s ", method);
    if (strcmp(method, mock_plugin.fails) == 0)
        return "{\"Err\":\"disk is busy\\n\"}";
    if (strcmp(method, "Activate") == 0)
        return "{\"Implements\":[\"VolumeDriver\"]}";
    if (strstr("Create Remove", method) != NULL)
        mock_plugin.exists = method[0] == 'C';
    return mock_plugin.exists
               ? "{\"Mountpoint\":\"/mnt/data\",\"Volume\":{},\"Volumes\":[{\"Name\":\"data\"},7]}"
               : "{}";
}

static void serve(void *arg)
{
    static const struct sw_err refused = { SW_E_UNAVAILABLE, "refused" };
    struct http_call *c = arg;

    if (!mock_plugin.down) {
        const char *body = reply_to(c->method);

        if (strcmp(c->method, mock_plugin.hangs) == 0)
            return;
        c->ops->on_head(c, &(struct http_call_head){ .status = 200 }, c->arg);
        c->ops->on_body(c, body, strlen(body), c->arg);
    }
    c->ops->on_end(c, mock_plugin.down ? &refused : NULL, c->arg);
    __wrap_http_call_cancel(c);
}

int __wrap_http_call_start(struct http_call **out, struct uv_loop_s *loop,
                           const struct http_call_options *opt, const struct http_call_ops *ops,
                           void *arg, struct sw_err *err)
{
    struct http_call *c = *out = sw_malloc(sizeof(*c));

    (void)err;
    *c = (struct http_call){ .ops = ops, .arg = arg };
    (void)snprintf(c->method, sizeof(c->method), "%s", strchr(opt->target, '.') + 1);
    sw_timer_init(&c->timer, loop, serve, c);
    return 0;
}

size_t __wrap_http_call_write(struct http_call *c, const void *data, size_t len)
{
    (void)data;
    sw_timer_start(&c->timer, 0);
    return len;
}

void __wrap_http_call_cancel(struct http_call *c)
{
    if (c != NULL)
        sw_timer_fini(&c->timer);
    sw_free(c);
}

void mock_plugin_reset(void)
{
    sw_buf_fini(&mock_plugin.calls);
    mock_plugin = (struct mock_plugin){ .hangs = "", .fails = "" };
}

struct plugins *mock_plugins_new(struct uv_loop_s *loop)
{
    struct plugins *plugins = plugins_new(&(struct plugins_options){ .loop = loop });

    plugins_register(plugins, &(struct plugin_registration){ "disks:latest", "/unused", "/mnt/",
                                                             "/host", "/rootfs" });
    return plugins;
}
