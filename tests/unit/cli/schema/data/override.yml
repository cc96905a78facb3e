# Merged into base.yml in both formats: one key for each rule of merging.
networks:
  back: {attachable: false}
services:
  db: {logging: {driver: syslog}}
  web:
    cap_add: [CHOWN, KILL]
    command: b
    dns: !override [10.0.0.54]
    environment: {A: override}
    healthcheck: {test: [CMD, "true"]}
    hostname: !reset other
    logging: {options: {max-size: 1m}}
    networks: [back]
    ports: ["8082:83"]
    secrets: [{source: token, target: other}]
    ulimits: {nofile: 5}
    volumes: ["/new:/cache"]
