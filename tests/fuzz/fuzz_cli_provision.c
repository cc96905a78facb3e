/* SPDX-License-Identifier: Apache-2.0
 * Fuzzes what "node add" and "node upgrade" parse: a machine's facts, an SSH destination from a node
 * label, public keys, and the name of a package file. */
// uses: cli_provision
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "cli/client/context.h"
#include "cli/provision/account.h"
#include "cli/provision/destination.h"
#include "cli/provision/facts.h"
#include "cli/provision/package.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    SW_CLEANUP(sw_free_ptr) char *text = cli_strndup((const char *)data, size);
    SW_CLEANUP(sw_free_ptr) char *destination = NULL;
    SW_CLEANUP(sw_free_ptr) char *context = NULL;
    SW_CLEANUP(sw_buf_fini) struct sw_buf file = SW_BUF_INIT;
    SW_CLEANUP(strv_fini) struct strv values = { 0 };
    SW_CLEANUP(sw_free_ptr) char *keys = NULL;
    struct package_name name;
    struct sw_err err;
    struct facts facts;

    if (facts_parse(text, &facts, &err) == 0)
        (void)facts_check_clock(&facts, 1800000000, "the manager", &err);
    (void)facts_parse_release(text, facts.version, &err);
    facts_values(text, "own=", &values);
    sw_buf_add(&file, data, size);
    (void)account_parse_keys(&file, &keys, &err);
    (void)package_name_parse(text, &name);
    if (destination_parse(text, &destination, &err) < 0)
        return 0;
    context = destination_context_name(destination);
    if (*destination == '-' || strpbrk(destination, " \t\n'\"`$;&|<>()\\/") != NULL ||
        context_check_name(context, &err) < 0)
        abort();
    return 0;
}
