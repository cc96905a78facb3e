# An agent on each node that reads paths of the system, and a server with a volume.
services:
  agent:
    image: httpd:1
    environment: [RELEASE]
    volumes: [/proc:/host/proc, /sys:/host/sys]
    deploy:
      mode: global
  server:
    image: httpd:1
    command: [run, /metrics/wal]
    environment: [RELEASE]
    volumes: [metrics:/metrics]
volumes:
  metrics:
