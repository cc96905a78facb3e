# The database and the uploads are in folders of the project.
services:
  server:
    image: httpd:1
    command: [run, /upload/library]
    environment: [RELEASE]
    volumes: [./upload:/upload, /etc/passwd:/etc/passwd:ro]
  db:
    image: sql:1
    environment: [RELEASE]
    volumes: [./database:/var/lib/sql/data]
