"""Generates TypeScript, Go and Java clients, and makes the calls of echo_apps.py with each.

A driver gets the node's URL, and the calls as JSON on its standard input. For each call it fills
the generated types, and prints the status and the typed result as a line of JSON.
"""

import json
import os
import re
import shutil
import subprocess
from typing import NamedTuple

import echo_apps
import installed
from cluster import Cluster
from echo_apps import SOURCE
from programs import ROOT, program
from waiting import wait_until

DOCUMENT = "/actors/v1/{}/openapi.json?int64=string"
PAGE = ROOT / "docs/cookbook/clients.md"


def run(folder, *command, **options):
    done = subprocess.run([str(part) for part in command], cwd=folder, text=True, check=False,
                          capture_output=True, timeout=installed.TIMEOUT_S, **options)
    assert done.returncode == 0, (done.stdout + done.stderr)[-550:]
    return done.stdout


def install_typescript():
    where, source = installed.WHERE / "openapi-typescript", SOURCE / "typescript"

    def install():
        shutil.copytree(source, where, dirs_exist_ok=True)
        installed.run(["npm", "ci", "--ignore-scripts", "--no-audit", "--no-fund"], cwd=where)

    installed.once(where, (source / "package-lock.json").read_text(encoding="utf-8"), install)
    return where / "node_modules"


def typescript_call(call):
    """The compiler checks the arguments and the expected result against the generated types."""
    path, method = json.dumps(call["path"]), call["method"]
    parameters = {"path": {"key": call["key"]}} if "{key}" in path else {}
    for name, value in call["parameters"].items():
        parameters.setdefault("header" if name[0].isupper() else "query", {})[name] = value
    options = {"params": parameters, **({"body": call["body"]} if method == "post" else {})}
    source = f"print(await client.{method.upper()}({path}, {json.dumps(options)}));\n"
    if call["status"] != 200:
        return source
    return source + f"expect<Result<paths[{path}]['{method}']>>({json.dumps(call['result'])});\n"


def compile_typescript(modules, folder, code):
    (folder / "node_modules").symlink_to(modules)
    run(folder, modules / ".bin" / "openapi-typescript", "openapi.json", "--output", "api.d.ts",
        "--default-non-nullable=false")
    (folder / "driver.mts").write_text(code, encoding="utf-8")
    run(folder, modules / ".bin" / "tsc", "--strict", "--skipLibCheck", "--module", "nodenext",
        "--target", "esnext", "driver.mts")
    return ["node", "driver.mjs"]


def build_typescript(modules, folder, calls):
    start = (SOURCE / "typescript" / "driver.mts").read_text(encoding="utf-8")
    return compile_typescript(modules, folder, start + "".join(map(typescript_call, calls)))


def install_go():
    generator = installed.WHERE / "go" / "oapi-codegen"
    installed.run(["go", "build", "-o", generator,
                   "github.com/oapi-codegen/oapi-codegen/v2/cmd/oapi-codegen"],
                  cwd=SOURCE / "go", env={**os.environ, **installed.GO_PLACES})
    return generator


def build_go(generator, folder, _calls):
    shutil.copytree(SOURCE / "go", folder, dirs_exist_ok=True)
    settings = {**os.environ, **installed.GO_PLACES}
    run(folder, generator, "-generate", "types,client", "-package", "main", "-o", "client.go",
        "openapi.json", env=settings)
    run(folder, "go", "build", "-o", "driver", env=settings)
    return [folder / "driver"]


def install_java():
    return installed.jars("openapi/java", "openapi-java")


def build_java(jars, folder, _calls):
    generator, = jars.glob("openapi-generator-cli-*.jar")
    libraries = ":".join(str(jar) for jar in jars.glob("*.jar") if jar != generator)
    run(folder, *installed.JAVA, "-jar", generator, "generate", "-i", "openapi.json", "-g", "java",
        "--library", "native", "-p", "useJakartaEe=true,containerDefaultToNull=true",
        "--global-property", "apis,models,supportingFiles,apiDocs=false,modelDocs=false")
    run(folder, "javac", *(f"-J{flag}" for flag in installed.BRIEF), "-nowarn", "-parameters",
        "--release", "25", "-d", "classes", "-cp", libraries, SOURCE / "java" / "Driver.java",
        *(folder / "src" / "main").rglob("*.java"))
    return [*installed.JAVA, "-cp", f"classes:{libraries}", "Driver"]


def calls_for(app, document):
    routes = {operation["operationId"]: {"path": path, "method": method}
              for path, methods in document["paths"].items()
              for method, operation in methods.items() if not path.endswith("/end-user-tokens")}
    calls = echo_apps.CALLS[app]
    assert {call.operation for call in calls} == set(routes), sorted(routes)
    return [{**call._asdict(), **routes[call.operation], "key": echo_apps.KEY,
             "parameters": {**call.parameters, "int64": "string"}} for call in calls]


class Language(NamedTuple):
    NAME: str
    install: object  # returns the tools
    build: object  # generates the client in a folder, and returns the driver's command
    CLAIM = "a generated client calls every operation of a C++ app and of a worker's app"

    def check(self, tools):
        with echo_apps.running() as node:
            for app in echo_apps.APPS:
                self._call_app(tools, node, app)

    def _call_app(self, tools, node, app):
        folder = node.directory / app
        folder.mkdir()
        document = node.get_json(DOCUMENT.format(app))
        (folder / "openapi.json").write_text(json.dumps(document), encoding="utf-8")
        calls = calls_for(app, document)
        url = f"http://{node.http_address}"
        printed = run(folder, *self.build(tools, folder, calls), url, input=json.dumps(calls))
        for call, line in zip(calls, printed.splitlines(), strict=True):
            wanted = {"status": call["status"], "result": call["result"]}
            assert echo_apps.fits(json.loads(line), wanted), f"{call['operation']}: {line}"


class ManualExample:
    NAME = "openapi manual"
    CLAIM = "the manual's TypeScript compiles and calls the shop"
    install = staticmethod(install_typescript)

    def check(self, modules):
        code = re.findall(r"(?s)```ts\n(.*?)```", PAGE.read_text(encoding="utf-8"))[-1]
        with Cluster(1) as cluster:
            node = cluster.nodes[0]
            node.program = program("shop")
            cluster.start()
            wait_until(lambda: node.get_json("/actors/v1/shop/stock"), "the app")
            document = node.get_json("/actors/v1/shop/openapi.json?int64=string")
            folder = node.directory / "manual"
            folder.mkdir()
            (folder / "openapi.json").write_text(json.dumps(document), encoding="utf-8")
            assert "127.0.0.1:8101" in code
            code = code.replace("127.0.0.1:8101", node.http_address)
            code += "if (error) throw new Error(JSON.stringify(error));\n"
            run(folder, *compile_typescript(modules, folder, code))


LANGUAGES = (Language("openapi ts", install_typescript, build_typescript),
             Language("openapi go", install_go, build_go),
             Language("openapi java", install_java, build_java))
