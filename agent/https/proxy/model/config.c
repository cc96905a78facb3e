/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/https/proxy/model/config.h"

#include "common/base/alloc.h"
#include "common/base/buf.h"

static const char proxy_config_text[] = {
#embed "haproxy.cfg" suffix(, 0)
};

const char proxy_actions_text[] = {
#embed "actions.lua" suffix(, 0)
};

const char *const proxy_empty_files[PROXY_EMPTY_FILES] = {
    "certificates", "backends", "values",  "trusted", "allowed",
    "protected",    "routes",   "cluster", "senders",
};

char *proxy_config(unsigned backends)
{
    struct sw_buf text = SW_BUF_INIT;

    sw_buf_puts(&text, proxy_config_text);
    for (unsigned i = 0; i < backends; i++)
        sw_buf_printf(&text,
                      "backend b%u\n"
                      "    use-server %%[var(txn.task)] if { var(txn.task) -m found }\n",
                      i);
    return sw_allocated(sw_buf_steal(&text));
}
