/* SPDX-License-Identifier: Apache-2.0
 * call.h - call a method of a volume plugin. */
#ifndef SWARM_AGENT_VOLUME_PLUGIN_CLIENT_CALL_H
#define SWARM_AGENT_VOLUME_PLUGIN_CLIENT_CALL_H

#include <jansson.h>

#include "agent/volume/plugin/client/plugin.h"
#include "common/base/time.h"

#define PLUGIN_WAIT_MS 15000  /* for a plugin that is not ready; dockerd retries for as long */
#define PLUGIN_CALL_MS 120000 /* for a reply; dockerd's limit for Create and Mount */

struct plugin_call; /* opaque */

/** plugin_now_ms() - the monotonic clock. */
static inline uint64_t plugin_now_ms(void)
{
    return (uint64_t)(sw_mono_ns() / SW_NS_PER_MS);
}

/**
 * Called once, on the loop, never inside the call that starts the request. On success @err is NULL and
 * @reply is a borrowed object. Otherwise the code says what the plugin has done:
 *
 *   SW_E_NOT_FOUND, SW_E_UNAVAILABLE, SW_E_UNSUPPORTED  it has not received the request
 *   SW_E_INTERNAL                                       it has reported an error
 *   SW_E_DEADLINE, SW_E_PROTOCOL                        unknown
 */
typedef void plugin_done(void *arg, const json_t *reply, const struct sw_err *err);

/**
 * plugin_call() - send a request to the plugin @name as soon as it is ready
 * @method: static, such as "VolumeDriver.Mount"
 * @body:   owned
 *
 * Return: a handle that is valid until @done is called.
 */
struct plugin_call *plugin_call(struct plugins *all, const char *name, const char *method,
                                json_t *body, plugin_done *done, void *arg);
/** plugin_call_now() - like plugin_call() with an empty body, but do not wait for a plugin that has
 * failed. */
struct plugin_call *plugin_call_now(struct plugins *all, const char *name, const char *method,
                                    plugin_done *done, void *arg);
/** plugin_call_cancel() - @done will not be called. @c may be NULL. */
void plugin_call_cancel(struct plugin_call *c);

#endif
