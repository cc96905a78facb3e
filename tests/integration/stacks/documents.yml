# A database whose image has a second VOLUME, which stays empty.
services:
  db:
    image: documents:1
    environment: [RELEASE]
    volumes: [data:/data/db]
volumes:
  data:
