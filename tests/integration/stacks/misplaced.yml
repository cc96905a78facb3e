# A mistake: the volume is mounted above the image's VOLUME, so the database is not in it.
services:
  db:
    image: sql:1
    environment: [RELEASE]
    volumes: [data:/var/lib/sql]
volumes:
  data:
