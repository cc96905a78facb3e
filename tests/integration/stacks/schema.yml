# A database with an init script that is not mounted read-only.
services:
  db:
    image: sql:1
    environment: [RELEASE]
    volumes: [data:/var/lib/sql/data, ./init.sql:/etc/init.sql]
volumes:
  data:
