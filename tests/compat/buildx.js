// SPDX-License-Identifier: Apache-2.0
// @ts-nocheck - the library and its types are installed only for the test
// A scriptable BuildKit client built on the gRPC library, for call orders that buildx never uses. It reads commands
// from standard input and prints events, one JSON object per line. Usage: node buildx.js SOCKET FOLDER
//   {"do": "connect", "name": C}                              POST /grpc
//   {"do": "call", "name": N, "on": C, "method": "Solve", "message": {...}, "build": REF, "paused": true,
//    "twice": true}
//   {"do": "resume" | "cancel", "name": N}
//   {"do": "session", "name": ID, "on": C, "files": {"context": {"a.txt": "text"}}, "secrets": {}, "stalls": true}
//                                                             POST /session; with "on": Control.Session
//   {"do": "hang up", "name": C or ID}
// Out: {"call": N, "message": {...}}, {"call": N, "status": 0, "text": ""}, {"session": ID, "served": "DiffCopy"},
// {"opened": C or ID}, {"closed": C or ID}
"use strict";
const fs = require("fs");
const net = require("net");
const path = require("path");
const { Duplex } = require("stream");
const grpc = require("@grpc/grpc-js");
const protobuf = require("protobufjs");

const [docker, folder] = process.argv.slice(2);
const types = protobuf.loadSync(path.join(__dirname, "fixtures/buildkit.proto")).lookup("buildkit");
const control = "/moby.buildkit.v1.Control/";
const bridge = "/moby.buildkit.v1.frontend.LLBBridge/";
const methods = {
  Solve: [control, "SolveRequest", "SolveResponse"],
  Status: [control, "StatusRequest", "StatusResponse"],
  Session: [control, "BytesMessage", "BytesMessage"],
  Unheard: [control, "Empty", "Empty"],
  Ping: [bridge, "Empty", "PongResponse"],
  FrontendSolve: [bridge, "FrontendSolveRequest", "FrontendSolveResponse"],
  Return: [bridge, "ReturnRequest", "Empty"],
};
const connections = {};
const calls = {};
const say = (what) => process.stdout.write(JSON.stringify(what) + "\n");

const writes = (type) => (m) => Buffer.from(types.lookupType(type).encode(types.lookupType(type).fromObject(m)).finish());
const reads = (type) => (b) => types.lookupType(type).toObject(types.lookupType(type).decode(b),
  { longs: Number, defaults: false });

// Returns the upgraded socket after "101 Switching Protocols".
function upgrade(target, headers, then) {
  const socket = net.connect(docker);
  let head = Buffer.alloc(0);
  const lines = [`POST ${target} HTTP/1.1`, "Host: ", "Connection: Upgrade", "Upgrade: h2c", "Content-Length: 0", ...headers];
  socket.write(lines.join("\r\n") + "\r\n\r\n");
  socket.on("error", () => {});
  socket.on("data", function collect(more) {
    head = Buffer.concat([head, more]);
    const end = head.indexOf("\r\n\r\n");
    if (end < 0) return;
    socket.removeListener("data", collect);
    socket.pause();
    if (!head.toString("latin1").startsWith("HTTP/1.1 101 ")) {
      say({ refused: head.toString() });
      return;
    }
    if (head.length > end + 4) socket.unshift(head.subarray(end + 4));
    then(socket);
  });
}

function connect({ name }) {
  const at = path.join(folder, `${name}.sock`);
  const server = net.createServer((near) => {
    near.on("error", () => {});
    upgrade("/grpc", [], (far) => {
      connections[name].ends.push(near, far);
      near.pipe(far).pipe(near);
      far.on("close", () => { near.destroy(); say({ closed: name }); });
      say({ opened: name });
    });
  });
  connections[name] = { ends: [], client: new grpc.Client(`unix:${at}`, grpc.credentials.createInsecure()) };
  server.listen(at, () => connections[name].client.waitForReady(Date.now() + 20000, () => {}));
}

function start(on, method, metadata) {
  const [service, request, response] = methods[method];
  return connections[on].client.makeBidiStreamRequest(service + method.replace("Frontend", ""), writes(request),
    reads(response), metadata);
}

