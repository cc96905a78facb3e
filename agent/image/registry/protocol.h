/* SPDX-License-Identifier: Apache-2.0
 * protocol.h - the protocol between swarmd and swarm-registry.
 *
 * All messages are JSON on SOCK_SEQPACKET sockets. The first message on the program's standard
 * input is the setup. It names the registry:
 *
 *   {"registry": "localhost:5000", "config": "/etc/docker", "mirrors": ["http://.."],
 *    "insecure": ["10.0.0.0/8"], "auth": {"username": .., "password": .., "identitytoken": ..,
 *    "registrytoken": ..}, "timeout_ms": 300000}
 *
 * For the repository of a plugin, it also has "plugins": true.
 * For a download or a clone it is {"config": .., "web": URL, "clone": directory for git,
 * "no_metadata": true}.
 * For a webhook, "web" is the origin of its URL, and "post" is a copy of the request.
 *
 * Each later message on standard input carries a socket, called a lane. The requests on one lane
 * are executed in order, and different lanes run in parallel. A request carries the pipe for its
 * report and, for an upload, the file:
 *
 *   {"do": "manifest", "repo": "library/web", "what": "1.2" or a digest, "pass": ..}
 *   {"do": "resolve", ..}: the same with HEAD; yields {"digest": digest or ""}
 *   {"do": "tags", "repo": ..}
 *   {"do": "blob", "repo": .., "what": digest, "size": bytes, "from": offset, "pass": ..}
 *   {"do": "login"}
 *   {"do": "search", "what": term, "size": limit}: yields NUL-terminated objects of /v1/search
 *   {"do": "has", "repo": .., "what": digest, "pass": ..}
 *   {"do": "upload", "repo": .., "what": digest, "size": bytes, "mount": repo or "", "pass": ..}
 *       With "gzip": true the file is compressed on the way, and "what" is used only for the mount.
 *       Yields {"mounted": boolean, "digest": .., "size": ..}, the last two of the compressed blob.
 *   {"do": "copy", "repo": .., "what": digest of a manifest, "from": repo or "", "pass": ..}
 *   {"do": "put", "repo": .., "what": tag or digest, "type": media type, "size": bytes, "pass": ..}
 *   {"do": "get", "what": URL}
 *   {"do": "post", "what": URL, "headers": ["Name: value"], "body": ..}
 *       With an empty body the method is GET. Yields {"status": .., "retry_after": seconds}.
 *   {"do": "clone", "what": URL, "repo": branch, tag, commit or ""}
 *
 * A report consists of frames (agent/image/unpack/frame.h): any number of ALIVE and DATA, and then DONE
 * or ERROR. During an upload, DATA is the number of bytes sent so far, in decimal. DONE carries an
 * object. ERROR carries an enum sw_err_code in decimal, a space and the message. A zero byte and
 * the registry's own error code (MANIFEST_UNKNOWN) may follow the message.
 * READY reports the first connection to an endpoint.
 *
 * The "pass" member of DONE holds the working endpoint and the authorization. swarmd adds it to
 * later requests, so that other lanes need not find the endpoint and authenticate again. */
#ifndef SWARM_AGENT_IMAGE_REGISTRY_PROTOCOL_H
#define SWARM_AGENT_IMAGE_REGISTRY_PROTOCOL_H

#define REGISTRY_REQUEST_MAX 65536u /* size limit of a message in bytes */
#define REGISTRY_CHANNELS    4u     /* maximum number of lanes */

#define REGISTRY_TIMEOUT_MS 300000 /* default of "timeout_ms": how long a response may take */
#define REGISTRY_ALIVE_MS   5000   /* swarm-registry sends a frame at least this often */
#define REGISTRY_SILENCE_MS 90000  /* swarmd gives up after this long without a frame */

#endif
