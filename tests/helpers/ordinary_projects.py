# SPDX-License-Identifier: Apache-2.0
"""The layouts of ten kinds of projects, with the untracked files that their developers have. The files have no
code, and the services run busybox."""
import dataclasses
import shlex

from helpers.cli import swarm


@dataclasses.dataclass
class Project:
    service: str  # keys of the service "app"
    tracked: str
    gitignore: str
    untracked: str
    later: str  # what the tools create during further work; {n} is a number
    needed: str = ""  # the untracked paths without which the application does not run
    files: dict = dataclasses.field(default_factory=dict)  # further tracked files, with their content


def dockerfile(*lines):
    return {"Dockerfile": "FROM busybox:1\n" + "".join(line + "\n" for line in lines)}


PROJECTS = {
    "django": Project(
        "build: ., environment: {SECRET_KEY: '${SECRET_KEY:-insecure}'}",
        "manage.py shop/models.py shop/migrations/1.py",
        "__pycache__/ *.sqlite3 .env .venv/ media/",
        ".env .venv/bin/python db.sqlite3 media/a.jpg shop/__pycache__/m.pyc shop/migrations/__pycache__/1.pyc",
        "app{n}/__pycache__/m.pyc .DS_Store", files=dockerfile("COPY . /app")),
    "laravel": Project(
        "image: 'busybox:1', volumes: ['.:/app']", "artisan public/index.php routes/web.php",
        "/vendor /node_modules .env /public/storage /public/build .phpunit.result.cache",
        ".env vendor/autoload.php node_modules/a/a.js public/build/app.js public/storage->../storage/app/public "
        ".phpunit.result.cache storage/logs/laravel.log storage/framework/views/1.php storage/framework/views/2.php",
        "storage/framework/views/n{n}.php storage/logs/{n}.log", ".env vendor public/build public/storage",
        {f"storage/{d}/.gitignore": "*\n!.gitignore\n" for d in ("logs", "framework/views", "app/public")}),
    "rails": Project(
        "build: .", "Gemfile config/routes.rb log/.keep tmp/.keep storage/.keep",
        "/log/* /tmp/* /storage/* !.keep /config/master.key /.bundle",
        "config/master.key log/development.log tmp/cache/a storage/development.sqlite3 .bundle/config",
        "log/{n}.log tmp/pids{n}/server.pid", files={
            **dockerfile("COPY Gemfile /app/", "COPY . /app"),
            ".dockerignore": "/.git/\n/log/*\n/tmp/*\n/config/master.key\n"}),
    "node": Project(
        "build: ., env_file: [{path: .env, required: false}]", "package.json src/index.js",
        "node_modules .env coverage *.log",
        ".env node_modules/a/a.js coverage/index.html npm-debug.log", "node_modules/{n}/a.js debug{n}.log",
        files=dockerfile("COPY package*.json /app/", "COPY . /app")),
    "static": Project(
        "image: 'busybox:1', volumes: ['.:/app:ro']", "index.html css/site.css", "*.env .DS_Store",
        "staging.env .DS_Store css/.DS_Store notes.txt .vscode/settings.json", "css/{n}.env .vscode/{n}.json"),
    "vite": Project(
        "image: 'busybox:1', volumes: ['./public:/app:ro', './nginx:/etc/nginx:ro']",
        "public/index.html nginx/site.conf",
        "node_modules /public/assets *.pem", "node_modules/a/a.js public/assets/app.js nginx/key.pem",
        "node_modules/{n}/a.js public/assets/{n}.js", "public/assets nginx/key.pem"),
    "wordpress": Project(
        "image: 'busybox:1', volumes: ['./wp-content:/app']", "wp-content/themes/own/style.css",
        "/wp-content/uploads /wp-content/plugins *.log",
        "wp-content/uploads/a.jpg wp-content/plugins/shop/shop.php wp-content/debug.log",
        "wp-content/uploads/{n}.jpg wp-content/themes/own/{n}.log", "wp-content/plugins"),
    "go": Project(
        "build: .", "go.mod main.go", "/server *.test .idea/", "server shop.test .idea/workspace.xml", "n{n}.test",
        files=dockerfile("COPY . /app")),
    "flask": Project(
        "build: ., volumes: ['.:/app', './instance:/app/instance']", "app/views.py requirements.txt",
        "__pycache__/ instance/ venv/ .pytest_cache/ .env",
        ".env venv/bin/python instance/app.db app/__pycache__/v.pyc .pytest_cache/v", "app{n}/__pycache__/v.pyc",
        files=dockerfile("COPY . /app")),
    "monorepo": Project(
        "build: {context: ., dockerfile: api/Dockerfile}, volumes: ['./web:/www:ro']",
        "api/index.js shared/types.js web/index.html", "node_modules .turbo .env*",
        ".env api/.env.local node_modules/a api/node_modules/a web/node_modules/a shared/.turbo/log",
        "api/app{n}/node_modules/a web/.turbo/{n}",
        files={"api/Dockerfile": "FROM busybox:1\nCOPY api shared /app/\n"}),
}


def answer(refusal, upload=()):
    """The options of the command that a refusal suggests, with --upload for these paths."""
    command, = (line.partition(": ")[2] for line in refusal.splitlines() if line.startswith("  To leave them out: "))
    words = shlex.split(command)
    words = words[words.index("deploy") + 1:]
    return ["--upload" if word == "--no-upload" and words[i + 1].removeprefix("./") in upload else word
            for i, word in enumerate(words)]


def deploy_and_answer(lab, folder, *args, upload=(), **how):
    """Deploys, and answers each refusal. Returns their number."""
    for refusals in range(3):
        r = swarm(lab, "deploy", *args, cwd=folder, check=False, **how)
        if r.returncode == 0:
            return refusals
        assert "To leave them out: " in r.stderr, r.output
        args = answer(r.stderr, upload)
    raise AssertionError(r.output)
