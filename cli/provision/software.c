/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/provision/software.h"

#include <string.h>
#include <strings.h>

#include "cli/base/text.h"
#include "common/rules/node/software.h"

#define DRBD_KERNEL_MIN "6.1" /* see agent/storage/replication/drbd/device.c */

static const char *const names[SOFTWARE_COUNT] = { "HAProxy", "restic", "DRBD" };

const char *software_name(enum software program)
{
    return names[program];
}

const char *software_version(const json_t *node, enum software program)
{
    static const char *const paths[SOFTWARE_COUNT] = { "HAProxy.Version", "Restic.Version",
                                                       "DRBD.Version" };

    return js_str(js_get(node, "Description.Software"), paths[program]);
}

int software_parse(const char *text, unsigned *set, struct sw_err *err)
{
    SW_CLEANUP(strv_fini) struct strv words = { 0 };
    unsigned found = 0;

    text_split(text, ',', &words);
    for (size_t i = 0; i < words.n; i++) {
        unsigned k = 0;

        while (k < SOFTWARE_COUNT && strcasecmp(words.v[i], names[k]) != 0)
            k++;
        if (k == SOFTWARE_COUNT)
            return sw_err_set(err, SW_E_INVALID, "expected \"haproxy\", \"restic\" or \"drbd\"");
        found |= 1u << k;
    }
    *set |= found;
    return 0;
}

/* @minimum: "" for any version */
static enum software_state check_program(const json_t *program, const char *name,
                                         const char *minimum, struct sw_buf *why)
{
    const char *version = js_str(program, "Version");

    if (program == NULL) {
        sw_buf_printf(why, "the node does not report whether it has %s", name);
        return SOFTWARE_UNKNOWN;
    }
    if (!js_bool(program, "Installed")) {
        sw_buf_printf(why, "%s is not installed", name);
        return SOFTWARE_MISSING;
    }
    if (*version == '\0') {
        sw_buf_printf(why, "the version of %s is not known: %s", name, js_str(program, "Error"));
        return SOFTWARE_UNKNOWN;
    }
    if (!sw_version_is_older(version, minimum))
        return SOFTWARE_USABLE;
    sw_buf_printf(why, "%s %s is too old: install version %s or later", name, version, minimum);
    return SOFTWARE_UNSUITABLE;
}

static enum software_state check_restic(const json_t *record, struct sw_buf *why)
{
    const enum software_state state =
        check_program(js_get(record, "Restic"), names[SOFTWARE_RESTIC], SW_RESTIC_MIN, why);

    if (state == SOFTWARE_MISSING && sw_kernel_is_rhel(js_str(record, "Kernel")))
        sw_buf_puts(why, ", and needs EPEL: on Rocky Linux and AlmaLinux, run \"dnf install "
                         "epel-release\" first");
    return state;
}

static enum software_state check_drbd(const json_t *record, struct sw_buf *why)
{
    const char *kernel = js_str(record, "Kernel");
    const char *module = js_str(record, "DRBD.Version");
    const bool lacks_module = json_is_false(js_get(record, "DRBD.Installed"));
    enum software_state state;

    if (lacks_module && sw_kernel_is_rhel(kernel)) {
        sw_buf_puts(why, SW_RHEL_LACKS_DRBD);
        return SOFTWARE_UNSUITABLE;
    }
    if (sw_version_is_older(kernel, DRBD_KERNEL_MIN)) {
        sw_buf_printf(why, "Linux %s is too old for DRBD: boot version %s or later", kernel,
                      DRBD_KERNEL_MIN);
        return SOFTWARE_UNSUITABLE;
    }
    state = check_program(js_get(record, "DRBDUtils"), "drbd-utils", "", why);
    if (state == SOFTWARE_USABLE && lacks_module && js_bool(record, "NextKernelDRBD") &&
        js_bool(record, "RebootRequired")) {
        sw_buf_printf(
            why, "DRBD needs a reboot into Linux %s: run \"swarm node reboot --all --if-needed\"",
            js_str(record, "NextKernel"));
        return SOFTWARE_UNSUITABLE;
    }
    if (state == SOFTWARE_USABLE)
        state = check_program(js_get(record, "DRBD"), "the kernel module drbd", "", why);
    if (state != SOFTWARE_USABLE)
        return state;
    if (!text_prefix(module, SW_DRBD_SERIES ".")) {
        sw_buf_printf(why, "the kernel module drbd has version %s: use %s, which Linux includes",
                      module, SW_DRBD_SERIES);
        return SOFTWARE_UNSUITABLE;
    }
    if (!json_is_false(js_get(record, "NextKernelDRBD")))
        return SOFTWARE_USABLE;
    sw_buf_printf(why, "Linux %s, which the next boot will use, has no module drbd",
                  js_str(record, "NextKernel"));
    return SOFTWARE_MISSING;
}

enum software_state software_check(const json_t *node, enum software program, struct sw_buf *why)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf unused = SW_BUF_INIT;
    const json_t *record = js_get(node, "Description.Software");

    if (why == NULL)
        why = &unused;
    if (program == SOFTWARE_HAPROXY)
        return check_program(js_get(record, "HAProxy"), names[program], SW_HAPROXY_MIN, why);
    if (program == SOFTWARE_RESTIC)
        return check_restic(record, why);
    return check_drbd(record, why);
}

unsigned software_lacking(const json_t *node, unsigned set)
{
    for (enum software program = 0; program < SOFTWARE_COUNT; program++) {
        const enum software_state state = software_check(node, program, NULL);

        if (state == SOFTWARE_USABLE || state == SOFTWARE_UNSUITABLE)
            set &= ~(1u << program);
    }
    return set;
}