function call({ name, on, method, message, build, paused, twice }) {
  const metadata = new grpc.Metadata();
  if (build) metadata.set("buildkit-controlapi-buildid", build);
  const c = calls[name] = start(on, method, metadata);
  c.on("data", (m) => {
    for (const log of m.logs || []) log.msg = log.msg.length > 200 ? log.msg.length : log.msg.toString();
    say({ call: name, message: m });
  });
  if (paused) c.pause();
  c.on("error", () => {});
  c.on("status", (s) => say({ call: name, status: s.code, text: s.details }));
  c.write(message || {});
  if (twice) c.write(message || {});
  c.end();
}

// ---- services that a client offers in a session ----

function diffCopy(session) {
  return (c) => {
    const followed = c.metadata.get("followpaths").flatMap((v) => v.split(", ")); // Node.js joins repeated headers
    const files = Object.entries(session.files[c.metadata.get("dir-name")[0]] || {})
      .filter(([name]) => followed.length === 0 || followed.includes(name)).sort();
    c.on("error", () => {});
    say({ session: session.name, served: "DiffCopy" });
    if (session.stalls) return;
    for (const [name, text] of files)
      c.write({ type: "STAT", stat: { path: name, mode: 0o644, size: Buffer.byteLength(text), modTime: 1e18 } });
    c.write({ type: "STAT" });
    c.on("data", (p) => {
      if (p.type === 1) {
        c.write({ type: "DATA", ID: p.ID, data: Buffer.from(files[p.ID || 0][1]) });
        c.write({ type: "DATA", ID: p.ID });
      } else if (p.type === 3) {
        c.write({ type: "FIN" });
        c.end();
      }
    });
  };
}

function getSecret(session) {
  return (c, answer) => {
    const value = (session.secrets || {})[c.request.ID];
    if (value === undefined) answer({ code: grpc.status.NOT_FOUND, details: "no such secret" });
    else answer(null, { data: Buffer.from(value) });
  };
}

const definition = (at, request, response, stream) => ({
  path: at, requestStream: stream, responseStream: stream, requestDeserialize: reads(request),
  requestSerialize: writes(request), responseSerialize: writes(response), responseDeserialize: reads(response),
});
const served = {
  DiffCopy: definition("/moby.filesync.v1.FileSync/DiffCopy", "Packet", "Packet", true),
  GetSecret: definition("/moby.buildkit.secrets.v1.Secrets/GetSecret", "GetSecretRequest", "GetSecretResponse", false),
};

// Control.Session: tunnels a byte stream through the messages of a call.
function tunnel(on, metadata, name) {
  const c = start(on, "Session", metadata);
  const inside = new Duplex({
    read() { c.resume(); },
    write(data, _, done) { c.write({ data }, () => done()); },
    final(done) { c.end(); done(); },
    destroy(e, done) { c.cancel(); done(e); },
  });
  c.on("data", (m) => { if (m.data && !inside.push(m.data)) c.pause(); });
  c.on("error", () => {});
  c.on("status", () => { if (!inside.destroyed) inside.push(null); say({ closed: name }); });
  return inside;
}

function session(s) {
  const server = new grpc.Server();
  const offered = Object.values(served).map((d) => d.path);
  const keys = [["uuid", s.name], ["name", "test"], ["sharedkey", ""], ...offered.map((m) => ["grpc-method", m])];
  server.addService(served, { DiffCopy: diffCopy(s), GetSecret: getSecret(s) });
  const injector = server.createConnectionInjector(grpc.ServerCredentials.createInsecure());
  const use = (connection) => {
    connections[s.name] = { ends: [connection] };
    injector.injectConnection(connection);
    say({ opened: s.name });
  };
  if (s.on) {
    const metadata = new grpc.Metadata();
    for (const [k, v] of keys) metadata.add(`x-docker-expose-session-${k}`, v);
    use(tunnel(s.on, metadata, s.name));
  } else {
    upgrade("/session", keys.map(([k, v]) => `X-Docker-Expose-Session-${k}: ${v}`), (socket) => {
      socket.on("close", () => say({ closed: s.name }));
      use(socket);
    });
  }
}

const actions = {
  connect, call, session,
  resume: ({ name }) => calls[name].resume(),
  cancel: ({ name }) => calls[name].cancel(),
  "hang up": ({ name }) => connections[name].ends.forEach((e) => e.destroy()),
};
require("readline").createInterface({ input: process.stdin }).on("line", (line) => {
  const order = JSON.parse(line);
  actions[order.do](order);
}).on("close", () => { fs.rmSync(folder, { recursive: true, force: true }); process.exit(0); });
